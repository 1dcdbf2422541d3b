import { describe, expect, it, vi } from 'vitest';
import type { Disk } from '../disk.js';
import { Bench } from './walBench.fixture.js';

/** About 1,700 bytes of the second segment are used, and the disk takes its time over the third. */
function creatingSpare() {
  const bench = new Bench();
  const create = vi.spyOn(bench.disk as Disk, 'create').mockImplementation(() => {});
  for (const length of [3_300, 1_000]) {
    bench.append(length);
    bench.run();
  }
  return { bench, hasTime: create.mock.lastCall![3]! };
}

describe('a spare segment that is being created', () => {
  it('has time for as long as it is well ahead of the log', () => {
    const { bench, hasTime } = creatingSpare();
    expect([hasTime(2_000), hasTime(3_000)]).toEqual([false, true]);
    bench.append(500);
    bench.run();
    expect([hasTime(3_000), hasTime(4_000)]).toEqual([false, true]);
  });

  it.each<[string, (bench: Bench) => void]>([
    ['a batch has no other place', (bench) => bench.append(3_000)],
    ['somebody asks for room', ({ store }) => store.findRoom()],
    ['the store is closed', ({ store }) => store.close(() => {})],
  ])('has none once %s', (_, happen) => {
    const { bench, hasTime } = creatingSpare();
    happen(bench);
    bench.run();
    expect(hasTime(4_000)).toBe(false);
  });
});
