import { expect, it } from 'vitest';
import { chartOf, statesOf } from '../chart.js';
import { star, wristwatch } from '../testSupport/largeCharts.fixture.js';
import { fitsScreen, splitChart } from './splitChart.js';

it.each([wristwatch, star].map((machine) => chartOf(machine)))(
  'the parts of $id each fit a screen, and together have every state and transition',
  async (chart) => {
    const parts = await splitChart(chart, {});
    expect(parts.length).toBeGreaterThan(1);
    expect(parts.filter(({ drawing }) => !fitsScreen(drawing)).map(({ path }) => path)).toEqual([]);
    const drawn = parts.flatMap(({ drawing }) => drawing.states.map(({ state }) => state));
    const factsOf = (states: typeof drawn) =>
      states.flatMap(({ id, transitions }) => [
        ...(id === chart.id ? [] : [id]),
        ...transitions.map(({ line, guard }) => `${id} ${line} ${guard}`),
      ]);
    const shown = new Set(factsOf(drawn));
    expect(factsOf([...statesOf(chart)]).filter((fact) => !shown.has(fact))).toEqual([]);
  },
);
