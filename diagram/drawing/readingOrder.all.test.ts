import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { type Chart, chartOf, statesOf } from '../chart.js';
import { diffCharts } from '../chartDiff.js';
import { randomMachines } from '../testSupport/randomCharts.fixture.js';
import { chooseLayout } from './chooseLayout.js';
import { compactLayout } from './compactLayout.js';
import { contentOf } from './detail.js';
import type { Box, Drawing } from './drawing.js';
import { layeredLayout } from './layeredLayout.js';
import { rowLayout } from './rowLayout.js';
import { svgOf } from './svg.js';

type Layout = (chart: Chart, old?: Drawing) => Drawing | Promise<Drawing>;

const layouts = Object.entries<Layout>({
  tables: (chart, old) => layeredLayout(chart, true, { old }),
  rightwards: (chart, old) =>
    layeredLayout(chart, true, { content: contentOf(chart, 'events'), direction: 'right', old }),
  compact: (chart, old) => compactLayout(chart, { content: contentOf(chart, 'events'), old }),
  rows: (chart, old) => compactLayout(chart, { effort: 'rows', old }),
  overview: (chart) => rowLayout(chart),
  chosen: (chart) => chooseLayout(chart, {}),
});
const chartFrom = (config: object) => chartOf(createMachine({ id: 'm', ...config } as never));

/** Whether a child of `parent` is read before another: in an earlier layer, or earlier in one. */
function precedes(drawing: Drawing, parent: string, first: string, second: string): boolean {
  const [a, b] = [first, second].map((id): Box => {
    const { x, y, width, height } = drawing.states.find(({ state }) => state.id === id)!.box;
    const isTurned = drawing.arrangements!.get(parent) === 'right';
    return isTurned ? { x: y, y: x, width: height, height: width } : { x, y, width, height };
  }) as [Box, Box];
  return a.y + a.height <= b.y || (a.y < b.y + b.height && a.x < b.x);
}

/** A process that is declared backwards, with retries, failures, and a way back to its start. */
function processOf(length: number): Chart {
  const steps = Array.from({ length }, (_, i) => {
    const on = { fail: 'failed', next: i + 1 < length ? `s${i + 1}` : 'done' };
    return [`s${i}`, { on: { ...(i % 2 === 1 && { retry: `s${i - 1}` }), ...on } }];
  });
  const ends = { cancelled: { always: 's0' }, failed: {}, done: {} };
  const states = { ...ends, ...Object.fromEntries(steps.toReversed()) };
  return chartFrom({ initial: 's0', on: { cancel: '.cancelled' }, states });
}

const count = 3;
const nested = randomMachines(2 * count, {
  names: ['a', 'b', 'c', 'd'],
  eventOf: (serial) => `e${serial}`,
  guardOf: (pick) => pick([undefined, 'isOk']),
}).map((machine) => chartOf(machine));

/** Pairs of versions. The second loses a state, and gains one and some transitions. */
const edits = sample(
  fc.array(fc.noBias(fc.tuple(fc.nat(8), fc.nat(8))), { minLength: 16, maxLength: 16 }),
  {
    seed: 1,
    numRuns: count,
  },
).map((links) =>
  [8, 3].map((missing, version) => {
    const own = links.slice(2 * version, 13 + 3 * version).filter(([, to]) => to !== missing);
    const on = (i: number) =>
      Object.fromEntries(own.filter(([from]) => from === i).map(([, to]) => [`e${to}`, `s${to}`]));
    const numbers = [0, 1, 2, 3, 4, 5, 6, 7, 8].filter((i) => i !== missing);
    const states = Object.fromEntries(numbers.map((i) => [`s${i}`, { on: on(i) }]));
    return chartFrom({ initial: 's0', states });
  }),
);

describe.each(layouts)('the layout "%s"', (_name, layout) => {
  it('follows the flow of a long process', async () => {
    const drawing = await layout(processOf(22));
    const flow = [...Array.from({ length: 22 }, (_, i) => `m.s${i}`), 'm.done'];
    expect(flow.slice(1).filter((id, i) => !precedes(drawing, 'm', flow[i]!, id))).toEqual([]);
    expect(precedes(drawing, 'm', 'm.s0', 'm.cancelled')).toBe(true);
  });

  it('puts each initial state before its siblings', async () => {
    for (const chart of nested.slice(0, count)) {
      const drawing = await layout(chart);
      for (const { id, initial, states } of statesOf(chart)) {
        if (initial === undefined || !drawing.arrangements!.has(id)) continue;
        const earlier = states.filter((it) => precedes(drawing, id, it.id, initial.targets[0]!));
        expect(earlier.map((it) => it.id)).toEqual([]);
      }
    }
  });

  it('keeps the order of the old states in a diff', async () => {
    const rewrites = nested.slice(count).map((chart, i) => [nested[i]!, chart]);
    for (const [before, after] of [...edits, ...rewrites]) {
      const old = await layout(before!);
      const drawing = await layout(diffCharts(before!, after!).chart, old);
      for (const { id, states } of statesOf(before!)) {
        if (!old.arrangements!.has(id)) continue;
        const orderIn = (picture: Drawing) =>
          states.map((it) => it.id).sort((a, b) => (precedes(picture, id, a, b) ? -1 : 1));
        expect(drawing.arrangements!.get(id)).toBe(old.arrangements!.get(id));
        expect(orderIn(drawing)).toEqual(orderIn(old));
      }
    }
  });

  it('divides the transitions of one arrow, and keeps their guards whole', async () => {
    const guard = 'hasEnoughCreditForTheWholeOrderAndItsDelivery';
    const on = (target: string) => ({ pay: { guard, target }, skip: target });
    const states = { a: { on: on('b') }, b: { on: on('a') } };
    const drawing = await layout(chartFrom({ initial: 'a', states }));
    const sections = [`pay [${guard}]`, 'skip'];
    expect(sectionsOf(drawing)).toEqual([sections, sections]);
    expect(svgOf(drawing, '').match(/<path class="tag"/gu)).toHaveLength(2);
  });
});

it('each part of a shared arrow’s label names its own source', async () => {
  const x = { on: { go: { guard: 'isOk', target: '#m.b' }, skip: '#m.b' } };
  const a = { initial: 'x', states: { x, y: { on: { stop: '#m.b' } } } };
  const drawing = await compactLayout(chartFrom({ initial: 'a', states: { a, b: {} } }));
  expect(sectionsOf(drawing)).toEqual([['from x go [isOk]', 'from x skip', 'from y stop']]);
});

function sectionsOf({ edges }: Drawing): string[][] {
  return edges
    .filter(({ lines }) => lines.length > 0)
    .map(({ lines, dividers = [] }) =>
      [0, ...dividers].map((start, i) =>
        lines
          .slice(start, dividers[i])
          .flat()
          .map(({ text }) => text)
          .join(' '),
      ),
    );
}
