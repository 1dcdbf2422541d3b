import { describe, expect, it } from 'vitest';
import { Bench } from './walBench.fixture.js';

const commitIndexIn = (bench: Bench) => (bench.reopen() as { commitIndex?: number }).commitIndex;

describe('the commit index', () => {
  it('is written with the next batch, and does not trigger one', () => {
    const bench = new Bench();
    bench.append(10, 10);
    bench.run();
    bench.operations.length = 0;
    bench.store.committed!(2);
    bench.run();
    expect(bench.operations).toEqual([]);
    bench.append(10);
    bench.run();
    expect(commitIndexIn(bench)).toBe(2);
  });

  it('is written when the store is closed', () => {
    const bench = new Bench();
    bench.append(10);
    bench.run();
    bench.store.committed!(1);
    bench.store.close(() => {});
    bench.run();
    expect(commitIndexIn(bench)).toBe(1);
  });

  it('never covers entries that a crash can lose', () => {
    const bench = new Bench();
    bench.append(10);
    bench.run();
    for (const length of [10, 3_000, 3_000]) bench.append(length);
    bench.store.committed!(4);
    for (let steps = 0; steps < 40; steps++) {
      bench.step();
      const { commitIndex = 0, entries } = bench.reopen() as ReturnType<Bench['reopen']> & {
        commitIndex?: number;
        entries: readonly unknown[];
      };
      expect(commitIndex).toBeLessThanOrEqual(entries.length);
    }
  });

  it('survives the deletion of the segments that recorded it', () => {
    const bench = new Bench();
    for (let index = 1; index <= 4; index++) {
      bench.append(1_500);
      bench.store.committed!(index);
      bench.run();
    }
    bench.snapshot(2);
    bench.store.compact(2);
    bench.run();
    expect(commitIndexIn(bench)).toBeGreaterThanOrEqual(3);
  });
});
