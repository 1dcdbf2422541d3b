/** Tests how a server replays its log at startup. */
import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, emit, setup } from 'xstate';
import { eventually } from '../../properties/support/eventually.js';
import { InstancesLog } from './instancesLog.fixture.js';
import { replicate } from './replicate.js';
import { ids, Rolling } from './rolling.fixture.js';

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
    const end = log.instances.replay();
    const seen = log.watch();
    log.send(sell);
    log.send(sell, 100);
    end();
    // A timer that fires after the replay is reported, even without a new command.
    log.instances.tick(200);
    log.send(sell, 300);
    const told = seen.map(({ state, emitted, rejected }) => [
      (state?.context as { sold: number } | undefined)?.sold,
      emitted.length,
      rejected?.error.message,
    ]);
    expect(told).toEqual([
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

  it('skip digest checks, because the machines may have been fixed since', () => {
    const log = new InstancesLog(shop);
    const end = log.instances.replay();
    log.send(sell);
    const check = { duty: 'check', index: 1, digest: 'that of a machine as it was' };
    log.apply(check);
    end();
    expect(() => log.apply(check)).toThrow(expect.objectContaining({ code: 'RAFT_DIVERGED' }));
  });
});

describe('a restarted server', () => {
  it('notifies observers of new events, and repeats none', async () => {
    // This machine has no timers, so the test's duration does not matter.
    const lasting = createMachine({ ...shop.config, states: { open: {} } } as never) as typeof shop;
    const machines = replicate({ m: lasting });
    const rolling = await Rolling.start(machines);
    try {
      for (let n = 0; n < 3; n++) await machines.actor(rolling.entrance, 'm', 'k').execute(sell);
      await rolling.restart('s1', machines);
      const actor = createActor(machines.actor(rolling.server('s1'), 'm', 'k'));
      const receipts: number[] = [];
      actor.on('receipt' as never, ({ number }: { number: number }) => receipts.push(number));
      actor.start();
      await eventually(() => expect(actor.getSnapshot().context.sold === 3).toBe(true));
      await machines.actor(rolling.entrance, 'm', 'k').execute(sell);
      await eventually(() => expect(actor.getSnapshot().context.sold === 4).toBe(true));
      await eventually(() => expect(receipts.length > 0).toBe(true));
      expect(receipts).toEqual([4]);
      actor.stop();
    } finally {
      await rolling.stop();
    }
  });

  it('recovers from a divergence once the machines are fixed', async () => {
    let drawn = 0;
    const marked = (mark: () => number) =>
      replicate(
        {
          m: setup({}).createMachine({
            on: { sell: { actions: assign(() => ({ mark: mark() })) } },
          }),
        },
        { compareEveryMs: 20, traps: false },
      );
    const [odd, mended] = [marked(() => ++drawn), marked(() => 7)];
    const rolling = await Rolling.start(odd);
    try {
      await odd.actor(rolling.entrance, 'm', 'k').execute(sell);
      const failures = ids.map((id) => rolling.failure(id).then(() => id));
      const first = await Promise.race(failures);
      await Promise.race(failures.filter((_, at) => ids[at] !== first));
      await rolling.stop();
      for (const id of ids) await rolling.restart(id, mended);
      const { snapshot } = await mended.actor(rolling.entrance, 'm', 'k').execute(sell);
      expect(snapshot.context).toEqual({ mark: 7 });
    } finally {
      await rolling.stop();
    }
  });
});
