import { describe, expect, it } from 'vitest';
import { type AnyStateMachine, assign, createActor, createMachine, setup } from 'xstate';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { slow } from '../../../../testSupport/sampling.js';
import type { ReplicatedLogic } from '../../client/replicatedLogic.js';
import type { Instances } from '../../instances.js';
import { Replica } from '../../log/replica.js';
import { scanInstances } from '../../reads/listing/scanInstances.js';
import { type Replicated, replicate } from '../../replicate.js';
import { now } from '../../sandbox/stepContext.js';
import type { OldInstance } from '../../step/machineVersions.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { MigrationTimeout } from '../../step/timeLimit.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { RollingCluster, serverIds } from '../../testSupport/rollingCluster.fixture.js';

/** Counts cups. */
const first = setup({ types: { context: {} as { cups: number } } }).createMachine({
  context: { cups: 0 },
  initial: 'on',
  states: {
    on: {
      on: { brew: { actions: assign({ cups: ({ context }) => context.cups + 1 }) } },
      after: { 600_000: 'off' },
    },
    off: { on: { brew: 'on' } },
  },
});

/** Counts cups by kind, and renames the states. */
const second = setup({ types: { context: {} as { kinds: Map<string, number> } } }).createMachine({
  context: () => ({ kinds: new Map<string, number>() }),
  initial: 'running',
  states: {
    running: {
      on: {
        brew: {
          actions: assign({
            kinds: ({ context, event }) => {
              const { kind = 'any' } = event as { kind?: string };
              return new Map(context.kinds).set(kind, (context.kinds.get(kind) ?? 0) + 1);
            },
          }),
        },
      },
    },
    idle: {},
  },
});

function migrate(old: OldInstance): OldInstance {
  const { cups } = old.context as { cups: number };
  const value = old.value === 'on' ? 'running' : 'idle';
  return { ...old, value, context: { kinds: new Map([['any', cups]]) } };
}

const onlyOne = replicate({ m: first as AnyStateMachine }, { traps: true });
const both = replicate(
  { m: second as AnyStateMachine },
  { version: 2, before: onlyOne, migrate, traps: true },
) as Replicated<any>;
const onlyTwo = replicate({ m: second as AnyStateMachine }, { version: 2, migrate, traps: true });

/** Creates the log of a server that runs these machines. */
function logOf(machines: Replicated<any>): InstancesLog {
  return new InstancesLog(machines('s1') as unknown as Instances);
}

const brew = { type: 'brew' };
const upgrade = { duty: 'upgrade', release: 2 };

