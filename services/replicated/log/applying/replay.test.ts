/** Tests how a server replays its log at startup. */
import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, emit, setup } from 'xstate';
import { eventually } from '../../../../testSupport/eventually.js';
import { slow } from '../../../../testSupport/sampling.js';
import { replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { RollingCluster, serverIds } from '../../testSupport/rollingCluster.fixture.js';

const shop = setup({ types: { context: {} as { sold: number } } }).createMachine({
  context: { sold: 0 },
  on: {
    sell: {
      actions: [
        assign({ sold: ({ context }) => context.sold + 1 }),
        emit(({ context }) => ({ type: 'receipt', number: context.sold })),
      ],
    },
  },
  initial: 'open',
  states: {
    open: { after: { 100: { target: 'shut', actions: emit({ type: 'bell' }) } } },
    shut: { after: { 100: 'broken' } },
    broken: {
      entry: assign(() => {
        throw new Error('no');
      }),
    },
  },
});
const sell = { type: 'sell' };

describe('entries that were in the log when the server started', () => {
  it('emit nothing again to local observers, but reach remote watchers as usual', () => {
    const log = new InstancesLog(shop);
    const endReplay = log.showLog().instances.replay();
    const seen = log.watch();
    log.send(sell);
    log.send(sell, 100);
    endReplay();
    // A timer that fires after the replay is reported, even without a new command.
    log.instances.tick(200);
    log.send(sell, 300);
    const summary = seen.map(({ state, emitted, rejected }) => [
      (state?.context as { sold: number } | undefined)?.sold,
      emitted.length,
      rejected?.error.message,
    ]);
    expect(summary).toEqual([
      [undefined, 0, undefined],
      [1, 0, undefined],
      [1, 0, undefined],
      [2, 0, undefined],
      [2, 0, 'no'],
      [3, 1, undefined],
    ]);
    const after = { machine: 'm', key: 'k', watch: true, after: 0 } as const;
    expect(log.instances.query(after)).toMatchObject({
      changes: [{ emitted: [{ number: 1 }] }, { emitted: [{ type: 'bell' }] }, {}, {}, {}],
    });
  });

  it.each([
    ['refuse a state that differs from the last digest', 'another', true],
    ['accept a state that matches the last digest', undefined, false],
  ])('%s, and are not snapshotted before that', (_, lastDigest, isRefused) => {
    const log = new InstancesLog(shop);
    const endReplay = log.showLog().instances.replay();
    log.send(sell);
    log.apply({ duty: 'check', index: 1, digest: 'that of a machine as it was' });
    log.apply({ duty: 'check', index: 1, digest: lastDigest ?? log.instances.digest() });
    expect(log.instances.stateReports.snapshotNeed(0)).toBe('unsafe');
    if (isRefused) expect(endReplay).toThrow(expect.objectContaining({ code: 'RAFT_DIVERGED' }));
    else endReplay();
    expect(log.instances.stateReports.snapshotNeed(0)).toBe(isRefused ? 'unsafe' : undefined);
  });
});

describe('a restarted server', () => {
  it('notifies observers of new events, and repeats none', slow, async () => {
    // This machine has no timers, so the test's duration does not matter.
    const timerless = createMachine({
      ...shop.config,
      states: { open: {} },
    } as never) as typeof shop;
    const machines = replicate({ m: timerless });
    const cluster = await RollingCluster.start(machines);
    try {
      for (let n = 0; n < 3; n++) await machines.actor(cluster.connection, 'm', 'k').execute(sell);
      await cluster.restart('s1', machines);
      const actor = createActor(machines.actor(cluster.server('s1'), 'm', 'k'));
      const receipts: number[] = [];
      actor.on('receipt' as never, ({ number }: { number: number }) => receipts.push(number));
      actor.start();
      await eventually(() => expect(actor.getSnapshot().context.sold === 3).toBe(true));
      await machines.actor(cluster.connection, 'm', 'k').execute(sell);
      await eventually(() => expect(actor.getSnapshot().context.sold === 4).toBe(true));
      await eventually(() => expect(receipts.length > 0).toBe(true));
      expect(receipts).toEqual([4]);
      actor.stop();
    } finally {
      await cluster.stop();
    }
  });

  it(
    'recovers from a divergence at level 5 once fixed machines may rewrite history',
    slow,
    async () => {
      let counter = 0;
      const marked = (mark: () => number, rewriteHistoryBeforeMs = 0) =>
        atLevel(
          5,
          replicate(
            {
              m: setup({}).createMachine({
                on: { sell: { actions: assign(() => ({ mark: mark() })) } },
              }),
            },
            { traps: false, rewriteHistoryBeforeMs },
          ),
        );
      const nondeterministic = marked(() => ++counter);
      const cluster = await RollingCluster.start(nondeterministic);
      const twoFailures = async () => {
        const failures = serverIds.map((id) =>
          cluster.failure(id).then((error) => ({ id, error })),
        );
        const first = await Promise.race(failures);
        await Promise.race(failures.filter((_, index) => serverIds[index] !== first.id));
        await cluster.stop();
        return first.error.message;
      };
      try {
        // An id needs a recent feature level, so the event waits until the log has seals.
        const logic = nondeterministic.actor(cluster.connection, 'm', 'k');
        void logic.execute(sell, { id: 'first' }).catch(() => {});
        const message = await twoFailures();
        expect(message).toContain('history of m/k');
        const fixed = marked(() => 7, Number(/rewriteHistoryBeforeMs: (\d+)/u.exec(message)![1]));
        for (const id of serverIds) await cluster.restart(id, fixed);
        const { snapshot } = await fixed.actor(cluster.connection, 'm', 'k').execute(sell);
        expect(snapshot.context).toEqual({ mark: 7 });
      } finally {
        await cluster.stop();
      }
    },
  );
});
