import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { definitionOf, replicate } from '../replicate.js';

const causeOf = (config: object, options?: object) =>
  definitionOf(
    replicate({ m: createMachine(config) }, options),
  ).releases.newest.explicitMachines!.get('m');

const ending = { initial: 'a', states: { a: {}, b: { type: 'final' } } };
const endless = { initial: 'a', states: { a: {} } };
const withContext = (compute: (input: any) => unknown) => ({
  context: ({ input }: any) => ({ value: compute(input) }),
});

it.each([
  ['has no final state', endless, undefined],
  ['has a final state', ending, 'canEnd'],
  ['has only a nested final state', { initial: 'in', states: { in: ending } }, undefined],
  ['has a region without an end', { type: 'parallel', states: { ending, endless } }, undefined],
  ['ends in all regions', { type: 'parallel', states: { a: ending, b: ending } }, 'canEnd'],
  ['reads its key', withContext(({ key }) => key), undefined],
  ['reads a field', withContext(({ cents }) => cents), 'needsInput'],
  ['reads a field with a default', withContext(({ limit = 5 }) => limit), 'needsInput'],
  ['throws without a field', withContext(({ user }) => user.name), 'needsInput'],
  ['throws on the trial key', withContext(({ key }) => key.split('/')[1].length), 'mayNeedInput'],
  ['clones its input', withContext((input) => structuredClone(input)), 'mayNeedInput'],
  ['tests for a field', withContext((input) => 'cents' in input), 'needsInput'],
  ['copies its input', withContext((input) => ({ ...input })), 'needsInput'],
  ['stores its input', withContext((input) => input), 'needsInput'],
  [
    'reads in an action',
    { entry: assign(({ event }: any) => ({ n: event.input.n })) },
    'needsInput',
  ],
])('a machine that %s', (_, config, cause) => {
  expect(causeOf(config)).toBe(cause);
});

it('the options `create` and `input` override the chart', () => {
  const reading = withContext(({ cents }) => cents);
  expect([
    causeOf(ending, { create: { m: true } }),
    causeOf(reading, { create: { m: true } }),
    causeOf(reading, { input: { m: () => ({ cents: 1 }) } }),
    causeOf(endless, { create: { m: false } }),
  ]).toEqual([undefined, undefined, undefined, 'option']);
});
