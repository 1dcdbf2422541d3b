/**
 * Deploys random edits of a chart while instances wait in each of its states. The table of edits
 * says, as the manual does, which instances stop fitting and how the others are adapted.
 */

import { assign, createMachine, raise, spawnChild } from 'xstate';
import type { InstanceDescription } from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { findUnfitInstances } from '../../../../../../services/replicated/admin/findUnfitInstances.js';
import {
  type MachinesByName,
  type Replicated,
  replicate,
} from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import {
  check,
  checkEqual,
  outcomeOf,
  patient,
} from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames } from '../../hostCluster.js';
import { refused, until, type Workload, type World } from '../../world.js';

const hourMs = 3_600_000;
const readLaw = 'Reads Show What Is Stored';

const unfitLaw = 'Unfit Charts Change Nothing';

/** Each instance has the name of the state that it is sent to. `paused` is a second `waiting`. */
const keys = [
  'broken',
  'done',
  'held',
  'idle',
  'paused',
  'reminded',
  'spawned',
  'waiting',
  'working',
];

/** For each edit, the instances that do not fit afterwards. */
const unfitKeys = {
  longerDelay: [],
  longerNamedDelay: [],
  longerChildDelay: [],
  addedTimer: [],
  addedNamedTimer: [],
  laterReminder: [],
  delayFromEvent: ['held'],
  otherKindOfLogic: ['spawned'],
  removedTimer: [],
  addedInvocation: [],
  removedInvocation: [],
  renamedInvocation: [],
  removedState: ['held'],
  removedChildState: ['working'],
  otherSource: ['working'],
  removedLogic: ['spawned'],
  unhandledTimer: ['reminded'],
  inputFromEvent: ['held'],
  removedMachine: ['extra'],
  // The remaining edits need a version.
  nestedState: [],
  movedInstance: [],
  restartedChild: [],
  throwingMigration: ['reminded'],
} as const;

type Edit = keyof typeof unfitKeys;

/** Edits of the same part of the chart. A deploy has at most one of each list. */
const alternatives: readonly (readonly Edit[])[] = [
  ['longerDelay', 'removedTimer'],
  ['longerNamedDelay'],
  ['addedTimer', 'addedNamedTimer'],
  ['laterReminder'],
  ['addedInvocation'],
  ['longerChildDelay', 'removedChildState'],
  ['removedInvocation', 'renamedInvocation', 'otherSource'],
  ['removedState', 'inputFromEvent', 'delayFromEvent'],
  ['removedLogic', 'otherKindOfLogic'],
  ['unhandledTimer'],
  ['removedMachine'],
];

export function drawDeployPlan(dice: Dice) {
  const way = dice.pick(['edit', 'edit', 'version', 'upgrade', 'autoUpgrade']);
  const edits = dice.subset(3, 7, alternatives).map((list) => dice.pick(list));
  const migrations = dice.subset<Edit>(0, way === 'edit' ? 0 : 2, [
    'nestedState',
    'movedInstance',
    // A restart would cure the first, and with the second it would count as another source.
    edits.includes('removedChildState') || edits.includes('removedInvocation')
      ? 'throwingMigration'
      : dice.pick(['restartedChild', 'throwingMigration']),
  ]);
  const version = way === 'edit' ? 1 : dice.pick([2, 3]);
  const [finalKeptMs, stepTimeoutMs] = [
    dice.pick([hourMs, 9 * hourMs]),
    dice.pick([500, Infinity]),
  ];
  return { way, edits: [...edits, ...migrations], version, finalKeptMs, stepTimeoutMs };
}

type Plan = ReturnType<typeof drawDeployPlan>;

const hang = activity(() => new Promise(() => {}), { interruptionsMax: Infinity });

