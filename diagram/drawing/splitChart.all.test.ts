import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf, statesOf } from '../chart.js';
import { wristwatch } from '../testSupport/largeCharts.fixture.js';
import { fitsScreen, splitChart } from './splitChart.js';

const names = Array.from({ length: 50 }, (_, i) => `aStateWithARatherLongName${i}`);
const menu = {
  on: Object.fromEntries(names.map((target, i) => [`open${i}`, { target, guard: 'isOk' }])),
};
const leaves = Object.fromEntries(names.map((name) => [name, { on: { back: 'menu' } }]));
const flat = createMachine({ id: 'flat', initial: 'menu', states: { menu, ...leaves } });

it.each([wristwatch, flat].map((machine) => chartOf(machine)))(
  'the parts of $id each fit a screen, and together have every state and transition',
  async (chart) => {
    const parts = await splitChart(chart, {});
    expect(parts.length).toBeGreaterThan(1);
    expect(parts.filter(({ drawing }) => !fitsScreen(drawing)).map(({ path }) => path)).toEqual([]);
    // Rows have the sign `→` too, so the caption explains the border of a box instead.
    const hasDottedBox = parts.map(({ drawing }) => drawing.states.some((s) => s.state.isOutside));
    expect(hasDottedBox.includes(true)).toBe(chart.id === flat.id);
    expect(parts.map(({ drawing }) => drawing.caption!.includes('Dotted'))).toEqual(hasDottedBox);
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
