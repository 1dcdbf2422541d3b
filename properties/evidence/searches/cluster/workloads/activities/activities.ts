/**
 * Programs whose activities follow a script: each attempt succeeds, throws or hangs. The options of
 * the activity then prescribe the attempts, their times and the outcome.
 */

import { assign, createMachine } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { type MachinesByName, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  type ActivityCall,
  activity,
} from '../../../../../../services/replicated/step/activity.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, until, type Workload, type World } from '../../world.js';

const behaviours = [
  'succeed',
  'busy',
  'busy',
  'busy',
  'later',
  'later',
  'fatal',
  'hang',
  'odd',
] as const;
const retryAfterMs = 230;
/** The time that the log entries between two attempts may take without a fault, in ms. */
const slackMs = 150;
const repeatLaw = 'Repeated Activities Need a Cause';

export function drawActivityPlan(dice: Dice) {
  const retry = {
    attempts: dice.pick([1, 2, 3, 4, 4]),
    delayMs: dice.pick([0, 70, 160]),
    factor: dice.pick([undefined, 1, 3]),
    delayMsMax: dice.pick([undefined, 170]),
    when: dice.pick([undefined, ({ code }: any) => code !== 'fatal']),
  };

  const workers = dice.list(0, dice.pick([0, 2, 2]), () => ({
    concurrency: dice.pick([1, 2, 64]),
    leaseMs: dice.pick<number>([400, 8_000]),
    drainMs: dice.pick([0, 300]),
  }));
  return {
    workers,
    options: {
      retry: dice.oneIn(8) ? undefined : retry,
      timeoutMs: dice.pick([undefined, 120]),
      concurrency: dice.pick([undefined, undefined, 1, 3]),
      interruptionsMax: Infinity,
      workerOnly: workers.length > 0 && dice.oneIn(2),
    },
  };
}

type Plan = ReturnType<typeof drawActivityPlan>;
type Behaviour = (typeof behaviours)[number];

interface Job {
  readonly key: string;
  /** What each attempt does. Further attempts succeed. */
  readonly script: readonly Behaviour[];
}

interface Attempt extends ActivityCall<Job> {
  readonly runner: string;
  readonly behaviour: Behaviour;
  readonly startMs: number;
  endMs?: number;
}

class Receipt {
  readonly cents = 5;
}

