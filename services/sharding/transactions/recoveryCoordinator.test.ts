import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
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
    return { recovery, clock, open, propose, advance };
  }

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
