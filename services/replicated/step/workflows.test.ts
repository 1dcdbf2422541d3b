import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { definitionOf, replicate } from '../replicate.js';

const causeOf = (config: object, options?: object) =>
  definitionOf(
    replicate({ m: createMachine(config) }, options),
  ).codeVersions.newest.explicitMachines!.get('m');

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
  ['throws on the trial key', withContext(({ key }) => key.split('/')[1].length), undefined],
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

it.each<[string, (input: any) => unknown, string, object?]>([
  ['parses its key', ({ key }) => new Date(key).toISOString(), 'created'],
  ['reads a field after its key', (it) => new Date(it.key).toISOString() + it.limit, 'missing'],
  ['reads a field for some keys', (it) => (it.key.startsWith('20') ? it.limit : 1), 'missing'],
  ['throws without a field for some keys', (it) => it.key.startsWith('20') && it.a.b, 'missing'],
  ['clones its input', (it) => structuredClone(it), 'missing'],
  ['has create: true', (it) => it.limit ?? 1, 'created', { create: { m: true } }],
])('the first event of a machine that %s', async (_, compute, outcome, options) => {
  const m = createMachine({ ...withContext(compute), on: { hit: {} } });
  const machines = replicate({ m }, options);
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  const call = machines.actor(cluster, 'm', '2027-01-05').execute({ type: 'hit' });
  const ended = call.then(() => 'created').catch(({ reason }) => reason);
  expect(await cluster.settled(ended)).toBe(outcome);
  await cluster.stop();
});
