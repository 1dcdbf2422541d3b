/**
 * Runs an activity with random options on a leader and its workers. Attempts succeed, fail, hang
 * and report progress, while jobs are cancelled or paused, and leaders and workers come and go.
 *
 * A model of each job predicts its attempts, checkpoints, abort codes and outcome. Limits always
 * hold. Unless proposals are lost, no job waits while there is room for it. The jobs of a key
 * start oldest first.
 */

import { assign, createMachine } from 'xstate';
import { filledArray } from '../../../../machines/basics/arrays.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { type AbortCode } from '../../model/abortReason.js';
import { toStored } from '../../model/state/commandCodec.js';
import { interrupterOption, type Replicated, replicate } from '../../replicate.js';
import { activity, type ProgressCall } from '../../step/activity.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { attachSearch } from '../searchHooks.js';
import { type OfferedAttempt } from './activityRun.js';
import { GroupWorker } from './groupWorker.js';

interface RunningCall extends Pick<OfferedAttempt, 'call' | 'done'> {
  /** Undefined on the leader. */
  readonly worker: WorkerModel | undefined;
  /** When the current leader has learned of the attempt, which begins a probation. */
  startMs: number;
}

interface WorkerModel {
  readonly runner: GroupWorker;
  slots: number;
  isDrained?: boolean;
}

class Job {
  readonly events: number[] = [];
  running: RunningCall | undefined;
  latest: ProgressCall | undefined;
  checkpoint: number | undefined;
  outcome: string | undefined;
  /** Why the latest claim has no attempt any more, while it is still stored. */
  orphanedBy: 'worker' | 'transfer' | undefined;
  failures = 0;
  losses = 0;
  notBeforeMs = 0;
  isPaused = false;
  /** The end of the delay of a retry that has not begun yet. */
  retryAtMs: number | undefined;
  readonly key: string;
  readonly invokedMs: number;

  constructor(key: string, invokedMs: number) {
    this.key = key;
    this.invokedMs = invokedMs;
  }

  get waitsSinceMs(): number {
    return this.retryAtMs ?? this.invokedMs;
  }
}

const leaseMs = 1_000;

function drawOptions(dice: Dice, interruptionsMax: number) {
  const [total, limit] = [dice.pick([1, 2, 3, 9]), dice.pick([1, 2, Infinity])];
  const key = (input: string): string => (input[0] === '!' ? (null as never) : input[0]!);
  const when = (error: Error): boolean => error.message !== 'fatal';
  const backoff = { delayMs: dice.pick([0, 40]), factor: dice.between(1, 3), delayMsMax: 100 };
  return {
    total,
    limit,
    concurrency: limit === Infinity ? total : { key, limit, total },
    retry: { attempts: dice.between(1, 4), when, ...backoff },
    interruptionsMax,
    workerOnly: dice.oneIn(4),
  };
}

function jobMachines(
  { total: _total, limit: _limit, ...options }: ReturnType<typeof drawOptions>,
  version: number,
  before?: Replicated<any>,
): Replicated<any> {
  const outcome = ({ event }: any): unknown => event.output ?? event.error?.code ?? event.type;
  const end = { target: 'ended', actions: assign({ outcome }) };
  const note = {
    actions: assign({ events: ({ context, event }: any) => [...context.events, event.n] }),
  };
  const invoke = {
    src: 'work',
    input: ({ context }: any) => context.key,
    onDone: end,
    onError: end,
  };
  const states = { working: { invoke, on: { cancel: end, note } }, ended: {} };
  const config = {
    context: ({ input }: any) => ({ ...input, events: [] }),
    initial: 'working',
    states,
  };
  const m = createMachine(config as never, {
    actors: { work: activity<void, string>(async () => {}, options) },
  });
  return replicate({ m }, {
    version,
    before,
    create: { m: true },
    [interrupterOption]: () => new SimulatedInterrupter(),
  } as object);
}

