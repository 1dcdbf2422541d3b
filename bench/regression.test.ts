import { expect, it } from 'vitest';
import { type Costs, collectRounds, compareCosts, inBothOrders } from './regression.js';

const unchanged: Costs = ['reads', [50, 50, 50], [50, 50, 50]];

function compare(own: readonly number[], baseline: readonly number[]) {
  const lines: string[] = [];
  const isMet = compareCosts((line) => lines.push(line), [unchanged, ['writes', own, baseline]]);
  return { isMet, missed: lines.filter((line) => line.includes('MISSED')) };
}

it('fails and names a load whose processor time has risen by over a tenth', () => {
  expect(compare([111, 222, 333], [100, 200, 300])).toEqual({
    isMet: false,
    missed: [expect.stringContaining('writes')],
  });
});

it('accepts a smaller rise, and one disturbed round', () => {
  expect(compare([109, 218, 900], [100, 200, 300])).toEqual({ isMet: true, missed: [] });
});

it('throws if a load was not measured', () => {
  expect(() => compare([0, 0, 0], [0, 0, 0])).toThrow('writes: no processor time was measured');
});

it('cancels the extra cost of the cluster that was started first', async () => {
  const microsOf = (checkout: string) => (checkout === 'baseline' ? 100 : 120);
  const costs = await inBothOrders('baseline', async (first, second) => [
    ['writes', [1.5 * microsOf(first)], [microsOf(second)]],
  ]);
  expect(costs).toEqual([['writes', [150], [125]]]);
});

it.each([
  ['accepts a load whose first pair of runs was disturbed', 105, true],
  ['fails a load that stays over the limit', 112, false],
])('%s', async (_, laterMicros, isMet) => {
  const measure = async (first: string, second: string, names?: readonly string[]) => {
    const microsOf = (checkout: string) =>
      checkout === 'baseline' ? 100 : names ? laterMicros : 150;
    const rows: Costs[] = [unchanged, ['writes', [microsOf(first)], [microsOf(second)]]];
    return rows.filter(([load]) => names?.includes(load) ?? true);
  };
  const costs = await collectRounds(() => {}, 'baseline', measure);
  expect(costs).toEqual([
    unchanged,
    ['writes', [150, laterMicros, laterMicros, laterMicros], [100, 100, 100, 100]],
  ]);
  expect(compareCosts(() => {}, costs)).toBe(isMet);
});
