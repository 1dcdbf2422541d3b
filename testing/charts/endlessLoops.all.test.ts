import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type AnyStateMachine, assign, createMachine, raise } from 'xstate';
import { createCluster } from '../../actors/cluster.js';
import { assertProtocol } from '../../properties/protocols/assertProtocol.js';
import { replicate } from '../../services/replicated/replicate.js';
import { patient } from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { checkChart } from './checkChart.js';
import { createTestModel } from './createTestModel.js';
import { propertyTest } from './propertyTest.js';
import { testEvents } from './replay.js';
import { testPaths } from './testPaths.js';

const looping = (initial: string, off: object = { on: { start: 'low' } }) =>
  createMachine({
    context: { level: 5 },
    initial,
    states: {
      off,
      low: { always: { guard: ({ context }) => context.level >= 5, target: 'high' } },
      high: { always: { guard: ({ context }) => context.level <= 5, target: 'low' } },
    },
  });
const message = 'the loop low → high → low never ends';
const invariants = { Any: () => true };
const events = [{ type: 'start' }];
const sut = () => ({ send() {}, check() {} });

describe.each(['low', 'off'])('a loop of a machine that starts in %s', (initial) => {
  it.each<[string, (machine: AnyStateMachine) => unknown]>([
    ['checkChart', (machine) => checkChart(machine, { invariants })],
    ['checkChart with children', (machine) => checkChart(machine, { invariants, children: true })],
    ['testPaths', (machine) => testPaths(machine, { sut })],
    ['testEvents', (machine) => testEvents(machine, { sut, events })],
    [
      'propertyTest',
      (machine) => propertyTest(machine, { sut, event: fc.constantFrom(...events) }),
    ],
    ['createTestModel', (machine) => createTestModel(machine).getShortestPaths()],
    ['a filter', (machine) => createTestModel(machine, { filter: () => true }).getSimplePaths()],
  ])('is named by %s', async (_, run) => {
    await expect(async () => run(looping(initial))).rejects.toThrow(message);
  });

  it('is named by a replicated actor', async () => {
    await expect(async () => {
      const machines = replicate({ tank: looping(initial) });
      const cluster = await createCluster({ servers: 1, stateMachine: machines });
      onTestFinished(() => cluster.stop());
      await machines.actor(cluster, 'tank', 'a').execute({ type: 'start' }, patient);
    }).rejects.toThrow(message);
  });

  const timed = looping(initial, { after: { 10: 'low' } });

  it('is named by assertProtocol', () => {
    const nodes = { a: { machine: timed }, b: { machine: createMachine({}) } };
    expect(() => assertProtocol({ nodes, eventually: invariants, runs: 1 })).toThrow(message);
  });

  it('is named although a parent handles the error', () => {
    const parent = createMachine({ invoke: { src: timed, onError: {} } });
    expect(() => checkChart(parent, { invariants, children: true })).toThrow(message);
  });
});

it('names a loop of raised events', () => {
  const machine = createMachine({ id: 'echo', on: { go: { actions: raise({ type: 'go' }) } } });
  expect(() => checkChart(machine, { invariants })).toThrow(
    'after go: the loop echo → echo never ends, or needs `options.maxIterations` above 50000',
  );
});

it.each([
  [20_000, {}],
  [51_000, { maxIterations: 52_000 }],
])('lets a machine count to %i with %o', (max, options) => {
  const machine = createMachine({
    options,
    context: { count: 0 },
    always: {
      guard: ({ context }) => context.count < max,
      actions: assign({ count: ({ context }) => context.count + 1 }),
    },
  });
  expect(checkChart(machine, { invariants }).ok).toBe(true);
});
