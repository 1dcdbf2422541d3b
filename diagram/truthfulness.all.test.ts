/** Property tests: no picture hides a condition, and no diff hides a change. */
import { fileURLToPath } from 'node:url';
import { runInThisContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { bundle } from '../tools/bundling/bundle.js';
import { type Chart, type ChartTransition, chartOf, statesOf } from './chart.js';
import { diffCharts } from './chartDiff.js';
import { chooseLayout } from './drawing/chooseLayout.js';
import type { Drawing } from './drawing/drawing.js';
import { rowLayout } from './drawing/rowLayout.js';
import type { TextLine } from './drawing/textLayout.js';
import { toDot } from './formats/toDot.js';
import { toMermaid } from './formats/toMermaid.js';
import { toPlantUml } from './formats/toPlantUml.js';
import { withDepth } from './subtree.js';
import { guardedCharts } from './testSupport/guardedCharts.fixture.js';

const fixture = fileURLToPath(new URL('testSupport/guardedCharts.fixture.ts', import.meta.url));
const code = (await bundle(fixture, 'node')).replace(/export\{([\w$]+) as \w+\}/u, 'return $1');
const minified = runInThisContext(`(() => {${code}\n})()`) as typeof guardedCharts;

const transitionsOf = (chart: Chart) => statesOf(chart).flatMap((state) => state.transitions);
const isConditional = ({ guard, isFallback }: ChartTransition) => Boolean(guard ?? isFallback);
const joined = (lines: readonly TextLine[]) =>
  lines
    .flat()
    .map(({ text }) => text)
    .join(' ');
const textsOf = ({ edges, states }: Drawing) =>
  [
    ...edges.map(({ lines }) => lines),
    ...states.map(({ card }) => card.texts.map(({ line }) => line)),
  ].map(joined);

/** Matches a guarded event, which is named `if` and a number, that no bracket follows. */
const bareEvent = /\bif\d+\b(?!(?:, if\d+)* (?:\[|#91;|<U\+005B>|&#91;|~\[))/u;

describe.each([
  ['as written', guardedCharts],
  ['minified together with XState', minified],
])('random charts, %s', (_, { machines, guards, actions, createMachine }) => {
  const charts = machines.map((machine) => chartOf(machine));

  const small = machines.filter((_machine, i) =>
    [5, 6, 7, 8].includes(statesOf(charts[i]!).length),
  );
  const drawn = small.slice(0, 6).map((machine) => chartOf(machine));

  it('keep the operators of their guards', () => {
    const chart = chartOf(
      createMachine({ on: { go: guards.map((guard) => ({ guard })) } } as never),
    );
    expect(chart.transitions.slice(0, 5).map(({ guard }) => guard)).toEqual([
      'a',
      'not a',
      'a or b',
      'a and b',
      'not (a or (b and not c))',
    ]);
  });

  it('show a condition or a mark in every text format, at every depth', () => {
    for (const chart of charts.flatMap((whole) => [
      whole,
      withDepth(whole, 1),
      withDepth(whole, 2),
    ]))
      for (const write of [toMermaid, toDot, toPlantUml])
        expect(write(chart)).not.toMatch(bareEvent);
  });

  it.each(['events', 'actions', 'full'] as const)(
    'show a condition or a mark at the detail %s',
    async (detail) => {
      const texts: string[] = [];
      for (const chart of drawn) {
        const drawings = [
          await chooseLayout(chart, { detail, direction: 'down' }),
          rowLayout(chart),
        ];
        texts.push(drawings.flatMap(textsOf).join('\n'));
      }
      expect(texts.join()).toMatch(/if\d+ \[/u);
      expect(texts.filter((text) => bareEvent.test(text))).toEqual([]);
    },
  );

  it('have a mark for each conditional arrow at the detail states', async () => {
    for (const chart of drawn) {
      const arrows = statesOf(chart).flatMap(({ id, transitions }) =>
        transitions
          .filter((item) => isConditional(item) && !item.isInternal)
          .map(({ targets }) => id + targets.join()),
      );
      const text = textsOf(await chooseLayout(chart, { detail: 'states' })).join();
      expect(text.split('[…]').length - 1).toBe(new Set(arrows).size);
    }
  });

  it('show that a transition of a hidden state depends on that state', () => {
    for (const chart of charts) {
      const own = [chart, ...chart.states].flatMap((state) =>
        state.transitions.map(({ line }) => line),
      );
      const inherited = transitionsOf(withDepth(chart, 1)).filter(
        ({ line }) => !own.includes(line),
      );
      expect(inherited.filter(({ guard }) => !guard?.startsWith('in '))).toEqual([]);
    }
  });

  type Config = Record<string, any>;

  /** Yields pairs of versions of a state that differ in one place. */
  function* mutationsOf(state: Config): Generator<readonly [Config, Config]> {
    if (state['type'] === 'history') {
      yield [
        { ...state, history: 'deep' },
        { ...state, history: 'shallow' },
      ];
      return;
    }
    const changes = [{ tags: 't' }, { invoke: { src: 'job' } }, { after: { 5: {} } }, { meta: 1 }];
    for (const change of changes) yield [state, { ...state, ...change }];
    for (const key of ['entry', 'exit']) yield* variantsOf(state, key, actions);
    if (state['type'] === 'atomic') yield [state, { ...state, type: 'final' }];
    for (const [event, [first, ...rest]] of Object.entries<Config[]>(state['on'] ?? {})) {
      const withList = (list: unknown[]) => ({ ...state, on: { ...state['on'], [event]: list } });
      const other = { ...first, guard: 'other' };
      yield [state, withList(rest)];
      yield [withList([first, other]), withList([other, first])];
      for (const [key, values] of Object.entries({ guard: guards, actions, target: ['#m'] }))
        for (const [a, b] of variantsOf(first!, key, values))
          yield [withList([a, ...rest]), withList([b, ...rest])];
    }
    for (const [name, child] of Object.entries<Config>(state['states'] ?? {})) {
      const withChild = (value: Config, key = name) => ({
        ...state,
        states: { ...state['states'], [key]: value },
      });
      yield [state, withChild({}, 'added')];
      if (state['initial'] && state['initial'] !== name) yield [state, { ...state, initial: name }];
      for (const [a, b] of mutationsOf(child)) yield [withChild(a), withChild(b)];
    }
  }

  function variantsOf(config: Config, key: string, values: readonly unknown[]) {
    return values.map(
      (value, i) =>
        [
          { ...config, [key]: values[i - 1] },
          { ...config, [key]: value },
        ] as const,
    );
  }

  it('differ after every single mutation, and only then', () => {
    const differencesOf = (a: Config, b: Config) =>
      diffCharts(chartOf(createMachine(a)), chartOf(createMachine(b))).differences;
    let count = 0;
    for (const { config } of small.slice(0, 5)) {
      expect(differencesOf(config, config)).toEqual([]);
      for (const [a, b] of mutationsOf(config))
        expect(differencesOf(a, b), `mutation ${count++}`).not.toEqual([]);
    }
    expect(count).toBeGreaterThan(500);
  });
});