class ActivityTest {
  world!: World;
  readonly #plan: Plan;
  readonly #attempts: Attempt[] = [];
  readonly #client: ReturnType<ActivityTest['machinesOf']>;
  #workerCount = 0;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#client = this.machinesOf('client');
  }

  machinesOf(runner: string) {
    const work = activity(
      (call: ActivityCall<Job>) => this.#work(call, runner),
      this.#plan.options,
    );
    const keep = {
      target: 'over',
      actions: assign(({ event }: any) => ({ result: event.output ?? event.error })),
    };
    const invoke = { src: 'work', input: ({ context }: any) => context.job, onDone: keep };
    const machineWith = (onError?: object) =>
      createMachine(
        {
          context: ({ input }: any) => ({ job: input }),
          initial: 'working',
          states: { working: { invoke: { ...invoke, onError }, on: { cancel: 'over' } }, over: {} },
        } as never,
        { actors: { work } } as never,
      );
    return replicate<MachinesByName>({ careful: machineWith(keep), careless: machineWith() });
  }

  get #nowMs(): number {
    return this.world.cluster.clock.monotonicMs();
  }

  #attemptsOf(key: string): Attempt[] {
    return this.#attempts
      .filter(({ input }) => input.key === key)
      .sort((a, b) => a.token - b.token);
  }

  async #work(call: ActivityCall<Job>, runner: string): Promise<unknown> {
    const { input, signal, token } = call;
    const behaviour = input.script[this.#attemptsOf(input.key).length] ?? 'succeed';
    const attempt: Attempt = { ...call, signal, runner, behaviour, startMs: this.#nowMs };
    this.#attempts.push(attempt);
    signal.addEventListener('abort', () => (attempt.endMs ??= this.#nowMs));
    await (behaviour === 'hang' ? new Promise(() => {}) : this.world.sleep(20 * (token % 4)));
    attempt.endMs ??= this.#nowMs;
    if (behaviour === 'succeed') return { token };
    if (behaviour === 'odd')
      return { token, parts: [new Receipt(), new URL('a:b'), new Set([1n])], close: () => {} };
    const fields = {
      code: behaviour,
      close: () => {},
      ...(behaviour === 'later' && { retryAfterMs }),
    };
    const [name, message] = ['RangeError', `token ${token}`];
    throw Object.assign(token % 3 === 0 ? { name, message } : new RangeError(message), fields);
  }

  async #startWorker(options: Plan['workers'][number]) {
    const name = `w${this.#workerCount++}`;
    return { ...(await spawnWorker(this.world, this.machinesOf(name), options)), name };
  }

  /** Returns the delay after an attempt that is the given failure, or undefined if none follows. */
  #delayMsAfter({ behaviour }: Attempt, failureCount: number): number | undefined {
    const {
      attempts = 0,
      delayMs = 0,
      factor = 2,
      delayMsMax = Infinity,
      when,
    } = this.#plan.options.retry ?? {};
    const isLast =
      behaviour === 'succeed' || behaviour === 'odd' || (behaviour === 'fatal' && when);
    if (isLast || failureCount >= attempts) return undefined;
    return behaviour === 'later'
      ? retryAfterMs
      : Math.min(delayMs * factor ** (failureCount - 1), delayMsMax);
  }

  /** A repair after a timeout keeps the doubt. Without `retry`, an error is then retried. */
  #isRepeatedForDoubt({ behaviour, input, token }: Attempt): boolean {
    return (
      this.#plan.options.retry === undefined &&
      ['busy', 'later', 'fatal'].includes(behaviour) &&
      this.#attemptsOf(input.key).some((it) => it.token < token && it.behaviour === 'hang')
    );
  }

  #checkAttempts(attempts: readonly Attempt[], isCancelled: boolean): void {
    const { options, workers } = this.#plan;
    const mayQueue = options.concurrency !== undefined || workers.length > 0;
    for (const [n, attempt] of attempts.entries()) {
      const [next, delayMs] = [attempts[n + 1], this.#delayMsAfter(attempt, n + 1)];
      const { id, startMs, endMs = Infinity, behaviour } = attempt;
      if (next) check(next.id === id && next.attempt > attempt.attempt, 'attempts:', attempt, next);
      if (this.world.faults.explain(attempts[0]!.startMs, next?.startMs)) continue;
      if (this.#isRepeatedForDoubt(attempt)) {
        check(next !== undefined || isCancelled, 'an attempt in doubt is not repeated:', attempts);
        continue;
      }
      if (next && delayMs === undefined) throw new Violated(repeatLaw, JSON.stringify(attempts));
      if (!next && isCancelled) continue;
      if (behaviour === 'hang')
        checkEqual('a timeout', Math.round(endMs - startMs), options.timeoutMs);
      if (delayMs === undefined) continue;
      // Log time has whole milliseconds.
      const lateMs = (next?.startMs ?? Number.NaN) - endMs - delayMs;
      check(lateMs > -2 && (mayQueue || lateMs < slackMs), 'a retry is late by', lateMs, attempts);
    }
  }

  async #runJob(key: string): Promise<void> {
    const { world } = this;
    const { dice, connection, sleep } = world;
    const script = dice.list(1, 4, () => dice.pick(behaviours));
    const machine = dice.pick(['careful', 'careful', 'careless']);
    const logic = this.#client.actor(connection, machine, key);
    await sleep(dice.pick([0, 0, 50, 400]));
    await logic.start({ input: { key, script } });
    let checkedCount = 0;
    for (;;) {
      const isStuck = () =>
        this.#plan.options.timeoutMs === undefined &&
        this.#attemptsOf(key).at(-1)?.behaviour === 'hang';
      let snapshot = await logic.read();
      const hasEnded = () => snapshot.value === 'over' || snapshot.status === 'error';
      await until(
        world,
        async () => (snapshot = await logic.read()) && (hasEnded() || isStuck()),
        'a job ends',
      );
      const attempts = this.#attemptsOf(key);
      const { behaviour, token, signal, startMs, id } = attempts.at(-1)!;
      checkEqual('the id after a repair', id, attempts[0]!.id);
      this.#checkAttempts(attempts.slice(checkedCount), !hasEnded());
      checkedCount = attempts.length;
      if (!hasEnded()) {
        await (world.hasFaults || dice.oneIn(2)
          ? logic.forget()
          : logic.execute({ type: 'cancel' }));
        return until(
          world,
          () => signal.reason?.code === 'ACTIVITY_CANCELLED' || world.faults.explain(startMs),
          'the signal aborts',
        );
      }
      const { context, error } = snapshot as { context: any; error: any };
      if (behaviour === 'succeed') return checkEqual('the output', context.result, { token });
      if (behaviour === 'odd') {
        checkEqual('the code of an output that is no data', error?.code, 'ACTIVITY_OUTPUT');
        const { result } = (await logic.retry()).snapshot.context;
        return checkEqual('the storable parts', result, {
          token,
          parts: [{ cents: 5 }, 'a:b', new Set([1n])],
        });
      }
      const { name, message, code } = machine === 'careful' ? context.result : error;
      if (behaviour === 'hang') checkEqual('the code of a timeout', code, 'ACTIVITY_TIMEOUT');
      else
        checkEqual('the error', [name, message, code], ['RangeError', `token ${token}`, behaviour]);
      if (machine === 'careful') return;
      await logic.retry();
    }
  }

  async runJobs(): Promise<void> {
    const { options, workers } = this.#plan;
    const starting = this.world
      .sleep(options.workerOnly ? 100 : 0)
      .then(() => Promise.all(workers.map((it) => this.#startWorker(it))));
    if (!options.workerOnly) await starting;
    await Promise.all(this.world.dice.list(6, 10, (n) => this.#runJob(`j${n}`)));
    for (const { startMs, runner, id, input } of this.#attempts) {
      check(
        this.#attempts.every((it) => (it.id === id) === (it.input.key === input.key)),
        'two jobs share',
        id,
      );
      if (this.world.hasFaults) continue;

      // Each group has limits of its own.
      const running = this.#attempts.filter(
        (it) =>
          this.world.cluster.groups.length === 1 && it.startMs <= startMs && startMs < it.endMs!,
      );
      const limit = workers[Number(runner.slice(1))]?.concurrency ?? Infinity;
      checkEqual('whether a worker runs an attempt', runner.startsWith('w'), workers.length > 0);
      check(running.length <= (options.concurrency ?? Infinity), 'these run at once:', running);
      check(running.filter((it) => it.runner === runner).length <= limit, 'a worker runs', running);
    }
    const isDrained =
      workers.length > 0 && !this.world.hasFaults && workers.every(({ drainMs }) => drainMs > 0);
    const last = this.#client.actor(this.world.connection, 'careful', 'last');
    await last.start({ input: { key: 'last', script: [] } });
    await until(this.world, () => this.#attemptsOf('last').length > 0, 'an attempt begins');
    await Promise.all((await starting).map((worker) => worker.stop()));

    if (isDrained) checkEqual('the state after a drain', (await last.read()).value, 'over');
  }

  /** Only the loss of an attempt's process counts, and a worker's attempt outlasts its leader. */
  async interrupt(): Promise<void> {
    const { world } = this;
    const { dice, cluster, connection, sleep } = world;
    const {
      options,
      workers: [workerOptions],
    } = this.#plan;
    const [name, admin] = [{ machine: 'careful', key: 'k' }, actorAdmin(connection)];
    const logic = this.#client.actor(connection, name.machine, name.key);
    let worker = workerOptions && (await this.#startWorker(workerOptions));
    await logic.start({ input: { key: 'k', script: Array.from({ length: 9 }, () => 'hang') } });
    let [attemptCount, lossCount] = [1, 0];
    for (let round = 0; lossCount < options.interruptionsMax; round++) {
      await until(world, () => this.#attempts.length >= attemptCount, 'the next attempt begins');
      await sleep(slackMs);
      checkEqual('the number of attempts', this.#attempts.length, attemptCount, repeatLaw);
      const [{ runner, signal, id }, leader] = [this.#attempts.at(-1)!, cluster.leaderOf().process];
      const {
        phase,
        idempotencyKey,
        worker: workerId,
      } = (await admin.describe(name))!.activities[0]!;
      checkEqual(
        'the attempt',
        [runner, signal.aborted, id, phase, workerId],
        [worker?.name ?? `s${leader}`, false, idempotencyKey, 'running', worker?.id],
      );
      const { workers = [] } = await admin.machines();
      checkEqual(
        'the busy workers',
        workers.flatMap(({ id: busy, running, isLost }) =>
          running > 0 ? { id: busy, running, isLost } : [],
        ),
        worker ? [{ id: worker.id, running: 1, isLost: false }] : [],
      );
      const kind = round > 3 ? 'loss' : dice.pick(['loss', 'handover', 'pause', 'election']);
      const snapshotCount = cluster.installedSnapshotCount;
      if (kind === 'pause') await admin.pause(name).then(() => admin.resume(name));
      else if (worker !== undefined && kind !== 'election') {
        const old = worker;
        worker = await this.#startWorker(workerOptions!);
        await (kind === 'loss' ? old.mute() : old.stop());
      } else if (kind === 'handover') {
        world.faults.add(0);
        cluster.transfer(cluster.groups[0]!, leader === 0 ? 1 : 0);
      } else {
        await world.install(0, [leader]);
        await logic.read();
        if (worker === undefined) [attemptCount, lossCount] = [attemptCount + 1, lossCount + 1];
        continue;
      }
      await until(world, () => signal.aborted, `a ${kind} aborts the attempt`);
      const code = kind === 'pause' ? 'ACTIVITY_SUSPENDED' : 'ACTIVITY_REASSIGNED';
      // A server that skips the pause by installing a snapshot cannot tell its worker the cause.
      const mayLackCause = worker !== undefined && cluster.installedSnapshotCount > snapshotCount;
      if (!mayLackCause || signal.reason.code !== 'ACTIVITY_REASSIGNED')
        checkEqual(
          `the code after a ${kind}`,
          signal.reason.code,
          code,
          'Aborts Give Their Reason',
        );
      attemptCount++;
      if (kind === 'loss') lossCount++;
    }
    await until(world, async () => (await logic.read()).value === 'over', 'the activity gives up');
    checkEqual('the code', (await logic.read()).context.result.code, 'ACTIVITY_INTERRUPTED');
    checkEqual('the number of attempts', this.#attempts.length, attemptCount - 1);
  }
}

/** Takes the processes of one endless attempt away. */
export function interruptionWorkload(dice: Dice): Workload {
  const { workers, options } = drawActivityPlan(dice);
  const test = new ActivityTest({
    workers: workers.map((it) => ({ ...it, leaseMs: 1_500 })),
    options: { ...options, timeoutMs: undefined, interruptionsMax: dice.between(1, 3) },
  });
  return {
    code: (_, process) => test.machinesOf(`s${process?.number}`),
    programs: { 'Only Lost Attempts Count': (world) => Object.assign(test, { world }).interrupt() },
  };
}

export function activityWorkload(dice: Dice): Workload {
  const test = new ActivityTest(drawActivityPlan(dice));
  return {
    code: () => test.machinesOf('a server'),
    limits: { tasksPerSliceMax: 2 },
    programs: {
      'Attempts Follow Their Options': (world) => Object.assign(test, { world }).runJobs(),
    },
  };
}
