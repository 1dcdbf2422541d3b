import { getEventListeners } from 'node:events';
import { expect, it, vi } from 'vitest';
import { fromTransition } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { RecipeClient } from './recipeClient.js';

it.each([
  ['RAFT_TIMEOUT', 'unknown', 'confirmed'],
  ['RAFT_STOPPED', 'notDone', 'failed'],
  ['RAFT_APPLY_THREW', 'done', 'failed'],
] as const)(
  'after %s with the outcome %s, an event ends as %s',
  async (code, outcome, expected) => {
    const execute = vi
      .fn(async () => ({ snapshot: 'confirmed' }))
      .mockRejectedValueOnce(new RaftError(code, outcome, 'failed'));
    const call = new RecipeClient({}).executeWithRetry({ execute } as never, { type: 'renew' });
    expect(
      await call.then(
        ({ snapshot }) => snapshot,
        (error: Error) => error.message,
      ),
    ).toBe(expected);
  },
);

function setUp() {
  const [clock, controller] = [new ManualClock(), new AbortController()];
  return { clock, controller, client: new RecipeClient({ clock, signal: controller.signal }) };
}

it('an event whose response has used up its lease is sent again at once', async () => {
  const [{ clock, client }, delaysMs] = [setUp(), [100, 99]];
  const execute = async () => ({ snapshot: clock.stall(delaysMs.shift()!) });
  const call = client.executeWithRetry({ execute } as never, { type: 'a' }, { validForMs: 100 });
  await new Promise(setImmediate);
  expect(delaysMs).toEqual([]);
  expect((await call).sentMs).toBe(100);
});

it.each([
  [false, 'cancelled'],
  [true, { snapshot: 'granted', sentMs: 0 }],
])('an aborted call that is uninterruptible (%s) ends with %j', async (isUninterruptible, end) => {
  const { controller, client } = setUp();
  const execute = async (_: unknown, { signal }: { signal?: AbortSignal }) => {
    controller.abort('cancelled');
    if (signal?.aborted) throw new Error('cut off');
    return { snapshot: 'granted' };
  };
  const call = client.executeWithRetry({ execute } as never, { type: 'a' }, { isUninterruptible });
  expect(await call.catch(String)).toEqual(end);
});

it('a watch leaves no timer or listener, and does not begin after an abort', async () => {
  const { clock, controller, client } = setUp();
  const watch = () =>
    client.watch(fromTransition((it) => it, { n: 0 }) as never, 100, () => 'seen');
  expect(await watch()).toBe('seen');
  expect([clock.timers, getEventListeners(controller.signal, 'abort')]).toEqual([0, []]);
  controller.abort();
  expect(await watch()).toBeUndefined();
});
