/** Mistakes in a test must fail it, or leave it undecided. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { search } from '../properties/search/assertLaws.js';
import { type DoubtOptions, Undecided } from '../properties/search/doubts.js';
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

/** Expects a doubt with `text`, and a pass once the doubts are waived by their names. */
async function expectDoubt(run: (options: DoubtOptions) => unknown, text: string) {
  const error: unknown = await (async () => run({}))().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(Undecided);
  const { doubts, message } = error as Undecided;
  expect(message).toContain(text);
  await run({ waive: doubts.map(({ name }) => name) });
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
  it('passes a correct test, and runs meta.test with the test context', async () => {
    const calls = new Set<string>();
    const machine = lampWith({
      test: (page: string, { value }: any) => calls.add(`${page} ${value}`),
    });
    await run(machine, { ...handlers, testContext: 'page' }, { strict: true }, [press]);
    expect([...calls]).toEqual(['page on']);
  });

  it.each([
    ['checks the state "on"', { states: { off: pass } }],
    ['names On, which is not a state; did you mean on?', { states: { '*': pass, On: pass } }],
    ['performs the event press', { events: {} }],
    ['names pres, which is not an event', { events: { press: pass, pres: pass } }],
  ])('is undecided: %s', (text, change) =>
    expectDoubt((options) => run(lamp, { ...handlers, ...change }, options, [press]), text),
  );

  it.each([
    ['the check of on returned false', async () => false],
    ['there is no state of; did you mean off?', (snapshot: any) => snapshot.matches('of')],
  ])('fails: %s', async (text, on) => {
    const system = { ...handlers, states: { off: pass, on } };
    await expect(run(lamp, system, {}, [press])).rejects.toThrow(text);
  });

  it.each([
    ['is always strict', { strict: false }],
    ['no option "onWarning"', { onWarning: pass }],
    ['no doubt limt; did you mean limit?', { waive: ['limt'] }],
    ['waive must be a list', { waive: 'limit' }],
  ])('refuses: %s', async (text, options) => {
    await expect(async () => run(lamp, handlers, options, [press])).rejects.toThrow(text);
  });

  it('refuses a misspelt option, and doubts a wrong event or meta.test', slow, async () => {
    await expect(async () => run(lamp, handlers, { inputs: 1 }, [press])).rejects.toThrow(
      'did you mean input?',
    );
    await expectDoubt(
      ({ waive = [] }) =>
        run(lamp, handlers, { waive: [...waive, 'no-handler:Press'] }, [press, { type: 'Press' }]),
      'did you mean press?',
    );
    await expectDoubt(
      (options) => run(lampWith({ test: pass }), handlers, options, [press]),
      'meta.test is ignored',
    );
  });
});

describe('a test of paths', () => {
  it.each([
    ['`check` returned false', { sut: () => ({ send: pass, check: () => false }) }],
    ['it returned 0', { invariants: { Zero: () => 0 } }],
    [
      'it returned undefined',
      { invariants: { Lit: ({ value }: any) => value === 'on' || undefined } },
    ],
    [
      'there is no state lit',
      { invariants: { Dark: (snapshot: any) => !snapshot.matches('lit') } },
    ],
    ['did you mean invariants?', { invariant: () => true }],
    ['[object Object]', { abstract: ({ value, context }: any) => `${value} ${context}` }],
    ["cover: 'all' is neither", { cover: 'all' }],
  ])('fails: %s', (text, change) =>
    expect(testPaths(lamp, { sut, ...(change as object) })).rejects.toThrow(text),
  );

  it('is undecided by transitions that it does not take', slow, async () => {
    await expectDoubt(
      (options) => paths(lamp, { ...options, events: () => [] }),
      'off: press line 1 was never reached',
    );
    const random = { sut, event: fc.constant(press), eventsMax: 1 };
    await expectDoubt(
      (options) => propertyTest(lamp, { ...options, ...random }),
      'on: press line 1',
    );
  });

  it('checks an invariant, also in states that no selected path visits', async () => {
    const counter = createMachine({
      context: { count: 0 },
      on: {
        set: { actions: assign(({ event }) => ({ count: event['to'] })) },
      },
    });
    const Small = ({ context }: any) => context.count < 2;
    const events = [0, 1, 2].map((to) => ({ type: 'set', to }));
    await expect(
      testPaths(counter, { sut, events, invariants: { Small }, cover: 'transitions' }),
    ).rejects.toThrow(InvariantFailed);
  });
});

describe('a test of a cluster', () => {
  it.each<(options: never) => unknown>([search, searchShards, searchActors, createTestCluster])(
    'rejects a misspelt option (%#)',
    (run) => {
      expect(() => run({ sead: 1 } as never)).toThrow('did you mean seed?');
    },
  );

  it('rejects options that check nothing', () => {
    expect(() => search({ laws: [] })).toThrow('no invariant is checked');
    expect(() => search({ laws: [], model: {} as never })).toThrow('`model` is not checked');
    expect(() => search({ runs: 0 })).toThrow(RangeError);
    const command = fc.constant({ machine: 'lamp' as const, key: 'a', event: { type: 'Press' } });
    const options = { machines: replicate({ lamp }), command };
    expect(() => searchActors(options)).toThrow('lamp has no transition for the event Press');
    expect(() => searchActors({ ...options, invariants: pass as never })).toThrow(
      'invariants must name its conditions',
    );
  });

  it.each<[string, object]>([
    ['it returned null', { invariants: { Missing: () => null } }],
    ['it returned undefined', { eventually: { Missing() {} } }],
    [
      'there is no state lit',
      { invariants: { Dark: ({ instances }: any) => !instances[0]?.snapshot.matches('lit') } },
    ],
  ])('fails for a condition on actors: %s', slow, (text, conditions) => {
    const command = fc.constant({ machine: 'lamp' as const, key: 'a', event: press });
    const limits = { runs: 1, servers: 1, faults: [], shrinkRunsMax: 0 };
    const { found } = searchActors({
      machines: replicate({ lamp }),
      command,
      ...limits,
      ...conditions,
    });
    expect(JSON.stringify(found?.violation)).toContain(text);
  });
});
