import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { RecoveryCoordinator } from './recoveryCoordinator.js';

it('asks again for a decision that is unreadable, and does not take it for an abort', async () => {
  const [clock, propose] = [new ManualClock(), vi.fn()];
  const execute = vi
    .fn()
    .mockResolvedValueOnce(undefined)
    .mockResolvedValue({ verdict: 'decided', isDone: true });
  const parts = ['a', 'b'].map((group) => ({ group, commands: [1] }));
  const echo = (value: unknown) => value;
  const recovery = new RecoveryCoordinator({
    leaderContext: { clock, propose },
    group: 'a',
    codec: { order: echo, readAnswer: echo },
    neighbours: { execute },
    participant: () => ({ open: [{ transaction: 1, parts }], lowWatermark: 1 }),
    isLost: () => false,
  } as never);
  for (let round = 0; round < 10; round++) {
    clock.advance(100);
    await Promise.resolve();
  }
  recovery.stop();
  expect(execute).toHaveBeenCalledTimes(2);
  expect(propose.mock.calls.map(([command]) => command)).toMatchObject([
    { order: 'close', isDone: true },
  ]);
});

describe('a transaction whose last participant does not respond', () => {
  function start(condition: string) {
    const [clock, propose, execute] = [
      new ManualClock(),
      vi.fn(),
      vi.fn().mockRejectedValue(new Error('down')),
    ];
    const open: object[] = [];
    const recovery = new RecoveryCoordinator({
      leaderContext: { clock, propose },
      group: 'a',
      codec: { order: (command: unknown) => command },
      neighbours: { execute },
      participant: () => ({ open, lowWatermark: 1 }),
      isLost: (group: string) => group === 'b' && condition === 'lost',
      confirmDrained: (_: string, done: (isDrained: boolean) => void) =>
        done(condition === 'drained'),
    } as never);
    open.push({ transaction: 1, parts: ['a', 'b'].map((group) => ({ group, commands: [1] })) });
    recovery.reconcile();
    recovery.reconcile();
    const advance = async (ms: number) => {
      for (let passedMs = 0; passedMs < ms; passedMs += 100)
        await Promise.resolve(clock.advance(100));
    };
    return { recovery, clock, open, propose, execute, advance };
  }

  it('is taken over in time despite other commands, and closed again after a lost entry', () => {
    const { recovery, clock, propose } = start('lost');
    for (let n = 0; n < 2; n++) {
      recovery.reconcile();
      clock.advance(100);
    }
    for (const isApplied of [false, true]) {
      propose.mock.lastCall![1](isApplied);
      clock.advance(100);
      expect(propose).toHaveBeenCalledTimes(2);
    }
  });

  it('and is drained, aborts at a failure after exactly 8 s', async () => {
    const { clock, propose } = start('drained');
    await Promise.resolve(clock.advance(8_000));
    clock.settle();
    expect(propose).toHaveBeenCalledOnce();
  });

  it.each([
    ['ended by itself', 'stall', 400],
    ['was taken over', 'advance', 200],
  ] as const)('and that %s after 800 ms (%s), makes the next one wait %i ms', (_, pass, ms) => {
    const { recovery, clock, open, execute } = start('down');
    clock[pass](800);
    const record = open.pop();
    recovery.reconcile();
    open.push({ ...record, transaction: 2 });
    recovery.reconcile();
    execute.mockClear();
    clock.advance(ms - 1);
    expect(execute).not.toHaveBeenCalled();
    clock.advance(1);
    expect(execute).toHaveBeenCalledOnce();
    recovery.stop();
  });

  it.each([
    ['lost', 200, 1],
    ['drained', 8_000, 1],
    ['down', 9_000, 0],
  ])('and is %s, stays open for %i ms', async (condition, ms, abortCount) => {
    const { propose, advance } = start(condition);
    await advance(ms - 100);
    expect(propose).not.toHaveBeenCalled();
    await advance(300);
    expect(propose.mock.calls.map(([{ isDone }]) => isDone)).toEqual(Array(abortCount).fill(false));
  });

  it.each([
    ['stop', 100],
    ['stop', 500],
    ['reconcile', 100],
    ['reconcile', 500],
  ] as const)('leaves no timer if `%s` ends it after %i ms', async (method, ms) => {
    const { recovery, clock, open, advance } = start('down');
    await advance(ms);
    open.pop();
    recovery[method]();
    expect(clock.timers).toBe(0);
  });
});
