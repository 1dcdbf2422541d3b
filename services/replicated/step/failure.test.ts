import { describe, expect, it } from 'vitest';
import { assign, createActor, setup, waitFor } from 'xstate';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import type { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { createActivityLog } from '../testSupport/activityLog.fixture.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { RollingCluster, serverIds } from '../testSupport/rollingCluster.fixture.js';
import { emptyStore, put } from '../testSupport/stores.fixture.js';
import { activity } from './activity.js';
import { restoreFailed } from './failure.js';

/** Stores the receipt of a charge, and has no `onError`. */
const orderMachine = (receiptOf: (output: unknown) => unknown) =>
  setup({
    types: {
      context: {} as { receipt?: unknown },
      events: {} as { type: 'pay' } | { type: 'look' },
    },
    actors: { charge: activity(async () => undefined) },
    actions: {
      keep: assign(({ event }) => ({ receipt: receiptOf((event as { output?: unknown }).output) })),
    },
  }).createMachine({
    context: {},
    initial: 'open',
    states: {
      open: { on: { pay: 'paying' } },
      paying: {
        invoke: { src: 'charge', onDone: { target: 'paid', actions: 'keep' } },
        after: { 5_000: 'late' },
        on: { look: {} },
      },
      paid: { on: { look: {} } },
      late: {},
    },
  });

const buggy = orderMachine((output) => (output as { id: string }).id);
const fixed = orderMachine((output) => (output as { id: string } | undefined)?.id ?? 'none');

describe('an instance whose machine throws on the outcome of an activity', () => {
  const failedInstance = () => {
    const { log, runs } = createActivityLog(buggy);
    log.adoptNewestSemantics().becomeLeader();
    log.send({ type: 'pay' });
    log.commit();
    runs[0]!.done({ output: undefined });
    log.commit();
    return { log, runs };
  };

  it('fails, keeps its state, and is retained indefinitely', () => {
    const { log } = failedInstance();
    const error = { name: 'TypeError', message: expect.stringContaining("reading 'id'") };
    expect(log.state()).toMatchObject({ status: 'error', value: 'paying', context: {}, error });
    log.instances.tick(1e12);
    expect(log.instances.failures()).toMatchObject({
      count: 1,
      first: [{ machine: 'm', key: 'k', error: error.message }],
    });
    expect(log.instances.size).toEqual({ instances: 1, timers: 0, activities: 0 });
    expect(() => log.send({ type: 'pay' }, 1e12)).toThrow(/^m\/k has failed \(Cannot read.*retry/u);
  });

  it('receives the same outcome on retry, without running the activity again', () => {
    const { log, runs } = failedInstance();
    const retry = { duty: 'retry', machine: 'm', key: 'k' };
    expect(() => log.apply(retry)).toThrow("reading 'id'");
    const after = new InstancesLog(
      replicate({ m: fixed as never }, { traps: true })('s1') as unknown as Instances,
    );
    after.instances.restore(log.instances.snapshot());
    expect(after.apply(retry, 9_000).snapshot).toMatchObject({
      status: 'active',
      value: 'paid',
      context: { receipt: 'none' },
    });
    expect(after.instances.failures().count).toBe(0);
    expect(runs).toHaveLength(1);
    expect(() => after.apply(retry)).toThrow('m/k has not failed: there is nothing to retry');
  });

  it('is replaced by a new instance after forget', () => {
    const { log } = failedInstance();
    log.apply({ duty: 'forget', machine: 'm', key: 'k' });
    expect(log.state()).toBeUndefined();
    expect(log.instances.failures()).toEqual({ count: 0, first: [] });
    expect(log.send({ type: 'pay' }).snapshot.value).toBe('paying');
  });

  it('is identical on a server that restores a snapshot', () => {
    const { log } = failedInstance();
    const { log: late } = createActivityLog(buggy);
    late.instances.restore(log.instances.snapshot());
    expect(late.instances.digest()).toBe(log.instances.digest());
    expect(late.state()).toEqual(log.state());
    expect(late.instances.failures()).toEqual(log.instances.failures());
  });

  it('stays active under rules 1, as on servers of the first release', () => {
    const { log, runs } = createActivityLog(buggy);
    log.becomeLeader();
    log.send({ type: 'pay' });
    log.commit();
    runs[0]!.done({ output: undefined });
    log.commit();
    expect(log.state()).toMatchObject({ status: 'active', value: 'paying' });
    expect(() => log.apply({ duty: 'forget', machine: 'm', key: 'k' })).toThrow('earlier release');
  });
});

describe('an instance whose activity fails without onError', () => {
  const failActivity = (log: InstancesLog, runs: ReturnType<typeof createActivityLog>['runs']) => {
    log.becomeLeader();
    log.send({ type: 'pay' }, 1_000);
    log.commit(1_000);
    runs[0]!.done({ error: new Error('no answer from the bank') });
    log.commit(2_000);
  };

  it('is retained, and runs the activity again on retry', () => {
    const { log, runs } = createActivityLog(buggy, { finalKeptMs: 100 });
    log.adoptNewestSemantics();
    failActivity(log, runs);
    log.instances.tick(1e9);
    expect(log.state()).toMatchObject({
      status: 'error',
      error: { message: 'no answer from the bank' },
    });
    log.apply({ duty: 'retry', machine: 'm', key: 'k' }, 2_500);
    log.commit(2_500);
    expect(runs).toHaveLength(2);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    runs[1]!.done({ output: { id: 'r7' } });
    log.commit(3_000);
    expect(log.state()).toMatchObject({ value: 'paid', context: { receipt: 'r7' } });
  });

  it('is also retained if it failed before the log moved to rules 2', () => {
    const { log, runs } = createActivityLog(buggy, { finalKeptMs: 100 });
    failActivity(log, runs);
    log.adoptNewestSemantics();
    log.instances.tick(1e9);
    expect(log.state()).toMatchObject({
      status: 'error',
      error: { message: 'no answer from the bank' },
    });
    expect(log.instances.failures().count).toBe(1);
    expect(() => log.apply({ duty: 'retry', machine: 'm', key: 'k' })).toThrow('forget() it');
  });
});

describe('rules that a server does not support', () => {
  it('stop the server before it applies an entry under the wrong rules', () => {
    const { log } = createActivityLog(buggy);
    const futureRules = { duty: 'upgrade', release: 8 * 10 ** 15, rules: 11 };
    expect(() => log.apply(futureRules)).toThrow(CannotApply);
    expect(() => log.apply(futureRules)).toThrow('start it with a newer release of raftchart');
  });
});

describe('a cluster in which an instance fails', () => {
  it(
    'reports it in events$, in status() and to actors, and resumes it on retry',
    slow,
    async () => {
      const before = replicate({ order: buggy });
      const after = replicate({ order: fixed }, { version: 2, before });
      const cluster = await RollingCluster.start(before);
      try {
        const failureEvents: unknown[] = [];
        for (const id of serverIds) {
          const { events$ } = cluster.server(id);
          events$.subscribe(
            (event) => event.type === 'instanceFailed' && failureEvents.push(event),
          );
        }
        const logic = before.actor(cluster.server('s1'), 'order', 'a1');
        const actor = createActor(logic).start();
        createActor(logic)
          .start()
          .subscribe(() => {}); // has no error observer, and must not crash the process
        const error = new Promise((resolve) => actor.subscribe({ error: resolve }));
        await logic.execute({ type: 'pay' });
        expect(await error).toBeInstanceOf(Error);
        expect(actor.getSnapshot()).toMatchObject({ status: 'error', value: 'paying' });
        await eventually(() => expect(failureEvents.length === 3).toBe(true));
        const failure = { machine: 'order', key: 'a1', error: expect.stringContaining("'id'") };
        expect(failureEvents[0]).toMatchObject({ type: 'instanceFailed', ...failure });
        for (const id of serverIds) {
          expect(cluster.server(id).status().failures).toEqual({ count: 1, first: [failure] });
        }
        await expect(logic.retry()).rejects.toMatchObject({ code: 'RAFT_APPLY_THREW' });
        for (const id of serverIds) await cluster.restart(id, after);
        await after.upgrade(cluster.connection);
        const upgraded = after.actor(cluster.connection, 'order', 'a1');
        expect((await upgraded.retry()).snapshot.value).toBe('paid');
        const resumed = createActor(upgraded).start();
        await waitFor(resumed, ({ value }) => value === 'paid');
        resumed.stop();
        await upgraded.forget();
        expect((await upgraded.read()).value).toBe('open');
      } finally {
        await cluster.stop();
      }
    },
  );
});

it('an instance that a version has refused cannot be retried', () => {
  const failure = { event: { type: 'go' }, timers: [], activities: [], refusedBy: 2 };
  const instance = put(emptyStore(), 'm/k', { failure });
  expect(() => restoreFailed(instance, 0)).toThrow('version 2 cannot take over m/k');
});
