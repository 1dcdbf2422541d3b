import * as fc from 'fast-check';
import { describe, expect, inject, it } from 'vitest';
import { type AnyStateMachine, createMachine } from 'xstate';
import { clientMachine } from '../../machines/client/client.js';
import { roleMachine, server } from '../../machines/server.js';
import { progressMachine } from '../../machines/state/progress.js';
import { installationMachine } from '../../machines/state/snapshotInstallation.js';
import { chartOf, statesOf } from '../chart.js';
import { everything, hostile } from '../testSupport/everything.fixture.js';
import { chain, regions, star, workflow, wristwatch } from '../testSupport/largeCharts.fixture.js';
import { withActive } from '../withActive.js';
import { withCoverage } from '../withCoverage.js';
import { compactLayout } from './compactLayout.js';
import { contentOf } from './detail.js';
import type { Box, Drawing, PlacedState, Point } from './drawing.js';
import { layeredLayout } from './layeredLayout.js';
import { rowLayout } from './rowLayout.js';
import { widthOf } from './textLayout.js';
import { layoutOf } from './toSvg.js';

const charts = [
  server,
  roleMachine('follower'),
  roleMachine('preCandidate'),
  roleMachine('candidate'),
  roleMachine('leader'),
  progressMachine,
  installationMachine,
  clientMachine,
  unusualMachine(),
  everything,
  hostile,
].map((machine: AnyStateMachine) => chartOf(machine));
charts.push(withActive(withCoverage(chartOf(server), {}), ['leader.serving']));

describe('a drawing', () => {
  it.each(charts)('of $id ($initial.targets) has no overlaps', async (chart) => {
    expect(layoutProblems(await layeredLayout(chart))).toEqual([]);
    expect(layoutProblems(rowLayout(chart))).toEqual([]);
  });

  it.each(charts)('of $id ($initial.targets) shows each state', async (chart) => {
    const { states } = await layeredLayout(chart);
    const shown = new Set(states.map(({ state }) => state.id));
    const missing = statesOf(chart).filter(({ id }) => !shown.has(id) && id !== chart.id);
    expect(missing).toEqual([]);
    const row = rowLayout(chart).states.filter(({ kind }) => kind === 'step');
    expect(new Set(row.map(({ state }) => state))).toEqual(new Set(chart.states));
  });

  it.each([unusualMachine(), everything].map((machine: AnyStateMachine) => chartOf(machine)))(
    'of $id has no overlaps without tables, in any layout',
    async (chart) => {
      const content = contentOf(chart, 'actions');
      for (const direction of ['down', 'right'] as const)
        expect(layoutProblems(await layeredLayout(chart, true, { content, direction }))).toEqual(
          [],
        );
      expect(layoutProblems(await compactLayout(chart, { content }))).toEqual([]);
    },
  );

  it('of a parallel state has its regions side by side in source order', async () => {
    const region = (length: number) => {
      const names = Array.from({ length }, (_, i) => `state${i}`);
      const on = (i: number) => (i + 1 < length ? { next: `state${i + 1}` } : {});
      return {
        initial: 'state0',
        states: Object.fromEntries(names.map((name, i) => [name, { on: on(i) }])),
      };
    };
    const fourRegions = { d: region(2), b: region(5), a: region(1), c: region(3) };
    const machine = createMachine({ id: 'm', type: 'parallel', states: fourRegions } as never);
    const { states } = await layeredLayout(chartOf(machine));
    const placed = states.filter(({ isRegion }) => isRegion);
    const inOrder = [...placed].sort((a, b) => a.box.x - b.box.x);
    expect(inOrder.map(({ state }) => state.name)).toEqual(['d', 'b', 'a', 'c']);
    expect(new Set(placed.map(({ box }) => box.y)).size).toBe(1);
  });

  it('of any row of states has no overlapping labels', async () => {
    const step = fc.record({ from: fc.nat(4), to: fc.nat(4), hasGuard: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
        const drawing = rowLayout(chartOf(machineOf(steps)));
        // Partly overlapping edges must cross somewhere, but labels must stay clear.
        expect(layoutProblems(drawing).filter((fault) => fault.includes('label'))).toEqual([]);
      }),
      { seed: 1, numRuns: 200 },
    );
  });
});

describe('the drawing of a large chart', () => {
  const machines = inject('triesAll')
    ? [wristwatch, workflow, chain, star, regions]
    : [chain, star];
  it.each(machines.map((machine) => chartOf(machine)))('is compact for $id', async (chart) => {
    const drawing = await layoutOf(chart);
    const { width, height, states } = drawing;
    expect(layoutProblems(drawing)).toEqual([]);
    expect(Math.max(width / height, height / width)).toBeLessThan(2);
    expect((width * height) / states.length).toBeLessThan(70_000);
    const shown = new Set(states.map(({ state }) => state.id));
    expect(statesOf(chart).filter(({ id }) => !shown.has(id) && id !== chart.id)).toEqual([]);
  });
});

