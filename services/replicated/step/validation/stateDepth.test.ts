import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { checkedConfig } from '../../../../diagram/loading/checkedConfig.js';
import { replicate } from '../../replicate.js';

const nested = (depth: number): object =>
  depth ? { initial: 'a', states: { a: nested(depth - 1) } } : {};

it.each<[string, (config: object) => unknown]>([
  ['replicate', (config) => replicate({ m: createMachine(config) })],
  ['the loader', checkedConfig],
])('%s accepts 100 levels of states, and no more', (_, use) => {
  use(nested(100));
  expect(() => use(nested(101))).toThrow('nested over 100 deep');
});

it('the loader refuses a state that contains itself', () => {
  const config = { initial: 'a', states: {} };
  config.states = { a: config, b: config };
  expect(() => checkedConfig(config)).toThrow('contain themselves');
});
