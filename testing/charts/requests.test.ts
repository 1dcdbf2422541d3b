import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { propertyTest } from './propertyTest.js';
import type { SutTools } from './systemUnderTest.js';
import { testPaths } from './testPaths.js';

const invoke = { id: 'load', src: fromPromise(async () => {}), onDone: 'shown', onError: 'idle' };
const chart = createMachine({
  initial: 'idle',
  states: {
    idle: { on: { open: 'loading' } },
    loading: { invoke, on: { close: 'idle' } },
    shown: { on: { close: 'idle' } },
  },
});

const systemWith =
  (bug?: 'late' | 'stale' | 'double' | 'misspelt') =>
  ({ request }: SutTools) => {
    let [state, latest] = ['idle', 0];
    return {
      send({ type }: { type: string }) {
        if (type === 'close') state = 'idle';
        const mayOpen = state === 'idle' || (bug === 'double' && state === 'loading');
        if (type !== 'open' || !mayOpen) return;
        state = 'loading';
        const number = ++latest;
        const enter = (next: string) => () => {
          if ((number === latest || bug === 'stale') && (state === 'loading' || bug === 'late'))
            state = next;
        };
        request(bug === 'misspelt' ? 'laod' : 'load').then(enter('shown'), enter('idle'));
      },
      check: ({ value }: { value: unknown }) => value === state,
    };
  };

const types = ['open', 'close', 'xstate.done.actor.load', 'xstate.error.actor.load'];
const event = fc.constantFrom(...types.map((type) => ({ type })));

it('a correct system passes both kinds of test', async () => {
  expect((await testPaths(chart, { sut: systemWith() })).untaken).toEqual([]);
  expect((await propertyTest(chart, { event, sut: systemWith(), runs: 30 })).untaken).toEqual([]);
});

it.each(['late', 'stale'] as const)('random events find a %s result that counts', async (bug) => {
  const options = { event, sut: systemWith(bug) };
  await expect(propertyTest(chart, options)).rejects.toThrow('`check` returned false');
  await propertyTest(chart, { ...options, lateResults: false, runs: 30 });
});

it('a request that the chart does not start leaves the test undecided', async () => {
  const sut = systemWith('double');
  const doubts = [{ name: 'extra-request:load' }];
  await expect(testPaths(chart, { sut })).rejects.toMatchObject({ doubts });
  await testPaths(chart, { sut, waive: ['extra-request'] });
});

it('a failure names a misspelt id', async () => {
  await expect(testPaths(chart, { sut: systemWith('misspelt') })).rejects.toThrow("('laod')");
});

it('the first request may follow several awaits', async () => {
  const loading = createMachine({ ...chart.config, initial: 'loading' } as typeof chart.config);
  const sut = (tools: SutTools) => {
    const system = systemWith()(tools);
    void (async () => {
      for (let count = 0; count < 30; count++) await Promise.resolve();
      system.send({ type: 'open' });
    })();
    return system;
  };
  expect((await testPaths(loading, { sut })).untaken).toEqual([]);
});