describe('versions of replicated machines', () => {
  it('apply from their log index on, and states are migrated lazily', () => {
    const log = logOf(both);
    log.send(brew);
    log.send(brew, 0, 'other');
    expect(log.state()).toMatchObject({ value: 'on', context: { cups: 1 } });
    log.apply(upgrade);
    expect(log.state()).toMatchObject({
      value: 'running',
      context: { kinds: { $map: [['any', 1]] } },
    });
    log.send({ type: 'brew', kind: 'tea' } as never);
    const kinds = {
      $map: [
        ['any', 1],
        ['tea', 1],
      ],
    };
    expect(log.state()).toMatchObject({ value: 'running', context: { kinds } });
    expect(log.state('other')!.context).toEqual({ kinds: { $map: [['any', 1]] } });
  });

  it('give the same state with or without a snapshot restore', () => {
    const log = logOf(both);
    log.send(brew);
    log.send(brew, 0, 'other');
    const early = logOf(both);
    early.instances.restore(log.instances.snapshot());
    for (const replica of [log, early]) replica.apply(upgrade);
    const late = logOf(onlyTwo);
    late.instances.restore(log.instances.snapshot());
    for (const replica of [log, early, late]) replica.send(brew, 700_000);
    expect(early.instances.digest()).toBe(log.instances.digest());
    expect(late.instances.digest()).toBe(log.instances.digest());
    expect(late.state('other')).toEqual(log.state('other'));
  });

  it('stop a server that lacks the version of the log, with a remedy', () => {
    const old = logOf(onlyOne);
    old.send(brew);
    expect(() => old.apply(upgrade)).toThrow(CannotApply);
    expect(() => old.apply(brew)).toThrow(
      'at version 2 of the machines, and this server has 1: start it with the newer code',
    );
    const log = logOf(onlyOne);
    log.send(brew, 0);
    const upgraded = logOf(onlyTwo);
    upgraded.instances.restore(log.instances.snapshot());
    const versionError = expect.objectContaining({ code: 'RAFT_VERSION' });
    expect(() => upgraded.send(brew)).toThrow(versionError);
    expect(() => upgraded.send(brew)).toThrow('`before`, which is version 1');
    expect(() => upgraded.instances.tick(600_000)).toThrow(versionError);
    expect(() => upgraded.state()).toThrow(versionError);
  });

  it('cannot be downgraded', () => {
    const log = logOf(both);
    log.apply(upgrade);
    log.apply(upgrade);
    expect(() => log.apply({ duty: 'upgrade', release: 1 })).toThrow('cannot go back to 1');
    expect(() => log.apply({ duty: 'upgrade', release: 1 })).not.toThrow(CannotApply);
  });

  it('are set in an empty log by its first command or its first leader', () => {
    const named = logOf(onlyTwo);
    named.apply({ machine: 'm', key: 'k', event: brew, release: 2 });
    expect(named.state()!.value).toBe('running');
    const leaderLog = logOf(both).becomeLeader();
    expect(leaderLog.proposed).toEqual([upgrade]);
    leaderLog.commit();
    leaderLog.send(brew);
    expect(leaderLog.state()!.value).toBe('running');
    expect(logOf(onlyOne).becomeLeader().proposed).toEqual([]);
    // A command without `release` means version 1.
    const log = logOf(both);
    log.send(brew);
    expect(log.state()!.value).toBe('on');
    expect(log.becomeLeader().proposed).toEqual([]);
  });

  it('reject events if the migration throws, and keep the old state', () => {
    const failing = replicate(
      { m: second as AnyStateMachine },
      {
        version: 2,
        before: onlyOne,
        migrate() {
          throw new Error('what is a cup?');
        },
      },
    );
    const log = logOf(failing);
    log.send(brew);
    log.apply(upgrade);
    const digest = log.instances.digest();
    expect(() => log.send(brew)).toThrow('what is a cup?');
    expect(() => log.state()).toThrow('what is a cup?');
    expect(log.watch()[0]!.state).toMatchObject({ status: 'error', error: 'what is a cup?' });
    expect(log.instances.digest()).toBe(digest);
  });

  it('are migrated with log time, and cannot read the platform’s clock', () => {
    const times: unknown[] = [];
    const timed = replicate(
      { m: second as AnyStateMachine },
      {
        version: 2,
        before: onlyOne,
        traps: true,
        migrate(old) {
          times.push(now());
          expect(() => Date.now()).toThrow('now()');
          return migrate(old);
        },
      },
    );
    const log = logOf(timed);
    log.send(brew, 100);
    log.apply(upgrade, 200);
    log.send(brew, 300);
    expect(times).toEqual([300]);
  });

  it('must increase', () => {
    const { m } = { m: second as AnyStateMachine };
    expect(() => replicate({ m }, { before: onlyOne })).toThrow('version: 1 must be higher than 1');
    expect(() => replicate({ m }, { version: 0 })).toThrow('version: 0');
  });

  it(
    'stop a server whose log has entries of level 5 for a version that it lacks',
    slow,
    async () => {
      const cluster = await RollingCluster.start(atLevel(5, onlyOne));
      try {
        await onlyOne.actor(cluster.server('s1'), 'm', 'k').execute(brew as never, { id: 'first' });
        await cluster.restart('s1', onlyTwo);
        expect(await cluster.failure('s1')).toMatchObject({ code: 'RAFT_VERSION' });
      } finally {
        await cluster.stop();
      }
    },
  );

  it('allow a rolling upgrade: first the code on each server, then the log', slow, async () => {
    const cluster = await RollingCluster.start(onlyOne);
    try {
      const old = onlyOne.actor(cluster.connection, 'm', 'k');
      await old.execute(brew as never);
      for (const id of serverIds) {
        await cluster.restart(id, both);
        await old.execute(brew as never);
      }
      const upgraded = both.actor(cluster.connection, 'm', 'k');
      await expectMigrated(upgraded, 4);
      await expectMigrated(both.actor(cluster.server('s1'), 'm', 'k'), 4);
      await both.upgrade(cluster.connection);
      await both.upgrade(cluster.connection);
      const { snapshot } = await upgraded.execute(brew as never);
      expect(snapshot.value).toBe('running');
      expect((snapshot.context as any).kinds).toEqual(new Map([['any', 5]]));
      await expect(onlyOne.upgrade(cluster.connection)).rejects.toThrow('cannot go back');
      await expect(old.read()).rejects.toMatchObject({ code: 'RAFT_VERSION' });
      await eventually(() => expect(cluster.server('s1').status().versions!.oldestNeeded).toBe(2));
      await cluster.restart('s1', onlyTwo);
      const restarted = both.actor(cluster.server('s1'), 'm', 'k');
      expect((await restarted.read()).context).toEqual(snapshot.context);
    } finally {
      await cluster.stop();
    }
  });
});

