import { describe, expect, it } from 'vitest';
import { chartsWith } from '../../testSupport/stores.fixture.js';
import { activityKeyOf, handlersOf } from './codeIdentity.js';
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

it('an instance names its layout only if that is not the first one', () => {
  const first = StoredCharts.first(setOf('a'), true);
  const second = first.with(setOf('b')).with(setOf('b'));
  const fields = [first, second].map((charts) =>
    [undefined, 'a', 'b'].map((layout) => charts.fieldFor('m/k', layout)),
  );
  expect(fields).toEqual([
    [undefined, undefined, 'b'],
    ['b', undefined, 'b'],
  ]);
  expect(
    [undefined, 'b'].map((layout) => second.hasActiveLayout({ address: 'm/k', layout })),
  ).toEqual([false, true]);
  expect([second.packed.earlier, second.version, second.hash === first.hash]).toEqual([
    setOf('a').charts,
    1,
    false,
  ]);
});

it('a chart inherits the conversions of its own machine, up to its version', () => {
  const charts = chartsWith({ conversions: { old: 1, future: 2 } }).with(
    setOf('b', ['m', 'other']),
  );
  expect(charts.packed.active.charts.map(({ conversions }) => conversions)).toEqual([
    { old: 1 },
    undefined,
  ]);
  expect([charts.hasConversions, chartsWith().hasConversions]).toEqual([true, false]);
});

it('charts know the stored name of a renamed machine', () => {
  expect(chartsWith({ publicName: 'new' }).storedNames.get('new')).toBe('m');
});

describe('the key of an activity', () => {
  const chartWith = (skeleton: object) =>
    chartsWith({ skeleton: { config: {}, actors: {}, ...skeleton } }).machines.get('m')!;

  it('depends on its machine, and not on the depth of a recursion', () => {
    const inner = { config: {}, actors: { work: 'activity', root: 0, self: 1 } };
    const chart = chartWith({ actors: { work: 'activity', inner, sum: 'reducer' } });
    const keyAt = (path: string) => activityKeyOf(chart, 1, JSON.stringify(path.split(' ')));
    const [outer, nested] = [activityKeyOf(chart, 1, 'work'), keyAt('inner work')];
    expect(new Set([outer, nested, undefined]).size).toBe(3);
    expect(
      ['inner root work', 'inner self self work', 'inner root inner work', 'sum'].map(keyAt),
    ).toEqual([outer, nested, nested, undefined]);
  });

  /** Returns the keys of one state's inline invocations: `#id`, the text of a function, or `?`. */
  function inlineKeys(list: string): string[] {
    const invoke = list.split(' ').map((code, n) => ({
      code,
      id: code[0] === '#' ? code : `${n}.m.s`,
      src: `xstate.invoke.${n}.m.s`,
    }));
    const sites = invoke
      .filter(({ code }) => /^\w/u.test(code))
      .map(({ src, code }) => [src, { state: 'm.s', trigger: 'invoke', code }]);
    const chart = chartWith({
      config: { id: 'm', states: { s: { id: 'm.s', invoke } } },
      actors: Object.fromEntries(invoke.map(({ src }) => [src, 'activity'])),
      inline: Object.fromEntries(sites),
    });
    return invoke.map(({ src }) => activityKeyOf(chart, 1, src)!);
  }

  it.each([
    ['#a #b', '#c #b #a', [2, 1]],
    ['f g', '#a g f', [2, 1]],
    ['f f', 'g f f', [1, 2]],
    ['f f', 'f f f', [-1, -1]],
    ['? #a', '#a ?', [1, 0]],
    ['? #a', '? #b', [-1, -1]],
  ])('finds the inline logic "%s" in "%s" at %j', (before, after, positions) => {
    expect(inlineKeys(before).map((key) => inlineKeys(after).indexOf(key))).toEqual(positions);
  });
});

it('the handlers of an event are those of all matching descriptors', () => {
  const skeleton = { config: {}, actors: {}, events: ['a.b', 'a.*', 'old'] };
  const chart = chartsWith({ skeleton, handlers: { 'a.*': '1', 'a.b': '2' } }).machines.get('m');
  expect(['a.b', 'a', 'ab', 'old'].map((type) => handlersOf(chart, type))).toEqual([
    '12',
    '1',
    undefined,
    '',
  ]);
});
