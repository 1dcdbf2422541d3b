import { describe, expect, it, vi } from 'vitest';
import type { Disk } from '../disk.js';
import { Bench } from './walBench.fixture.js';

/** About 1,700 bytes of the second segment are used, and creating the third never completes. */
function creatingSpare() {
  const bench = new Bench();
  const create = vi.spyOn(bench.disk as Disk, 'create').mockImplementation(() => {});
  for (const length of [3_300, 1_000]) {
    bench.append(length);
    bench.run();
  }
  return { bench, hasTime: create.mock.lastCall![3]! };
}

describe('preallocation of the spare segment', () => {
  it('is throttled while it is well ahead of the log', () => {
    const { bench, hasTime } = creatingSpare();
    expect([hasTime(2_000), hasTime(3_000)]).toEqual([false, true]);
    bench.append(500);
    bench.run();
    expect([hasTime(3_000), hasTime(4_000)]).toEqual([false, true]);
  });

  it.each<[string, (bench: Bench) => void]>([
    ['a batch is waiting for the spare', (bench) => bench.append(3_000)],
    ['findRoom is called', ({ store }) => store.findRoom()],
    ['the store is closed', ({ store }) => store.close(() => {})],
  ])('is no longer throttled once %s', (_, happen) => {
    const { bench, hasTime } = creatingSpare();
    happen(bench);
    bench.run();
    expect(hasTime(4_000)).toBe(false);
  });
});
