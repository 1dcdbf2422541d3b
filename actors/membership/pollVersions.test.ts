import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { pollVersions } from './pollVersions.js';

it.each([0, 1_000])('a poll that gets its response after %i ms ends once', (ms) => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const stream = { request: vi.fn(), close: vi.fn() };
  const transport = {
    forward: vi.fn(() => stream),
  };
  pollVersions(
    {
      transport: transport as never,
      clock,
      term: 2,
      peerIds: ['peer'],
      own: () => ['own', undefined],
    },
    done,
  );
  clock.advance(ms);
  expect(done).toHaveBeenCalledTimes(ms === 0 ? 0 : 1);
  stream.request.mock.calls[0]![1]({ type: 'done', bytes: Uint8Array.of(255) });
  expect(done.mock.calls).toEqual([[new Map(['own', 'peer'].map((id) => [id, undefined]))]]);
  expect([transport.forward.mock.calls, stream.close.mock.calls, clock.timers]).toEqual([
    [['peer', 2]],
    [[]],
    0,
  ]);
});
