import { createTestModel as createBetaModel } from '@xstate/test';
import { describe, expect, it } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  fromPromise,
  SimulatedClock,
  sendParent,
} from 'xstate';
import { createTestModel as createGraphModel } from 'xstate/graph';
import { coverageText } from './coverage.js';
import { createTestModel } from './createTestModel.js';
import type { PathFailed } from './pathFailedError.js';
import { paths } from './paths.js';
import { testEvents } from './replay.js';
import { testPaths } from './testPaths.js';

const sut = () => ({ send() {}, check() {} });
const toggle = (actions: any, on: object = {}) =>
  createMachine({
    context: {},
    initial: 'off',
    states: {
      off: { on: { press: { target: 'on', actions } } },
      on: { ...on, on: { press: 'off' } },
    },
  });

describe.each([false, true])('with children: %s, a machine', (children) => {
  it('may send to its parent, and invoke an actor with a system id again', async () => {
    const invoke = { src: fromPromise(async () => {}), systemId: 'loader' };
    const machine = toggle([sendParent({ type: 'a' }), sendParent({ type: 'b' }, { delay: 5 })], {
      invoke,
    });
    expect(await testPaths(machine, { sut, children })).toMatchObject({
      states: 2,
      untaken: [],
    });
  });

  it('has a clock that stands still, and repeatable random numbers', () => {
    const stamping = toggle(assign(() => ({ at: [Date.now(), new Date(), performance['now']()] })));
    expect(paths(stamping, { children }).coverage.states).toBe(3);
    const drawnIds = () => {
      const ids = new Set<string>();
      const drawing = toggle(assign(() => ({ id: `${Math.random()} ${crypto.randomUUID()}` })));
      const abstract = ({ value, context }: any) => `${value} ${ids.add(context.id) && context.id}`;
      paths(drawing, {
        children,
        abstract,
        limit: 6,
        pairStepsMax: 0,
        waive: ['limit', 'unreached'],
      });
      return [...ids];
    };
    expect(drawnIds()).toHaveLength(4);
    expect(drawnIds()).toEqual(drawnIds());
  });
});

it("leaves a test's own fake clock in place", async () => {
  const { now } = Date;
  let nowMs = 0;
  Date.now = () => ++nowMs;
  const { coverage } = paths(toggle(assign(() => ({ at: Date.now() }))), {
    limit: 9,
    waive: ['limit', 'unreached'],
  });
  Date.now = now;
  expect(coverage.isWhole).toBe(false);
});

const shop = ({ limit = 100, timeoutMs = 30_000 } = {}) =>
  createMachine({
    type: 'parallel',
    states: {
      order: {
        initial: 'idle',
        states: {
          idle: { on: { start: 'open' } },
          open: {
            on: { pay: { guard: ({ event }) => event['amount'] >= limit, target: 'paid' } },
            after: { [timeoutMs]: 'idle' },
          },
          paid: {},
        },
      },
      tip: {
        initial: 'off',
        on: { hint: '.shown' },
        states: { off: {}, shown: { after: { 2000: 'off' } } },
      },
    },
  });
const events = [1, 500].map((amount) => ({ type: 'pay', amount }));

/** Returns a function that starts `machine` as the system under test. */
const running =
  (machine: ReturnType<typeof shop>, onStep = () => {}) =>
  () => {
    const clock = new SimulatedClock();
    const actor = createActor(machine, { clock }).start();
    onStep();
    return {
      send(event: { type: string }, { afterMs }: { afterMs: number }) {
        onStep();
        clock.increment(afterMs);
        if (!event.type.startsWith('xstate.')) actor.send(event);
      },
      check: ({ value }: { value: unknown }) =>
        JSON.stringify(actor.getSnapshot().value) === JSON.stringify(value),
    };
  };

describe('events', () => {
  it('are inferred unless the chart reads their payload', () => {
    const list = paths(shop(), { waive: ['needs-payload:pay', 'unreached'] });
    expect(list.coverage.untaken).toEqual(['open: pay line 1']);
    expect(() => paths(shop())).toThrow('pay was not tested, because it needs a payload');
    expect(list.filter(({ description }) => description.includes('pay'))).toEqual([]);
    expect(paths(shop(), { events }).coverage.untaken).toEqual([]);
  });
});