/** `edits` is undefined for the original, in which the timer of `broken` throws. */
function createMachines(edits?: readonly Edit[]): MachinesByName {
  const has = (edit: Edit) => edits?.includes(edit) === true;
  const childState = has('removedChildState') ? 'other' : 'packing';
  const packer = createMachine({
    context: { isMigrated: false },
    initial: childState,
    states: { [childState]: { after: { [(has('longerChildDelay') ? 6 : 5) * hourMs]: {} } } },
  });
  const waiting = {
    after: {
      [has('laterReminder') ? 2 : 1]: { actions: 'count' },
      ...(has('addedNamedTimer') && { computed: '#idle' }),
      named: '#idle',
      ...(!has('removedTimer') && { [(has('longerDelay') ? 2 : 1) * hourMs]: '#idle' }),
      ...(has('addedTimer') && { [7 * hourMs]: '#idle' }),
    },
    ...(has('addedInvocation') && {
      invoke: { id: 'added', src: 'audit', input: ({ context }: any) => context.key },
    }),
  };
  const charge = {
    id: has('renamedInvocation') ? 'pay' : 'charge',
    src: has('otherSource') ? 'audit' : 'charge',
    input: edits ? 'new' : 'old',
  };
  const mend = assign(() => {
    if (edits === undefined) throw new Error('broken');
    return {};
  });
  const states = {
    ...(has('nestedState') ? { outer: { initial: 'waiting', states: { waiting } } } : { waiting }),
    ...(!has('removedState') && {
      held: has('inputFromEvent')
        ? { invoke: { src: 'audit', input: ({ event }: any) => event.x } }
        : { after: has('delayFromEvent') ? { fromEvent: 'idle' } : {} },
    }),
    working: {
      invoke: [{ id: 'packer', src: 'packer' }, ...(has('removedInvocation') ? [] : [charge])],
    },
    reminded: {
      entry: raise({ type: 'remind' }, { delay: 8 * hourMs }),
      on: has('unhandledTimer') ? {} : { remind: 'idle' },
    },
    spawned: has('removedLogic') ? {} : { entry: spawnChild('helper', { id: 'helper' }) },
    broken: { after: { [has('longerDelay') ? 2 : 1]: { target: 'idle', actions: mend } } },
    parked: { after: { [hourMs]: 'idle' } },
    done: { type: 'final' },
    ...(edits && { added: {} }),
  };
  const order = createMachine(
    {
      context: ({ input }: any) => ({ key: input.key, count: 0, migratedFrom: [] }),
      initial: 'idle',
      on: { count: { actions: 'count' } },
      states: {
        ...states,
        idle: { id: 'idle', on: Object.fromEntries(Object.keys(states).map((it) => [it, it])) },
      },
    } as never,
    {
      actors: {
        charge: hang,
        audit: hang,
        packer,
        ...(!has('removedLogic') && { helper: has('otherKindOfLogic') ? hang : createMachine({}) }),
      },
      actions: { count: assign(({ context }: any) => ({ count: context.count + 1 })) },
      delays: {
        named: (has('longerNamedDelay') ? 4 : 3) * hourMs,
        computed: () => 7 * hourMs,
        fromEvent: ({ event }: any) => event.ms,
      },
    } as never,
  );
  return has('removedMachine') ? { order } : { order, extra: order };
}

function migrate(edits: readonly Edit[], old: any, from: number, draw: () => number): any {
  if (edits.includes('throwingMigration') && old.key === 'reminded') throw new Error('no');
  const next = {
    ...old,
    context: { ...old.context, migratedFrom: [...old.context.migratedFrom, from] },
  };
  // Each run gives another result, as with a random id.
  if (old.key.startsWith('crowd')) next.context.link = draw();
  if (edits.includes('nestedState') && old.value === 'waiting') next.value = { outer: 'waiting' };
  if (edits.includes('movedInstance') && old.key === 'idle') next.value = 'parked';
  const { packer, ...others } = old.children ?? {};
  if (packer === undefined || edits.includes('restartedChild'))
    return { ...next, children: others };
  return { ...next, children: { ...others, packer: { ...packer, context: { isMigrated: true } } } };
}

/** Reduces a description to what a deploy must keep or adapt. Deadlines count from `enteredMs`. */
function outlineOf(it: InstanceDescription, enteredMs: number) {
  return {
    state: [it.status, it.condition, it.value] as unknown[],
    context: it.context as object,
    hours: it.timers.map(({ dueAtMs }) => (dueAtMs - enteredMs) / hourMs),
    activities: it.activities.map(({ id, source, input }) => [id, source, input]),
    children: it.children
      .filter(({ status }) => status === 'active')
      .map(({ path, context }) => [path, context]),
  };
}

type Outline = ReturnType<typeof outlineOf>;

/** Returns what the deploy makes of an instance. It is adapted `ageMs` after its entry. */
function adapted({ edits, version }: Plan, key: string, old: Outline, ageMs: number): Outline {
  const has = (edit: Edit) => edits.includes(edit);
  const next = { ...old, context: { ...old.context, migratedFrom: version > 1 ? [1] : [] } };
  const fromUpgrade = (hours: number) => (ageMs + hours * hourMs) / hourMs;
  if (key === 'waiting' || key === 'paused') {
    const own = has('removedTimer') ? [] : [has('longerDelay') ? 2 : 1];
    next.hours = [
      ...own,
      has('longerNamedDelay') ? 4 : 3,
      ...(has('addedTimer') || has('addedNamedTimer') ? [7] : []),
    ];
    if (has('nestedState')) next.state = old.state.with(2, { outer: 'waiting' });
    if (has('addedInvocation')) next.activities = [['added', 'audit', key]];
  }
  if (key === 'working') {
    const hours = has('longerChildDelay') ? 6 : 5;
    next.hours = [has('restartedChild') ? fromUpgrade(hours) : hours];
    next.children = [['packer', { isMigrated: version > 1 && !has('restartedChild') }]];
    if (has('renamedInvocation')) next.activities = [['pay', 'charge', 'old']];
    if (has('removedInvocation')) next.activities = [];
  }
  if (key !== 'idle' || !has('movedInstance')) return next;
  return { ...next, state: old.state.with(2, 'parked'), hours: [fromUpgrade(1)] };
}

