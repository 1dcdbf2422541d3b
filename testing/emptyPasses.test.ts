/** Mistakes in a test must cause a warning, and a failure with `strict`. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { search } from '../properties/search/assertLaws.js';
import type { WarningOptions } from '../properties/search/warnings.js';
import { searchActors } from '../properties/services/actors/assertActorLaws.js';
import { searchShards } from '../properties/services/shards/assertShardLaws.js';
import { replicate } from '../services/replicated/replicate.js';
import { slow } from '../testSupport/sampling.js';
import { createTestModel } from './charts/createTestModel.js';
import { paths } from './charts/paths.js';
import { propertyTest } from './charts/propertyTest.js';
import { testEvents } from './charts/replay.js';
import { InvariantFailed, testPaths } from './charts/testPaths.js';
import { createTestCluster } from './cluster/createTestCluster.js';

const lampWith = (meta?: object) =>
  createMachine({
    initial: 'off',
    states: { off: { on: { press: 'on' } }, on: { meta, on: { press: 'off' } } },
  });
const lamp = lampWith();
const press = { type: 'press' };
const pass = () => {};
const sut = () => ({ send: pass, check: pass });
const handlers = { events: { press: pass }, states: { on: pass, off: pass } };

async function expectWarning(run: (options: WarningOptions) => unknown, text: string) {
  const warnings: string[] = [];
  await run({ onWarning: (message) => void warnings.push(message) });
  expect(warnings.filter((message) => message.includes(text))).toHaveLength(1);
  await expect(async () => run({ strict: true })).rejects.toThrow(text);
}

type Runner = (
  machine: typeof lamp,
  system: any,
  options: object,
  events: { type: string }[],
) => Promise<unknown>;

const runners: Record<string, Runner> = {
  testPaths: (machine, system, options, events) =>
    testPaths(machine, { ...options, events, sut: () => system }),
  testEvents: (machine, system, options, events) =>
    testEvents(machine, { ...options, events, sut: () => system }),
  propertyTest: (machine, system, options, events) =>
    propertyTest(machine, {
      ...options,
      runs: 5,
      event: fc.constantFrom(...events),
      sut: () => system,
    }),
  async paths(machine, system, options, events) {
    for (const path of paths(machine, { ...options, events })) await path.test(system);
  },
  async createTestModel(machine, system, options, events) {
    for (const path of createTestModel(machine, { ...options, events }).getShortestPaths())
      await path.test(system);
  },
};

describe.each(Object.entries(runners))('%s', (_, run) => {
  it('passes a correct strict test, and runs meta.test with the test context', async () => {
    const calls = new Set<string>();
    const machine = lampWith({
      test: (page: string, { value }: any) => calls.add(`${page} ${value}`),
    });
    await run(machine, { ...handlers, testContext: 'page' }, { strict: true }, [press]);
    expect([...calls]).toEqual(['page on']);
  });

  it.each([
    ['the check of on returned false', { states: { off: pass, on: async () => false } }],
    ['checks the state "on"', { states: { off: pass } }],
    ['names On, which is not a state; did you mean on?', { states: { '*': pass, On: pass } }],
    ['performs the event press', { events: {} }],
    ['names pres, which is not an event', { events: { press: pass, pres: pass } }],
  ])('warns: %s', (text, change) =>
    expectWarning((options) => run(lamp, { ...handlers, ...change }, options, [press]), text),
  );

  it('refuses a misspelt option, and warns of a wrong event or meta.test', slow, async () => {
    await expect(async () => run(lamp, handlers, { inputs: 1 }, [press])).rejects.toThrow(
      'did you mean input?',
    );
    await expectWarning(
      (options) => run(lamp, handlers, options, [press, { type: 'Press' }]),
      'did you mean press?',
    );
    await expectWarning(
      (options) => run(lampWith({ test: pass }), handlers, options, [press]),
      'meta.test is ignored',
    );
  });
});

describe('a test of paths', () => {
  it.each([
    ['`check` returned false', { sut: () => ({ send: pass, check: () => false }) }],
    ['`invariant` returned 0', { invariant: () => 0 }],
    [
      '`invariant` returned undefined',
      { invariant: ({ value }: any) => value === 'on' || undefined },
    ],
    ['[object Object]', { abstract: ({ value, context }: any) => `${value} ${context}` }],
    ["cover: 'all' is unknown", { cover: 'all' }],
  ])('warns: %s', (text, change) =>
    expectWarning((options) => testPaths(lamp, { sut, ...options, ...(change as object) }), text),
  );

  it('warns of transitions that it does not take', slow, async () => {
    await expectWarning(
      (options) => paths(lamp, { ...options, events: () => [] }),
      'off: press line 1 was never taken',
    );
    const random = { sut, event: fc.constant(press), eventsMax: 1 };
    await expectWarning(
      (options) => propertyTest(lamp, { ...options, ...random }),
      'on: press line 1',
    );
  });

  it('awaits the invariant, also in states that no selected path visits', async () => {
    const counter = createMachine({
      context: { count: 0 },
      on: {
        set: { actions: assign(({ event }) => ({ count: event['to'] })) },
      },
    });
    const invariant: any = async ({ context }: any) => context.count < 2;
    const events = [0, 1, 2].map((to) => ({ type: 'set', to }));
    await expect(
      testPaths(counter, { sut, events, invariant, cover: 'transitions' }),
    ).rejects.toThrow(InvariantFailed);
  });
});

describe('a strict test of a cluster', () => {
  it.each<(options: never) => unknown>([search, searchShards, searchActors, createTestCluster])(
    'rejects a misspelt option (%#)',
    (run) => {
      expect(() => run({ strict: true, sead: 1 } as never)).toThrow('did you mean seed?');
    },
  );

  it('rejects options that check nothing', () => {
    expect(() => search({ strict: true, laws: [] })).toThrow('no invariant is checked');
    expect(() => search({ strict: true, laws: [], model: {} as never })).toThrow(
      '`model` is not checked',
    );
    expect(() => search({ runs: 0 })).toThrow(RangeError);
    const command = fc.constant({ machine: 'lamp' as const, key: 'a', event: { type: 'Press' } });
    const options = { strict: true, machines: replicate({ lamp }), command };
    expect(() => searchActors(options)).toThrow('lamp has no transition for the event Press');
    expect(() => searchActors({ ...options, invariants: pass as never })).toThrow(
      '`invariants` is ignored',
    );
  });
});
