import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { poll, repeatUntilAborted, waitFor } from './polling.js';

it('polls until the check returns a value', async () => {
  let calls = 0;
  const result = await poll(10_000, 'lockedShard', () => (++calls === 3 ? 'yes' : undefined));
  expect([result, calls]).toEqual(['yes', 3]);
});

it('checks at least once before it times out', async () => {
  let calls = 0;
  const result = await poll(0, 'lockedShard', () => {
    calls++;
  });
  expect([result, calls]).toEqual([undefined, 1]);
});

it('propagates an error of the check', async () => {
  await expect(poll(10_000, 'lockedShard', () => Promise.reject(new Error('no')))).rejects.toThrow(
    'no',
  );
});

it('names the awaited condition on timeout', async () => {
  await expect(waitFor('a leader', 0, () => undefined)).rejects.toThrow('waiting for a leader');
});

it('repeats until the signal aborts, without leaking abort listeners', async () => {
  const stop = new AbortController();
  const listeners: number[] = [];
  await repeatUntilAborted(0, stop.signal, async (round) => {
    listeners.push(getEventListeners(stop.signal, 'abort').length);
    if (round === 3) stop.abort();
  });
  expect(listeners).toEqual([0, 0, 0, 0]);
});