export function chartEditWorkload(dice: Dice): Workload {
  const plan = drawDeployPlan(dice);
  const { way, edits, version, finalKeptMs, stepTimeoutMs } = plan;
  const hasBefore = way === 'upgrade' || way === 'autoUpgrade';
  let migrationCount = 0;
  const first = replicate(createMachines(), { create: { order: true, extra: true }, finalKeptMs });
  const second = replicate(createMachines(edits), {
    version,
    stepTimeoutMs,
    create: { order: true, ...(!edits.includes('removedMachine') && { extra: true }) },
    indexes: { order: ['count'] },
    ...(version > 1 && {
      migrate: (old, from) => migrate(edits, old, from, () => ++migrationCount),
    }),
    ...(hasBefore && { before: first, autoUpgrade: way === 'autoUpgrade' }),
  });

  const code = new Map<number, Replicated<any>>();
  const unfit: readonly string[] = [...new Set(edits.flatMap((edit) => unfitKeys[edit]))].sort();

  async function deploy(world: World): Promise<void> {
    const { cluster } = world;
    const connection = { ...world.connection, isTolerant: false };
    const ids = dice.subset(cluster.processes.length, cluster.processes.length, cluster.processes);
    const admin = actorAdmin(connection);
    const logicOf = (key: string) => first.actor(connection, key === 'extra' ? key : 'order', key);
    const statusOf = (id: number) =>
      cluster.started[id]!.servers[0]!.stateReports.versions(Infinity);
    let count = 0;
    const serve = async () => {
      const { snapshot } = await logicOf('counter').execute({ type: 'count' });
      checkEqual('the number of events during a deploy', snapshot.context.count, ++count);
    };
    // A client with the new code reads one instance at each stage of the deploy.
    const links = new Set<number>();
    const readLink = async () => {
      const [snapshot, page] = await Promise.all([
        second.actor(connection, 'order', 'crowd0').read(),
        second.list(connection, { prefix: 'crowd0' }),
      ]);
      for (const { context } of [snapshot, page.instances[0]!.snapshot]) {
        checkEqual('the shape of a context', context.migratedFrom, version > 1 ? [1] : [], readLaw);
        if (context.link !== undefined) links.add(context.link);
      }
      checkEqual('the links after the first', [...links].slice(1), [], readLaw);
    };
    const waitsOf = async (kind: string) =>
      (await admin.deploy!()).groups[0]!.waits.filter((wait) => wait.kind === kind);
    const install = async (machines: Replicated<any>, targets: readonly number[]) => {
      for (const id of targets) code.set(id, machines);
      await world.install(Number(machines === second), targets);
      await logicOf('counter').exists();
      await until(world, () => targets.every((id) => statusOf(id).active > 0), 'a server replays');
    };
    const roll = async (machines: Replicated<any>, targets: readonly number[] = ids) => {
      for (const id of targets.filter((it) => (code.get(it) ?? first) !== machines)) {
        await install(machines, [id]);
        await serve();
        await readLink();
        await until(world, () => statusOf(id).notReady === undefined, `${id} becomes ready`);
      }
    };
    const inspect = async (key: string) => {
      const name = { machine: 'order', key };
      // In this order, the instance is at least as new as its history.
      const [history, it] = [await admin.history(name), await admin.describe(name)];
      const enteredMs = history!.entries[0]!.atMs;
      const upgrade = history!.entries.findLast(({ cause }) => cause === 'upgrade');
      return { outline: outlineOf(it!, enteredMs), ageMs: upgrade && upgrade.atMs - enteredMs };
    };
    const outlinesOf = async (some: readonly string[]) =>
      Object.fromEntries(
        await Promise.all(some.map(async (key) => [key, (await inspect(key)).outline] as const)),
      );

    await Promise.all(
      [...keys, 'extra'].map((key) =>
        logicOf(key).execute(
          { type: key === 'paused' ? 'waiting' : key },
          { rejectUnhandled: false },
        ),
      ),
    );
    await first.actor(connection, 'extra', 'finished').execute({ type: 'done' });
    await world.sleep(100);
    await admin.pause({ machine: 'order', key: 'paused' });
    // With many instances, checks and migrations take several slices.
    const crowd = world.dice.list(1, world.dice.oneIn(6) ? 150 : 2, (n) => logicOf(`crowd${n}`));
    await Promise.all(crowd.map((logic) => logic.execute({ type: 'count' })));
    const before = await outlinesOf(keys);
    checkEqual('the retention', before['done']!.hours, [finalKeptMs / hourMs]);
    const report = await findUnfitInstances(second, admin);
    checkEqual(
      'the unfit instances',
      report.unfit.map(({ key }) => key),
      unfit,
      unfitLaw,
    );

    if (unfit.length > 0 && hasBefore) {
      await roll(second);
      checkEqual(
        'an upgrade',
        await outcomeOf(second.upgrade(connection, patient)),
        'RAFT_VERSION notDone',
        unfitLaw,
      );
    } else if (unfit.length > 0) {
      const targets = ids.slice(0, world.dice.between(1, ids.length));
      await install(second, targets);
      const isBlocked = (id: number): boolean => {
        const { notReady, blockedBy } = statusOf(id);
        return notReady !== undefined && unfit.every((key) => blockedBy?.includes(key));
      };
      await until(world, () => targets.every(isBlocked), 'a server names the unfit instances');
      const blocked = (await waitsOf('server')).map(({ text }) => text.split(' ')[0]);
      checkEqual(
        'unnamed blocked servers',
        targets.filter((id) => !blocked.includes(`s${id + 1}`)),
        [],
        unfitLaw,
      );
      if (targets.length === ids.length) {
        checkEqual('an event', await outcomeOf(serve()), 'RAFT_VERSION notDone', unfitLaw);
        await install(first, ids.slice(-1));
        // The leader polls its members for their code, and the restart may make one poll time out.
        await world.sleep(1_500);
      } else if (cluster.leaderOf().process !== ids[0]) cluster.transfer(groupNames[0], ids[0]!);
    }
    await serve();
    checkEqual('the instances', await outlinesOf(keys), before, unfitLaw);
    for (const key of unfit) await logicOf(key).forget();

    // An instance stops fitting once all but the leader have checked the new charts.
    const lateKey =
      way === 'edit' && ids.length > 1 ? unfit.find((key) => key !== 'extra') : undefined;
    if (lateKey !== undefined && world.dice.oneIn(2)) {
      await roll(first);
      await roll(
        second,
        ids.filter((id) => id !== cluster.leaderOf().process),
      );
      const { snapshot } = await logicOf('late').execute({ type: lateKey });
      const late = await outlinesOf(['late']);
      const last = cluster.leaderOf().process;
      await install(second, [last]);
      const hasStatus = (status: string) => async () =>
        (await logicOf('late').read()).status === status;
      await until(world, hasStatus('error'), 'an instance that does not fit fails');
      checkEqual('a retry', await outcomeOf(logicOf('late').retry()), refused);
      await install(first, ids);
      await until(world, hasStatus(snapshot.status), 'a rollback resumes an instance');
      return checkEqual('a resumed instance', await outlinesOf(['late']), late);
    }

    await roll(second);
    if (way === 'upgrade') {
      checkEqual('the version before `upgrade`', statusOf(ids[0]!).active, 1);
      await second.upgrade(connection, patient);
    }
    const kept = keys.filter((key) => !unfit.includes(key));
    for (const key of kept) {
      let it = await inspect(key);
      await until(
        world,
        async () => (it.ageMs ?? (it = await inspect(key)).ageMs) !== undefined,
        `${key} is adapted`,
      );
      checkEqual(
        `${key} after ${edits.join()}`,
        it.outline,
        adapted(plan, key, before[key]!, it.ageMs!),
      );
    }
    checkEqual('a repaired instance', (await logicOf('broken').retry()).snapshot.value, 'idle');
    for (const { context } of await Promise.all(crowd.map((logic) => logic.read())))
      checkEqual('the migrations of an instance', context.migratedFrom, version > 1 ? [1] : []);
    await readLink();
    checkEqual('the number of links', links.size, Number(version > 1), readLaw);
    await until(world, async () => (await admin.deploy!()).isComplete, 'the deploy is complete');
    if (world.dice.oneIn(2)) return;
    if (version > 1) {
      await install(first, ids.slice(0, 1));
      await until(
        world,
        () => statusOf(ids[0]!).blockedBy !== undefined,
        'an old server is blocked',
      );
      if (ids.length > 1) await serve();
      return check(
        ids.every((id) => statusOf(id).active === version),
        'the version has fallen',
      );
    }
    await roll(first);
    await world.sleep(100);
    checkEqual('a rollback', await outlinesOf(['waiting']), { waiting: before['waiting'] });
  }

  return {
    code: (edition) => (edition === 0 ? first : second),
    programs: { 'Deploys Adapt as Documented': deploy },
  };
}
