import { expect, it } from 'vitest';
import { MoveSize } from './moveSize.js';

/**
 * How many moves of how many KiB come to be under way, when their bytes take their time besides two
 * commits. `drag`: the share of that time by which they delay the commit of the giver.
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

it('takes along as many shards as arrive in 12 ms, where only they can be counted', () => {
  const size = new MoveSize(undefined);
  const count = () => size.firstOf({ first: 1, last: 9_999 }).last;
  size.answered(2);
  for (let move = 0; move < 100; move++) size.took(2 + count() / 10, 2);
  expect(count()).toBe(80);
});

it('begins more moves where there is time for them, and none of two pieces', () => {
  expect(settled(50 * 1024, 2)).toEqual([1, 224]);
  expect(settled(100 * 1024, 2)).toEqual([3, 224]);
  expect(settled(1e9, 2)).toEqual([8, 224]);
});

it('takes no less where commits alone take longer', () => {
  expect(settled(20 * 1024, 40)).toEqual([3, 224]);
});

it('takes less where it is the moves that make commits slow', () => {
  expect(settled(100 * 1024, 2, 1)).toEqual([1, 224]);
});

it('takes one shard at least, and none that is not due', () => {
  const byBytes = new MoveSize(({ first }) => first - 1);
  expect(byBytes.firstOf({ first: 3, last: 9 })).toEqual({ first: 3, last: 3 });
  const byCount = new MoveSize(undefined);
  expect(byCount.firstOf({ first: 3, last: 9 })).toEqual({ first: 3, last: 9 });
  expect(byCount.firstOf({ first: 3, last: 90 })).toEqual({ first: 3, last: 18 });
});
