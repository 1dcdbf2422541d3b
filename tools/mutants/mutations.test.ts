import { expect, it } from 'vitest';
import { applyMutation, mutationsOf } from './mutations.js';

const text = 'function f(a: number) { if (a < 1) return g("§"); h(a === 2); }';

it('negates conditions, changes bounds and drops statements', () => {
  expect(mutationsOf(text).map((mutation) => applyMutation(text, mutation).slice(24, -2))).toEqual([
    'if (!(a < 1)) return g("§"); h(a === 2);',
    'if (a <= 1) return g("§"); h(a === 2);',
    'if (a < 1) ; h(a === 2);',
    'if (a < 1) return g("§"); ;',
    'if (a < 1) return g("§"); h(!(a === 2));',
  ]);
});

it('gives each mutation a key of its own, which survives changes of other code', () => {
  const keysOf = (code: string) => mutationsOf(code).map(({ key }) => key);
  const keys = keysOf(`function e(a) { h(a === 2); h(a === 2); }\n${text}`);
  expect(new Set(keys).size).toBe(9);
  expect(keys.slice(4)).toEqual(keysOf(text));
});
