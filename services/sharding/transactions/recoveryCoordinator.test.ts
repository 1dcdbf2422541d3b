import { expect, it, vi } from 'vitest';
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
