import { expect, it } from 'vitest';
import { type ChartSet, StoredCharts } from './storedCharts.js';

function setOf(layout: string, names = ['m']): ChartSet {
  const skeleton = { config: {}, actors: {} };
  return {
    id: layout,
    version: 1,
    charts: names.map((name) => ({ name, publicName: name, layout, skeleton })),
  };
}

it('the 16 latest earlier charts of a machine are kept', () => {
  let charts = StoredCharts.first(setOf('0'), true);
  for (let n = 1; n <= 17; n++) charts = charts.with(setOf(`${n}`));
  const found = ['0', '1', '17'].map(
    (layout) => charts.chartOf({ address: 'm/k', layout })?.layout,
  );
  expect(found).toEqual([undefined, '1', '17']);
});

it('an instance without a layout has the first chart of its machine, if that was in use', () => {
  const names = ['m', 'added'];
  const charts = StoredCharts.first(setOf('a'), false)
    .with(setOf('b', names))
    .with(setOf('c', names));
  const found = ['m/k', 'added/k', 'unknown/k'].map(
    (address) => charts.chartOf({ address, layout: undefined })?.layout,
  );
  expect(found).toEqual([undefined, 'b', undefined]);
});