/** Describes every overlap and overflow in a drawing. */
function layoutProblems({ states, edges, width, height }: Drawing): readonly string[] {
  const labels = edges
    .filter(({ lines }) => lines.length > 0)
    .map(({ label, from, to, lines }) => ({ box: label, lines, name: `label ${from} > ${to}` }));
  const sheet = { x: 0, y: 0, width, height };
  const problems: string[] = [];
  for (const { name, box, lines } of labels) {
    if (!isInside(box, sheet)) problems.push(`${name} leaves the sheet`);
    if (lines.some((line) => widthOf(line, 11.5) > box.width + 0.01))
      problems.push(`${name} is cut`);
    for (const other of labels) {
      if (other.box !== box && overlap(box, other.box))
        problems.push(`${name} is over ${other.name}`);
    }
    for (const { state, ...placed } of states) {
      const isAround = isInside(box, placed.box) && !overlap(box, cardArea(placed));
      if (!isAround && overlap(box, placed.box)) problems.push(`${name} is over ${state.id}`);
    }
    for (const edge of edges.filter(({ label }) => label !== box)) {
      if (segmentsOf(edge.route).some((segment) => overlap(segment, shrunk(box)))) {
        problems.push(`${edge.from} > ${edge.to} runs through ${name}`);
      }
    }
  }
  for (const { from, to, route, lines, label } of edges) {
    const isNear = segmentsOf(route).some((segment) => overlap(segment, shrunk(label, -12)));
    if (lines.length > 0 && !isNear) problems.push(`label ${from} > ${to} is far from its arrow`);
    for (const { state, box } of states) {
      const isEnd = statesOf(state).some(({ id }) => id === from || id === to);
      const crosses = segmentsOf(route).some((segment) => overlap(segment, shrunk(box)));
      if (crosses && !isEnd) problems.push(`${from} > ${to} runs through ${state.id}`);
    }
  }
  return [...problems, ...states.flatMap((state) => stateProblems(state, states, sheet))];
}

function stateProblems(
  { state, box, card }: PlacedState,
  states: readonly PlacedState[],
  sheet: Box,
): readonly string[] {
  const problems = isInside(box, sheet) ? [] : [`${state.id} leaves the sheet`];
  for (const { line, x, y, fontSize, anchor } of card.texts) {
    const width = widthOf(line, fontSize);
    const left = anchor === 'middle' ? x - width / 2 : x;
    const index = { x: left, y: y - fontSize, width, height: fontSize };
    if (!isInside(index, { ...box, x: 0, y: 0 }))
      problems.push(`${line[0]?.text} leaves ${state.id}`);
  }
  // A connector is drawn inside the state that it stands for.
  const contains = (outer: typeof state, inner: typeof state) =>
    statesOf(outer).some((one) => one === inner || `border of ${one.id}` === inner.id);
  for (const other of states) {
    if (contains(state, other.state)) continue;
    if (contains(other.state, state)) {
      if (overlap(box, cardArea(other))) problems.push(`${state.id} covers ${other.state.id}`);
    } else if (overlap(box, other.box)) problems.push(`${state.id} is over ${other.state.id}`);
  }
  return problems;
}

/** The upper part of a state's box, which holds its card. */
function cardArea({ box, card }: Pick<PlacedState, 'box' | 'card'>): Box {
  return { ...box, height: card.height };
}

function segmentsOf(route: readonly Point[]): readonly Box[] {
  return route.slice(1).map((end, i) => {
    const start = route[i]!;
    const [x, y] = [Math.min(start.x, end.x), Math.min(start.y, end.y)];
    return { x, y, width: Math.abs(end.x - start.x), height: Math.abs(end.y - start.y) };
  });
}

function shrunk({ x, y, width, height }: Box, by = 1): Box {
  return { x: x + by, y: y + by, width: width - 2 * by, height: height - 2 * by };
}

function overlap(a: Box, b: Box): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

function isInside(a: Box, b: Box): boolean {
  return (
    a.x >= b.x &&
    a.y >= b.y &&
    a.x + a.width <= b.x + b.width + 0.01 &&
    a.y + a.height <= b.y + b.height + 0.01
  );
}

/** Builds a machine of five states with the given transitions. */
function machineOf(steps: readonly { from: number; to: number; hasGuard: boolean }[]) {
  const states = Object.fromEntries(
    [0, 1, 2, 3, 4].map((index) => [`state${index}`, { on: eventsOf(index) }]),
  );
  return createMachine({ id: 'row', initial: 'state2', states } as never);

  function eventsOf(index: number) {
    const outgoing = steps.filter(({ from }) => from === index);
    return Object.fromEntries(
      outgoing.map(({ to, hasGuard }, i) => {
        const guard = hasGuard ? { guard: 'isAllowedToGoThere' } : {};
        return [`event${i}`, { target: `state${to}`, reenter: true, ...guard }];
      }),
    );
  }
}

/**
 * A machine with features that the project's own lack: regions, history, delays and very long
 * names.
 */
function unusualMachine() {
  const long = 'aVeryLongNameThatSomebodyGaveToThisWithoutThinkingOfThoseWhoDrawIt'.repeat(2);
  return createMachine({
    id: 'unusual',
    initial: 'first',
    on: { reset: { target: '.first', actions: ['one', 'two', 'three', 'four', long] } },
    states: {
      first: { after: { 100: 'both' }, on: { [long]: { guard: long, target: 'both' } } },
      both: {
        type: 'parallel',
        onDone: 'done',
        states: {
          left: {
            initial: 'a',
            states: {
              a: { on: { go: 'b' } },
              b: { on: { back: 'a', on: 'c' } },
              c: { type: 'final' },
            },
          },
          right: {
            initial: 'd',
            on: { again: { target: 'right', reenter: true }, into: '.e' },
            states: {
              d: { always: { guard: 'isReady', target: 'e' } },
              e: {},
              was: { type: 'history' },
            },
          },
        },
      },
      done: { type: 'final' },
    },
  });
}