class Attempts {
  readonly #dice: Dice;
  readonly #options: ReturnType<typeof drawOptions>;
  readonly #machines: Replicated<any>;
  readonly #group: InstantGroup;
  readonly #jobs: Job[] = [];
  readonly #workers = new Set<WorkerModel>();
  /** The checks that must hold once the current action has taken effect. */
  readonly #dueChecks: (() => void)[] = [];
  readonly #isLossy: boolean;
  /** Until then a dead worker may hold claims, and get offers. */
  #deadLeaseEndMs = 0;
  #count = 0;

  constructor(dice: Dice, interruptionsMax: number) {
    [this.#dice, this.#isLossy] = [dice, dice.oneIn(4)];
    this.#options = drawOptions(dice, interruptionsMax);
    const first = jobMachines(this.#options, 1);
    this.#machines = jobMachines(this.#options, 2, first);
    this.#group = new InstantGroup(first);
    this.#group.send('first', 'cancel');
    this.#restart();
  }

  get #running(): Job[] {
    return this.#jobs.filter(({ running }) => running);
  }

  #restart(): void {
    this.#group.restart(this.#machines);
    this.#group.instances[attachSearch]({ intercept: (it) => this.#onAttempt(it, undefined) });
  }

  #isRunnable(job: Job): boolean {
    return (
      !job.running &&
      !job.outcome &&
      !job.isPaused &&
      job.notBeforeMs <= this.#group.clock.monotonicMs()
    );
  }

  #hasRoom({ key }: Job, others: readonly Job[]): boolean {
    const { total, limit } = this.#options;
    return others.length < total && others.filter((it) => it.key[0] === key[0]).length < limit;
  }

  #jobsOn(worker: WorkerModel | undefined): Job[] {
    return this.#running.filter(({ running }) => running!.worker === worker);
  }

  /** Whether a worker has a slot, and the rules for suspects let it start the job. */
  #takes(worker: WorkerModel, { losses }: Job, slackMs = 0): boolean {
    const isInTheWay = (other: Job): boolean =>
      this.#group.clock.monotonicMs() + slackMs <
        other.running!.startMs + (other.losses > 2 ? 1_000 : 250) ||
      (losses === other.losses && losses + 1 === this.#options.interruptionsMax);
    const jobs = this.#jobsOn(worker);
    return (
      jobs.length < worker.slots &&
      !(losses > 1 && jobs.some((it) => it.losses > 1 && isInTheWay(it)))
    );
  }

  #onAttempt({ call, done }: OfferedAttempt, worker: WorkerModel | undefined): boolean {
    const job = this.#jobs.find(({ key }) => key === call.input)!;
    const { id = call.id, token = 0, attempt = 0 } = job.latest ?? {};
    const needsWorker = this.#options.workerOnly || job.orphanedBy === 'worker';
    // If the response to its acceptance is lost, an attempt starts after its probation has begun.
    const slackMs = this.#isLossy ? 200 : 0;
    const rules = {
      'has a cause': this.#isRunnable(job),
      'obeys the concurrency': this.#hasRoom(job, this.#running),
      'runs in the right process': worker
        ? this.#takes(worker, job, slackMs)
        : !needsWorker && this.#workers.size === 0,
      'continues the previous one':
        call.id === id && call.token > token && call.attempt === attempt + 1,
      'gets the last checkpoint': call.checkpoint === job.checkpoint,
    };
    for (const [rule, holds] of Object.entries(rules))
      this.#dueChecks.push(() => check(holds, `it is not true that an attempt ${rule}:`, job.key));
    this.#checkOrder(job, worker !== undefined);
    job.running = { call, done, worker, startMs: this.#group.clock.monotonicMs() };
    [job.latest, job.orphanedBy, job.retryAtMs] = [call, undefined, undefined];
    return true;
  }

  /** Attempts that get their slots together begin in any order, but within the same action. */
  #checkOrder(job: Job, isOnWorker: boolean): void {
    // Suspects have their own order, and the job of a dead worker keeps its slot.
    if (job.losses > 1 || job.orphanedBy === 'worker') return;
    if (this.#group.clock.monotonicMs() < this.#deadLeaseEndMs) return;
    for (const other of this.#jobs) {
      // If the proposal of a failure is lost, its delay begins later.
      if (this.#isLossy && other.retryAtMs !== undefined) continue;
      const { key, latest, waitsSinceMs } = other;
      const sharesKey = this.#options.limit === Infinity || key[0] === job.key[0];
      const isTied = waitsSinceMs === job.waitsSinceMs && !(other.retryAtMs ?? job.retryAtMs);
      const isOlder = isTied
        ? this.#jobs.indexOf(other) < this.#jobs.indexOf(job)
        : waitsSinceMs < job.waitsSinceMs;
      const mayStart = other.losses < 2 && (isOnWorker || other.orphanedBy !== 'worker');
      if (sharesKey && isOlder && mayStart && this.#isRunnable(other))
        this.#dueChecks.push(() => check(other.latest !== latest, `${job.key} has passed`, key));
    }
  }

  #abort(job: Job, code: AbortCode): void {
    const { running } = job;
    job.running = undefined;
    if (running === undefined) return;
    this.#dueChecks.push(() => {
      checkEqual(`the abort code of ${job.key}`, running.call.signal.reason?.code, code);
      running.done({ output: 'too late' });
    });
  }

  #lose(job: Job): void {
    if (++job.losses >= this.#options.interruptionsMax) job.outcome ??= 'ACTIVITY_INTERRUPTED';
  }

  #report(job: Job): void {
    const { call } = job.running!;
    const kinds = this.#dice.subset(1, 3, ['event', 'checkpoint', 'both']);
    for (let left = this.#dice.oneIn(20) ? 70 : kinds.length; left > 0; left--) {
      const [n, kind] = [++this.#count, this.#dice.pick(kinds)];
      if (kind !== 'checkpoint') job.events.push(n);
      if (kind !== 'event') [job.checkpoint, job.losses] = [n, 0];
      const options = kind === 'both' ? { checkpoint: n } : undefined;
      const stored =
        kind === 'checkpoint'
          ? call.saveCheckpoint(n)
          : call.sendBack({ type: 'note', n }, options);
      let isStored = false;
      const onStored = (): boolean =>
        (isStored =
          kind === 'checkpoint' || this.#group.stateOf(job.key).context.events.includes(n));
      stored.then(onStored, () => {});
      this.#dueChecks.push(() => check(isStored, 'progress is not confirmed when it is stored'));
    }
  }

  #end(job: Job, message: string): void {
    const [{ done }, { attempts, delayMs, factor, delayMsMax }] = [
      job.running!,
      this.#options.retry,
    ];
    const retryAfterMs = this.#dice.pick([undefined, undefined, 0, 70]);
    const waitMs = retryAfterMs ?? Math.min(delayMs * factor ** job.failures, delayMsMax);
    job.running = undefined;
    job.notBeforeMs = job.retryAtMs = this.#group.clock.monotonicMs() + waitMs;
    if (message !== 'passing' || ++job.failures >= attempts) job.outcome = message;
    done(
      message === 'ok' ? { output: message } : { error: { message, code: message, retryAfterMs } },
    );
  }

  #repair(operation: string, { key }: Job): void {
    this.#group.append(toStored({ kind: 'repair', operation, machine: 'm', key }));
  }

  #some<T>(items: readonly T[], countMax = 1): T[] {
    return items.length === 0 ? [] : this.#dice.subset(1, Math.min(countMax, items.length), items);
  }

  readonly actions: Readonly<Record<string, () => unknown>> = {
    start: () => {
      for (const prefix of this.#dice.list(1, 4, () => this.#dice.pick('aaaabbbc!'.split('')))) {
        const job = new Job(`${prefix}${++this.#count}`, this.#group.clock.monotonicMs());
        if (prefix === '!' && this.#options.limit < Infinity) job.outcome = 'ACTIVITY_KEY';
        this.#jobs.push(job);
        this.#group.append({ machine: 'm', key: job.key, event: { type: 'none' } });
      }
    },
    end: () => {
      for (const job of this.#some(this.#running, 3)) {
        if (this.#dice.oneIn(4)) this.#report(job);
        this.#end(job, this.#dice.pick(['ok', 'passing', 'passing', 'passing', 'fatal']));
      }
    },
    report: () => this.#some(this.#running).map((job) => this.#report(job)),
    cancel: () => {
      for (const job of this.#some(this.#jobs.filter((it) => !it.outcome && !it.isPaused))) {
        job.outcome = 'cancel';
        this.#abort(job, 'ACTIVITY_CANCELLED');
        this.#group.send(job.key, 'cancel');
      }
    },
    pauseOrResume: () => {
      for (const job of this.#some(this.#jobs.filter((it) => it.running ?? it.isPaused))) {
        job.isPaused = !job.isPaused;
        this.#abort(job, 'ACTIVITY_SUSPENDED');
        this.#repair(job.isPaused ? 'pause' : 'resume', job);
      }
    },
    elect: () => {
      const isTransferred = this.#dice.oneIn(2);
      for (const job of this.#jobs
        .filter((it) => it.orphanedBy === 'transfer')
        .concat(this.#jobsOn(undefined))) {
        job.orphanedBy = isTransferred && job.running ? 'transfer' : undefined;
        if (job.orphanedBy === undefined) this.#lose(job);
        this.#abort(job, 'ACTIVITY_REASSIGNED');
      }
      for (const { running } of this.#running) running!.startMs = this.#group.clock.monotonicMs();
      if (isTransferred || this.#workers.size > 0) this.#group.elect('s1', isTransferred);
      else this.#restart();
      // Workers must watch their claims again, and a dead one with claims gets a new lease.
      const hasOrphans = this.#jobs.some(({ orphanedBy }) => orphanedBy === 'worker');
      if (hasOrphans) this.#deadLeaseEndMs = this.#group.clock.monotonicMs() + leaseMs;
      return this.#group.clock.pass(hasOrphans ? leaseMs : 100);
    },
    upgrade: () => this.#group.append(toStored({ kind: 'upgrade', release: 2 })),
    addWorker: () => {
      const slots = this.#dice.between(1, 4);
      const intercept = (it: OfferedAttempt): boolean => this.#onAttempt(it, worker);
      const settings = { worker: `w${++this.#count}`, concurrency: slots, leaseMs, intercept };
      const worker: WorkerModel = {
        slots,
        runner: this.#group.addWorker(this.#machines, settings),
      };
      this.#workers.add(worker);
    },
    drainWorker: () => {
      const worker = this.#running.find(({ running }) => running!.worker?.slots)?.running!.worker;
      if (worker !== undefined) worker.slots = 0;
      worker?.runner.drain(() => (worker.isDrained = true));
    },
    removeWorker: async () => {
      const [[worker], isKilled] = [this.#some([...this.#workers]), !this.#dice.oneIn(5)];
      if (worker === undefined) return;
      this.#workers.delete(worker);
      for (const job of this.#jobsOn(worker)) {
        this.#abort(job, 'ACTIVITY_REASSIGNED');
        if (!isKilled) continue;
        [job.orphanedBy, job.notBeforeMs] = [
          'worker',
          this.#group.clock.monotonicMs() + 0.8 * leaseMs,
        ];
        this.#lose(job);
      }
      if (!isKilled) return worker.runner.leave(() => {});
      worker.runner.stop();
      this.#deadLeaseEndMs = this.#group.clock.monotonicMs() + leaseMs;
      if (!this.#dice.oneIn(4)) this.actions['addWorker']!();
      if (this.#dice.oneIn(2)) this.actions['start']!();
      await this.#group.clock.pass(leaseMs);
    },
  };

  async step(action: string): Promise<void> {
    const { clock } = this.#group;
    let lossesLeft = this.#isLossy ? 2 : 0;
    this.#group.losesProposal = () => this.#dice.oneIn(2) && lossesLeft-- > 0;

    await this.actions[action]!();
    await clock.pass(this.#isLossy ? 700 : this.#dice.pick([0, 0, 40, 100, 300]));
    lossesLeft = 0;
    await clock.pass(this.#isLossy ? 200 : 0);
    for (const run of this.#dueChecks.splice(0)) run();
    this.#compare();
    if (this.#dice.oneIn(4)) await this.#compareReport();
  }

  /** The jobs that have no attempt and no stored outcome, and could have either. */
  get #waiting(): Job[] {
    return this.#jobs.filter((job) =>
      job.outcome ? this.#group.stateOf(job.key).value === 'working' : this.#isRunnable(job),
    );
  }

  #compare(): void {
    const [waiting, workers] = [this.#waiting, [...this.#workers]];
    const hasProcess = (job: Job): boolean =>
      workers.length === 0
        ? !this.#options.workerOnly && job.orphanedBy !== 'worker'
        : workers.some((it) => this.#takes(it, job));
    // A job that waits for a worker has a slot already. Progress ends a probation with a delay.
    const held = waiting.filter(
      (job) => !hasProcess(job) || (job.losses > 1 && this.#jobs.some((it) => it.checkpoint)),
    );
    for (const job of this.#jobs) {
      const { events, outcome } = this.#group.stateOf(job.key).context;
      checkEqual(`the events of ${job.key}`, events, job.events);
      if (!job.outcome?.startsWith('ACTIVITY') || outcome)
        checkEqual(`the outcome of ${job.key}`, outcome, job.outcome);
      check(!job.running?.call.signal.aborted, 'an attempt is aborted without a cause:', job.key);
      if (waiting.includes(job) && !held.includes(job))
        check(
          !this.#hasRoom(job, [...this.#running, ...held]),
          'a job waits despite room:',
          job.key,
        );
    }
    for (const it of workers)
      checkEqual(
        'whether a worker is drained',
        it.isDrained === true,
        it.slots + this.#jobsOn(it).length === 0,
      );
  }

  async #compareReport(): Promise<void> {
    const admin = actorAdmin(this.#group.connection);
    const { workers = [] } = await admin.machines();
    const loads = [...this.#workers].map((it) => this.#jobsOn(it).length);
    const reported = workers
      .filter(({ running, isLost }) => running > 0 && !isLost)
      .map(({ running }) => running);
    if (this.#jobs.every((it) => it.orphanedBy !== 'worker'))
      checkEqual(
        'the loads of the workers',
        reported.sort((a, b) => a - b),
        loads.filter(Boolean).sort((a, b) => a - b),
      );
    for (const job of this.#some(
      this.#jobs.filter((it) => !it.outcome && !it.orphanedBy && it.losses === 0),
    )) {
      const { phase, failures, checkpoint } = (await admin.describe({
        machine: 'm',
        key: job.key,
      }))!.activities[0]!;
      const phases = {
        running: job.running,
        suspended: job.isPaused,
        waiting: this.#isRunnable(job),
        backoff: true,
      };
      const [expected] = Object.entries(phases).find(([, holds]) => holds)!;
      checkEqual(
        `the description of ${job.key}`,
        [phase, failures, checkpoint],
        [expected, job.failures, job.checkpoint],
      );
    }
  }

  /** With a healthy worker, all jobs end. */
  async finish(): Promise<void> {
    await this.step('addWorker');
    for (let round = 0; this.#waiting.length > 0; round++) {
      check(round < this.#jobs.length + 20, 'jobs wait forever');
      for (const job of this.#running) this.#end(job, 'ok');
      await this.#group.clock.pass(100);
    }
    for (const run of this.#dueChecks.splice(0)) run();
    this.#compare();
  }
}

export function playScheduledAttempts(dice: Dice): Promise<void> {
  const restoreLimits = overrideLimits({ tasksPerSliceMax: dice.pick([1, 3, 1_000]) });
  return playActions(dice).finally(restoreLimits);
}

async function playActions(dice: Dice): Promise<void> {
  const killCount = dice.pick([0, 0, 1, 3]);
  const attempts = new Attempts(dice, killCount + dice.between(killCount > 1 ? 0 : 1, 2));
  const theme = dice.pick([
    ['end', 'start'],
    ['addWorker', 'removeWorker', 'removeWorker'],
    ['elect'],
  ]);
  const actions = [...theme, ...theme, ...dice.subset(2, 8, Object.keys(attempts.actions))];
  const opening =
    killCount > 0 ? ['addWorker', 'start', ...filledArray(killCount, 'removeWorker')] : ['start'];
  for (const action of [...opening, ...dice.list(3, 10, () => dice.pick(actions))])
    await attempts.step(action);
  await attempts.finish();
}
