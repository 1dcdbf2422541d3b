import { expect, it } from 'vitest';
import { MoveSize } from './moveSize.js';

/**
 * Returns the steady-state number of parallel moves and their size in KiB. `drag` is the fraction
 * of the transfer time by which moves delay the source group's commits.
 */
function settled(bytesPerMs: number, commitMs: number, drag = 0): [number, number] {
  let asked = 0;
  const size = new MoveSize(({ last }, bytesMax) => {
    asked = bytesMax;
    return last;
  });
  size.answered(commitMs);
  for (let move = 0; move < 100; move++) {
    size.firstOf({ first: 0, last: 9 });
    const bytesMs = (size.atOnce * asked) / bytesPerMs;
    size.took(commitMs + bytesMs, commitMs + (move === 0 ? 0 : drag * bytesMs));
  }
  return [size.atOnce, Math.round(asked / 1024)];
}

it('fills one entry, however long that takes', () => {
  expect(settled(1, 2)).toEqual([1, 224]);
});

it('moves as many shards as arrive in 12 ms if their sizes are unknown', () => {
  const size = new MoveSize(undefined);
  const count = () => size.firstOf({ first: 1, last: 9_999 }).last;
  size.answered(2);
  for (let move = 0; move < 100; move++) size.took(2 + count() / 10, 2);
  expect(count()).toBe(80);
});

it('runs more moves in parallel when time allows, each of one chunk', () => {
  expect(settled(50 * 1024, 2)).toEqual([1, 224]);
  expect(settled(100 * 1024, 2)).toEqual([3, 224]);
  expect(settled(1e9, 2)).toEqual([8, 224]);
});

it('does not shrink the window when commits alone exceed the target', () => {
  expect(settled(20 * 1024, 40)).toEqual([3, 224]);
});

it('shrinks the window when the moves themselves slow down commits', () => {
  expect(settled(100 * 1024, 2, 1)).toEqual([1, 224]);
});

it('moves at least one shard, and none outside the range', () => {
  const byBytes = new MoveSize(({ first }) => first - 1);
  expect(byBytes.firstOf({ first: 3, last: 9 })).toEqual({ first: 3, last: 3 });
  const byCount = new MoveSize(undefined);
  expect(byCount.firstOf({ first: 3, last: 9 })).toEqual({ first: 3, last: 9 });
  expect(byCount.firstOf({ first: 3, last: 90 })).toEqual({ first: 3, last: 18 });
});
