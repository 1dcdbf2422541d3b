/**
 * A differential test on a cluster: instances of random charts behave as under `createActor`.
 *
 * The cluster decides how events, timers and the reports of activities interleave. A plain actor
 * takes them in the order of the instance's history, and must reach the same state. Some runs
 * upgrade to the same charts with renamed states, which must make no other difference.
 */
import { type AnyActor, type AnyStateMachine, createActor } from 'xstate';
import type {
  HistoryEntry,
  InstanceDescription,
} from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  buildMachine,
  chartFamily,
  describeActor,
  eventTypes,
  reportOf,
} from '../../../../../../services/replicated/testSupport/randomCharts.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { differenceOf } from '../../../../../../testSupport/runs/nodeDifference.js';
import { check, checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

type Effects = Parameters<typeof buildMachine>[1];

interface PlainTimer {
  readonly dueMs: number;
  /** The actor and the id of a timer that can be cancelled. */
  readonly name: string | undefined;
  readonly run: () => void;
}

const timerLaw = 'Timers Fire in Order';
const createEffects = (): Effects => ({ running: new Map(), effects: [] });

/**
 * An instance refuses a step that exceeds its limit on activities or children. It also refuses a
 * last step that spawns an activity, which XState drops.
 */
const isRefusedSpawn = (message = ''): boolean =>
  /would never run|activities; the limit is|more than \d+ children/u.test(message);

/** A plain actor whose clock follows the history of an instance. */
class PlainTwin {
  readonly effects = createEffects();
  readonly emitted: unknown[] = [];
  readonly actor: AnyActor;
  timers: PlainTimer[] = [];
  /** The report that an activity of the instance has made, until the history shows it. */
  report: readonly [path: string, choice: number] | undefined;
  /** False once the actor has failed, or once XState has lost track of a timer. */
  isComparable = true;
  #nowMs = 0;
  #stepCount = 0;

  constructor(build: (effects: Effects) => AnyStateMachine, path: string) {
    let name: string | undefined;
    const clock = {
      setTimeout: (run: () => void, ms: number) => {
        const timer = { dueMs: this.#nowMs + ms, name, run };
        this.timers = [...this.timers, timer].sort((a, b) => a.dueMs - b.dueMs);
        return timer;
      },
      clearTimeout: (timer: PlainTimer) => {
        this.timers = this.timers.filter((other) => other !== timer);
      },
    };
    this.actor = createActor(build(this.effects), { clock, input: { path } });
    const { scheduler } = this.actor.system;
    const schedule = scheduler.schedule.bind(scheduler);
    scheduler.schedule = (source, target, event, ms, id) => {
      name = id && `${source.sessionId} ${id}`;
      schedule(source, target, event, ms, id);
    };
    this.actor.on('*', (event) => this.emitted.push(event));
    this.actor.subscribe({ error: () => void (this.isComparable = false) });
  }

  async follow(history: readonly HistoryEntry[]): Promise<void> {
    while (this.isComparable && this.#stepCount < history.length) {
      const entry = history[this.#stepCount++]!;
      if (isRefusedSpawn(entry.error)) return void (this.isComparable = false);
      this.#nowMs = entry.atMs;
      this.#take(entry);
      // A promise reports in a microtask.
      await Promise.resolve();
      const hasFailed = this.actor.getSnapshot().status === 'error';
      check(hasFailed === (entry.error !== undefined), 'only one side throws at', entry);
    }
  }

  /**
   * After a restart, an `activity` is in doubt. Its error causes another attempt, and no step.
   * Returns the time until that attempt, or 0 if the last report has caused none.
   */
  dropReportInDoubt(activities: InstanceDescription['activities']): number {
    const [path, choice] = this.report ?? [];
    const held = activities.find((it: any) => it.phase === 'backoff' && it.input.path === path);
    if (held === undefined) return 0;
    const isError = reportOf(path!, choice!)[0] === 'error';
    const isInDoubt = isError && path!.endsWith('activity') && held.attempt > 1;
    check(isInDoubt, 'an attempt is repeated without doubt', held);
    this.report = undefined;
    return 1_000 * 2 ** (held.failures - 1);
  }

  #take({ cause, event, atMs, isIgnored, error }: HistoryEntry): void {
    if (cause === 'start') this.actor.start();
    if (cause === 'event') {
      const isTaken = this.actor.getSnapshot().can(event);
      if (error === undefined)
        checkEqual('whether an event is ignored', isIgnored === true, !isTaken);
      this.actor.send(event!);
    }
    if (cause === 'timer') {
      const timer = this.timers.shift();
      checkEqual('whether a fired timer is due', timer && timer.dueMs <= atMs, true, timerLaw);
      // XState cannot cancel a timer once an earlier one with the same id has fired.
      if (this.timers.some(({ name }) => name && name === timer!.name)) this.isComparable = false;
      timer!.run();
    }
    if (cause !== 'activity') return;
    check(this.report !== undefined, 'no activity has reported', event);
    const [path, choice] = this.report!;
    const [kind, value] = reportOf(path, choice);
    this.report = undefined;
    this.effects.running.get(path)!.report(kind, value);
  }
}

/** Gives the first states in JSON data the names that begin with `prefix`. */
function renamed<T>(data: T, prefix: string): T {
  return data && JSON.parse(JSON.stringify(data).replaceAll(/\b[st](?=0\b)/gu, prefix));
}

function migrate(old: any, prefix: string): any {
  const children = Object.entries(old.children ?? {}).map(([id, it]) => [id, migrate(it, prefix)]);
  const states = renamed({ value: old.value, history: old.history }, prefix);
  return { ...old, ...states, children: Object.fromEntries(children) };
}

/**
 * `migrate` cannot reach a child whose id a later spawn has taken, or whose parent has ended. So
 * such a child must be no machine, and have no inline logic, which is named after a state.
 */
function renamable<Chart>(chart: Chart, level: number): Chart {
  return JSON.parse(JSON.stringify(chart), (_, part) => {
    if (part?.src === undefined || (level === 0 && part.src !== 'machine')) return part;
    const isUnreachable = part.src === 'machine' && (level > 0 || 'do' in part);
    return { ...part, isInline: false, src: isUnreachable ? 'reducer' : part.src };
  });
}

export function chartWorkload(dice: Dice): Workload {
  const [upgrade, prefix] = [dice.pick(['none', 'call', 'restart']), dice.pick(['s', 't', 't'])];
  const isRenamed = upgrade !== 'none' && prefix === 't';
  const keys = ['A', 'B', 'C'];
  const families = keys.map(() =>
    dice.sample(chartFamily).map((it, level) => (isRenamed ? renamable(it, level) : it)),
  );
  /** Each chart has one instance, whose key is the name of the chart. */
  const byKey = <T>(create: (family: any) => T) =>
    Object.fromEntries(keys.map((key, n) => [key, create(families[n])]));
  const hosted = createEffects();
  const options = { effects: 'leader', history: byKey(() => ({ entries: 1_000 })) } as const;
  const first = replicate(
    byKey((family) => buildMachine(family, hosted)),
    options,
  );
  const second = replicate(
    byKey((family) => buildMachine(family, hosted, 0, prefix)),
    {
      ...options,
      version: 2,
      migrate: (old) => migrate(old, prefix),
      ...(upgrade === 'call' && { before: first, autoUpgrade: false }),
    },
  );

  /** Returns a function that takes one random step with an instance, and compares the two sides. */
  async function startPair(world: World, key: string): Promise<() => Promise<void>> {
    const { connection, cluster, below, sleep } = world;
    const twin = new PlainTwin(
      (effects) => buildMachine(families[keys.indexOf(key)]!, effects),
      key,
    );
    const logicOf = (machines: Replicated<any>) => machines.actor(connection, key, key);
    const query = (fields: object): any =>
      cluster.leaderOf().server.query({ machine: key, key, ...fields });
    let backoffMs = 0;
    const compare = async (): Promise<void> => {
      const [view, { changes }] = [query({}), query({ watch: true, after: 0 })];
      const { timers, activities }: InstanceDescription = query({ inspect: 'describe' }).inspected;
      const entries: HistoryEntry[] = query({ inspect: 'history' }).inspected.entries;
      // A failed attempt is no step, and its entry may replace an earlier one.
      await twin.follow(entries.filter(({ cause }) => cause !== 'attempt'));
      if (!twin.isComparable) return;
      backoffMs ||= twin.dropReportInDoubt(activities);
      const snapshot = logicOf(view.release === 2 ? second : first).resolve(view.snapshot, view);
      const [actual, expected] = [snapshot, twin.actor.getSnapshot()].map((it) =>
        renamed(describeActor(it), 's'),
      );
      checkEqual(key, actual, expected);
      if (changes !== undefined && upgrade === 'none')
        checkEqual(
          'the emitted events',
          changes.flatMap((it: any) => it.emitted ?? []),
          twin.emitted,
        );
      if (snapshot.status !== 'active') return;
      checkEqual(
        'the deadlines',
        timers.map(({ dueAtMs }) => dueAtMs),
        twin.timers.map(({ dueMs }) => dueMs),
        timerLaw,
      );
      checkEqual(
        'the activities',
        activities.map(({ input }: any): string => input.path).sort(),
        [...twin.effects.running.keys()].sort(),
      );
    };
    const isActive = () => twin.isComparable && twin.actor.getSnapshot().status === 'active';
    const effectsOf = ({ running, effects }: Effects) => ({
      running: [...running.keys()].filter((path) => path.startsWith(key)).sort(),
      // A restart may lose plain actions.
      effects:
        upgrade === 'restart'
          ? []
          : renamed(
              effects.filter((it) => it.startsWith(key)),
              's',
            ),
    });
    const isInStep = async () => {
      await compare();
      if (!isActive()) return true;
      if (backoffMs > 0) {
        await sleep(backoffMs);
        backoffMs = 0;
        return false;
      }
      if (twin.report !== undefined && twin.effects.running.has(twin.report[0])) return false;
      return differenceOf(key, effectsOf(hosted), effectsOf(twin.effects)) === undefined;
    };
    const client = upgrade === 'none' ? first : second;
    const started = logicOf(first).start({ input: { path: key } });
    if (
      await started.then(
        () => false,
        (error: Error) => isRefusedSpawn(error.message),
      )
    )
      twin.isComparable = false;
    else if ((await outcomeOf(started)) !== 'applied')
      checkEqual('the status of a refused start', twin.actor.start().getSnapshot().status, 'error');
    return async () => {
      if (!twin.isComparable) return;
      await until(world, isInStep, 'the leader runs the side effects that XState runs');
      if (!isActive()) return;
      const paths = [...twin.effects.running.keys()];
      if (paths.length > 0 && below(2) === 0) {
        twin.report = [world.dice.pick(paths), below(12)];
        hosted.running.get(twin.report[0])!.report(...reportOf(...twin.report));
      } else if (below(5) === 0) await sleep(below(30));
      else {
        const outcome = await outcomeOf(
          logicOf(client).execute(
            { type: world.dice.pick(eventTypes) },
            { rejectUnhandled: false },
          ),
        );
        await compare();
        check(outcome === 'applied' || !isActive(), 'an event ends with', outcome);
      }
      await until(world, isInStep, 'the leader runs the side effects that XState runs');
    };
  }

  async function compareWithXState(world: World): Promise<void> {
    const install = async (): Promise<void> => {
      await world.install(1, world.cluster.processes);
      await first.count(world.connection);
    };
    if (upgrade === 'call') await install();
    const steps = await Promise.all(keys.map((key) => startPair(world, key)));
    const upgradeRound = world.below(4);
    for (let round = 0; round < 9; round++) {
      if (round === upgradeRound && upgrade === 'call') await second.upgrade(world.connection);
      if (round === upgradeRound && upgrade === 'restart') {
        hosted.running.clear();
        await install();
        await until(
          world,
          () => world.cluster.leaderOf().server.stateReports.versions(0).active === 2,
          'version 2 is active',
        );
      }
      await Promise.all(steps.map((step) => step()));
    }
  }

  return {
    code: (edition) => (edition === 0 ? first : second),
    limits: { responseLengthMax: 2 ** 24, timersPerInstanceMax: 2 ** 14 },
    programs: { 'Steps Match Plain XState': compareWithXState },
  };
}
