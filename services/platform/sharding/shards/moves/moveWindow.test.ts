import { expect, it } from 'vitest';
import { MoveWindow } from './moveWindow.js';

/**
 * Returns the steady-state number of parallel moves and their size in KiB. `drag` is the fraction
 * of the transfer time by which moves delay the source group's commits.
 */
function steadyState(bytesPerMs: number, commitMs: number, drag = 0): [number, number] {
  let requestedBytes = 0;
  const size = new MoveWindow(({ last }, bytesMax) => {
    requestedBytes = bytesMax;
    return last;
  });
  size.recordResponse(commitMs);
  for (let move = 0; move < 100; move++) {
    size.nextRange({ first: 0, last: 9 });
    const bytesMs = (size.concurrency * requestedBytes) / bytesPerMs;
    size.recordMove(commitMs + bytesMs, commitMs + (move === 0 ? 0 : drag * bytesMs));
  }
  return [size.concurrency, Math.round(requestedBytes / 1024)];
}

it('fills one entry, however long that takes', () => {
  expect(steadyState(1, 2)).toEqual([1, 224]);
});

it('moves as many shards as arrive in 12 ms if their sizes are unknown', () => {
  const size = new MoveWindow(undefined);
  const count = () => size.nextRange({ first: 1, last: 9_999 }).last;
  size.recordResponse(2);
  for (let move = 0; move < 100; move++) size.recordMove(2 + count() / 10, 2);
  expect(count()).toBe(80);
});

it('runs more moves in parallel when time allows, each of one chunk', () => {
  expect(steadyState(50 * 1024, 2)).toEqual([1, 224]);
  expect(steadyState(100 * 1024, 2)).toEqual([3, 224]);
  expect(steadyState(1e9, 2)).toEqual([8, 224]);
});

it('does not shrink the window when commits alone exceed the target', () => {
  expect(steadyState(20 * 1024, 40)).toEqual([3, 224]);
});

it('shrinks the window when the moves themselves slow down commits', () => {
  expect(steadyState(100 * 1024, 2, 1)).toEqual([1, 224]);
});

it('moves at least one shard, and none outside the range', () => {
  const byBytes = new MoveWindow(({ first }) => first - 1);
  expect(byBytes.nextRange({ first: 3, last: 9 })).toEqual({ first: 3, last: 3 });
  const byCount = new MoveWindow(undefined);
  expect(byCount.nextRange({ first: 3, last: 9 })).toEqual({ first: 3, last: 9 });
  expect(byCount.nextRange({ first: 3, last: 90 })).toEqual({ first: 3, last: 18 });
});

it.each([
  [4, 2],
  [5, 1],
])('after transfers of %i ms, a budget of 8 ms allows %i moves', (ms, concurrency) => {
  expect(steadyState((224 * 1024) / ms, 2)[0]).toBe(concurrency);
});

it('takes the fastest decision as the fixed latency if the probe was slower', () => {
  const size = new MoveWindow(undefined);
  size.recordResponse(500);
  for (const decisionMs of [2, 100]) size.recordMove(decisionMs, 2);
  expect(size.nextRange({ first: 1, last: 99 }).last).toBeLessThan(16);
});

it('does not grow a full window after a move that leaves no time for a second one', () => {
  const size = new MoveWindow(({ last }) => last);
  size.recordResponse(2);
  for (const transferMs of [5, 0, 0, 0]) size.recordMove(2 + transferMs, 2);
  expect(size.concurrency).toBe(1);
});