/**
 * Checks that reads, results and subscriptions are migrated while the log is at the old version.
 */
async function expectMigrated(logic: ReplicatedLogic<any>, cups: number): Promise<void> {
  const migrated = { value: 'running', context: { kinds: new Map([['any', cups]]) } };
  expect(await logic.read()).toMatchObject(migrated);
  expect(
    (await logic.execute({ type: 'look' }, { rejectUnhandled: false })).snapshot,
  ).toMatchObject(migrated);
  const actor = createActor(logic).start();
  await eventually(() => expect(actor.getSnapshot().context.kinds?.get('any') === cups).toBe(true));
  expect(actor.getSnapshot()).toMatchObject(migrated);
  actor.stop();
}

describe('the view of an instance of an earlier version', () => {
  function viewsWith(level: number, migrate: (old: any) => any) {
    const codeVersions = new CodeVersions([versionCodeOf(createMachine({}), 2, migrate)]);
    const views = new Replica({ codeVersions }).context;
    const text = '{"status":"error","value":{},"context":{},"error":"old"}';
    const instance = views.store.change({
      address: 'm/k',
      text,
      timers: [],
      activities: [],
      release: 1,
      lastNumber: 0,
    });
    Object.assign(views.store, { semanticsLevel: level, machinesVersion: 2 });
    views.isInEntry = true;
    return { views, instance };
  }

  it.each([
    [5, 2, 'old, migrated'],
    [6, 1, 'old'],
  ])('in an entry under rules %i has version %i', (level, release, error) => {
    const { views, instance } = viewsWith(level, (old) => ({
      ...old,
      error: `${old.error}, migrated`,
    }));
    expect(views.viewOf(instance)).toMatchObject({ release, snapshot: { error } });
  });

  it.each([
    [5, 0, true],
    [7, 1, true],
    [7, 0, undefined],
  ])('under rules %i and a sweep from %i, a scan is migrating: %s', (level, upgradedFrom, flag) => {
    const { views } = viewsWith(level, (old) => old);
    Object.assign(views.store, { upgradedFrom });
    expect(scanInstances(views, { scan: 'count' }).isMigrating).toBe(flag);
  });

  it('shows a timeout of its migration to a watcher, and throws it in a scan', () => {
    const { views, instance } = viewsWith(5, () => {
      throw new MigrationTimeout(1);
    });
    expect(views.stateOf(instance).error).toContain('timed out');
    expect(() => views.stateOf(instance, true)).toThrow(MigrationTimeout);
  });
});