describe('a failure is shrunk', () => {
  const sent = ({ replay }: PathFailed) => replay.filter(({ type }) => !type.startsWith('xstate.'));

  it('by waiting instead of sending events that only pass time', async () => {
    const early = { sut: running(shop({ timeoutMs: 25_000 })) };
    const failure = await testPaths(shop(), { ...early, events }).catch((error) => error);
    expect(sent(failure)).toEqual([{ type: 'start' }]);
    await expect(testEvents(shop(), { ...early, events: failure.replay })).rejects.toThrow(
      'returned false',
    );
  });

  it('in a single path, and keeps its boundary value', async () => {
    const path = paths(shop(), { events }).findLast(({ description }) =>
      /hint.*:100\}/u.test(description),
    );
    const failure = await path!.test(running(shop({ limit: 101 }))).catch((error) => error);
    expect(sent(failure)).toEqual([{ type: 'start' }, { type: 'pay', amount: 100 }]);
  });
});

describe('a budget of steps', () => {
  const options = { events, stepsMax: 100 };

  it('is never exceeded, and the report says what it left out', async () => {
    let steps = 0;
    const coverage = await testPaths(shop(), {
      ...options,
      sut: running(shop(), () => {
        steps++;
      }),
    });
    expect(steps).toBeLessThanOrEqual(100);
    expect(coverageText(coverage)).toMatch(
      /^5 of 5 transitions.*\n- stepsMax left out \d+ steps: \d+ shortest/u,
    );
    expect(() => paths(shop(), { ...options, stepsMax: 3 })).toThrow(
      'stepsMax leaves out the transition',
    );
    expect(() => paths(shop(), { ...options, stepsMax: 0 })).toThrow('no path fits');
  });

  it.each([{ limit: 99 }, { limit: 101 }, { timeoutMs: 29_999 }])(
    'still finds the bug %o',
    async (bug) => {
      await expect(testPaths(shop(), { ...options, sut: running(shop(bug)) })).rejects.toThrow(
        'returned false',
      );
    },
  );
});

describe('handlers for states and events', () => {
  it('test deadlines if they can wait', async () => {
    const handlersOf = (timeoutMs: number) => () => {
      const program = running(shop({ timeoutMs }))();
      const perform = ({ event }: any) => program.send(event, { afterMs: 0 });
      return {
        events: { start: perform, pay: perform, hint: perform },
        states: { '*': program.check },
        wait: (afterMs: number) => program.send({ type: 'xstate.wait' }, { afterMs }),
      };
    };
    const options = { events, stepsMax: 200 };
    await testPaths(shop(), { ...options, sut: handlersOf(30_000) });
    await expect(testPaths(shop(), { ...options, sut: handlersOf(29_999) })).rejects.toThrow(
      'returned false',
    );
  });

  it('get the same calls from createTestModel as from xstate/graph and @xstate/test', async () => {
    const callsOf = async (create: (machine: any) => any, method = 'test') => {
      const calls: string[] = [];
      const model = create(toggle([], { id: 'lit' }));
      const states = { off: () => calls.push('off'), '#lit': () => calls.push('lit') };
      const press = ({ event, state }: any) => calls.push(`${event.type} ${state.value}`);
      for (const path of [...model.getShortestPaths(), ...model.getSimplePaths()])
        await path[method]({ states, events: { press } });
      return calls;
    };
    const calls = await callsOf(createTestModel);
    expect(calls).toContain('lit');
    expect(calls).toEqual(await callsOf(createGraphModel));
    expect(await callsOf(createTestModel, 'testSync')).toEqual(
      await callsOf(createBetaModel, 'testSync'),
    );
  });

  it('have titles without a timestamp', () => {
    const [path] = createTestModel(toggle(assign(() => ({ at: Date.now() })))).getShortestPaths();
    expect(path!.description).toContain('"at":now');
  });
});
