import { describe, expect, it } from 'vitest';
import { and, createMachine, not } from 'xstate';
import { chartOf } from './chart.js';
import { toOverviewSvg } from './drawing/toSvg.js';
import { toMermaid } from './formats/toMermaid.js';
import { returnedEventType, shortSourceOf } from './functionSource.js';

/** Compiles a function from text, so that the test runner's compiler cannot change its source. */
// oxlint-disable-next-line typescript/no-implied-eval
const compiled = (source: string) => new Function(`return ${source}`)() as () => boolean;

describe('the short source of a function', () => {
  it.each([
    ['({ context }) => context.level > 9', 'level > 9'],
    ['({ event }) => event.context.level', 'event.context.level'],
    ['x => x.a', 'x.a'],
    ['x => { return x === "return"; }', 'x === "return"'],
    ['(x = ")") => x', 'x'],
    ['x => /[//]/.test(x) && x / 2 /* a */ / 3', '/[//]/.test(x) && x / 2 / 3'],
    [`x => { const y = /'/; return y.test('a'); }`, "… y.test('a')"],
    [`x => \`\${x ? \`//\${x}\` : 1}\``, `\`\${x ? \`//\${x}\` : 1}\``],
    ['x=>{let{y}=x;return!y}', '… !y'],
    ['({ a = () => 1 }) => {\n  // why\n  return a /* b */ &&\n    c;\n}', 'a && c'],
    ['function ({ event }) { return event.url === "http://a  b"; }', 'event.url === "http://a  b"'],
    ['({ guard(x) { const y = x; return y; } }).guard', '… y'],
    ['x => { if (x) return a; return b; }', 'if (x) return a; return b'],
    ['x => (0, _cart.isEmpty)(x) || (0,__vite_ssr_import_1__.isOld)(x)', 'isEmpty(x) || isOld(x)'],
    [`x => ${'x + '.repeat(20)}1`, `${'x + '.repeat(7)}x …${'x + '.repeat(4)}1`],
    [
      'x => x.order.isPaid && x.customerAddress.country === x.warehouseLocation.country',
      'x.order.isPaid && x.customerAddress…warehouseLocation.country',
    ],
    ['(() => true).bind(null)', undefined],
  ])('of %j is %j', (source, expected) => {
    expect(shortSourceOf(compiled(source))).toBe(expected);
  });

  it.each([
    ['() => ({ type: "go", by: 1 })', 'go'],
    ['() => { return { type: "go" }; }', 'go'],
    ['(x) => ({ type: "go", ...x })', undefined],
    ['(x) => ({ type: "go" + x })', undefined],
    ['(x) => x ? { type: "go" } : { type: "stay" }', undefined],
  ])('%j returns the event %j', (source, expected) => {
    expect(returnedEventType(compiled(source))).toBe(expected);
  });
});

describe('the choices for one event', () => {
  const chartWith = (guards: readonly unknown[]) => {
    const always = guards.map((guard) => ({ guard, target: 'b' }));
    return chartOf(createMachine({ initial: 'a', states: { a: { always }, b: {} } } as never));
  };
  const labelsOf = (guards: readonly unknown[]) =>
    chartWith(guards).states[0]!.transitions.map(({ guard }) => guard);

  it('have different labels, also if their guards have the same source', () => {
    const [low, high] = [compiled('x => x > limit'), compiled('x => x > limit')];
    expect(labelsOf([low, high, and([not(low), 'isUp'])])).toEqual([
      'x > limit',
      'x > limit #2',
      'not (x > limit) and isUp',
    ]);
    const above = (least: number) => ({ type: 'isAbove', params: () => least });
    expect(labelsOf([above(1), above(2)])).toEqual(['isAbove(…)', 'isAbove(…) #2']);
  });

  it('end with `else` if the last has no guard', () => {
    for (const write of [toMermaid, toOverviewSvg]) {
      expect(write(chartWith(['isUp', undefined]))).toContain('[else]');
      expect(write(chartWith([undefined]))).not.toContain('[else]');
    }
  });
});
