import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { ScriptedClock } from '../testSupport/scriptedClock.fixture.js';
import { lead, leaderOf } from './leaderElection.js';

/** Returns an election that grants each claim and refuses each renewal. */
function brieflyGranting(onGrant = () => {}) {
  const types: string[] = [];
  let lastToken = 0;
  const execute = async ({ type, claim }: any) => {
    types.push(type);
    const holders = type === 'acquire' ? [{ claim, token: ++lastToken }] : [];
    return {
      snapshot: {
        get context() {
          onGrant();
          return { holders, lastToken };
        },
      },
    };
  };
  return { logic: { execute } as never, types };
}

it.each<[string, (cause: unknown) => unknown]>([
  ['returns', () => 'stale'],
  ['wraps the reason', (cause) => Promise.reject(new Error('stopped', { cause }))],
  ['throws an AbortError', () => Promise.reject(new DOMException('stopped', 'AbortError'))],
])('work that %s after the loss of its lease runs again', async (_, end) => {
  const time = new ScriptedClock();
  const result = lead(
    brieflyGranting().logic,
    async ({ token, signal }) => {
      if (token > 1) return token;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return end(signal.reason);
    },
    { clock: time.clock, leaseMs: 600 },
  );
  await time.advance(1_000);
  expect(await result).toBe(2);
});

it('a candidate that is aborted as it wins resigns without working', async () => {
  const [controller, work] = [new AbortController(), vi.fn()];
  const { logic, types } = brieflyGranting(() => controller.abort('cancelled'));
  await expect(
    lead(logic, work, { clock: new ManualClock(), signal: controller.signal }),
  ).rejects.toBe('cancelled');
  expect([types, work.mock.calls]).toEqual([['acquire', 'release'], []]);
});

it('the leader is the holder of the election, if it has one', () => {
  const leaderAmong = (...holders: object[]) => leaderOf({ context: { holders } } as never);
  expect(leaderAmong({ holder: 'ann', token: 3 })).toEqual({ name: 'ann', token: 3 });
  expect(leaderAmong()).toBeUndefined();
});
