/** Tests generated paths through machines with child machines. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assign,
  createActor,
  forwardTo,
  fromPromise,
  SimulatedClock,
  sendParent,
  setup,
} from 'xstate';
import { propertyTest } from '../propertyTest.js';
import { testPaths } from '../testPaths.js';
import { toChild } from './actorTreeModel.js';

let sideEffects = 0;

function orderMachine({ remindMs = 5_000, tellsParent = true } = {}) {
  const charge = fromPromise(
    () =>
      new Promise(() => {
        sideEffects++;
      }),
  );
  const payment = setup({ actors: { charge } }).createMachine({
    initial: 'waiting',
    states: {
      waiting: { on: { pay: 'charging' }, after: { [remindMs]: 'reminded' } },
      reminded: {
        entry: [
          () => {
            sideEffects++;
          },
          ...(tellsParent ? [sendParent({ type: 'late' })] : []),
        ],
        on: { pay: 'charging' },
      },
      charging: { invoke: { id: 'charge', src: 'charge', onDone: 'paid' } },
      paid: { type: 'final' },
    },
  });
  return setup({ actors: { payment } }).createMachine({
    context: { isLate: false },
    initial: 'paying',
    states: {
      paying: {
        invoke: { id: 'payment', src: 'payment', onDone: 'done' },
        on: {
          pay: { actions: forwardTo('payment') },
          late: { actions: assign({ isLate: true }) },
          cancel: 'cancelled',
        },
      },
      cancelled: {},
      done: { type: 'final' },
    },
  });
}

const describeTree = ({ value, context, children }: AnyMachineSnapshot): unknown => [
  value,
  context.isLate,
  children['payment']?.getSnapshot().value,
];

/** Runs a machine under XState's own actor system, on a simulated clock. */
const sutOf = (machine: AnyStateMachine) => () => {
  const clock = new SimulatedClock();
  const actor = createActor(machine, { clock }).start();
  return {
    send(event: any, { afterMs }: { afterMs: number }) {
      clock.increment(afterMs);
      const { children } = actor.getSnapshot();
      if (event.type === 'raftchart.toChild') children[event.child].send(event.event);
      else if (event.type === 'xstate.done.actor.charge') children.payment?.send(event);
      else if (!event.type.startsWith('xstate.after')) actor.send(event);
    },
    check: (expected: AnyMachineSnapshot) =>
      expect(describeTree(actor.getSnapshot())).toEqual(describeTree(expected)),
  };
};

const order = orderMachine();
const sent = [{ type: 'pay' }, { type: 'cancel' }, { type: 'xstate.done.actor.charge' }];
const options = { children: true, events: () => sent };

describe('paths through a machine with children', () => {
  it('take the transitions of the children, with their timers and their own actors', async () => {
    const { lines } = await testPaths(order, { ...options, sut: sutOf(order) });
    expect(Object.keys(lines).filter((name) => name.startsWith('payment > '))).toHaveLength(4);
    expect(lines['paying: xstate.done.actor.payment line 1']).toBeGreaterThan(0);
  });

  it('run no side effect in the model', async () => {
    sideEffects = 0;
    await testPaths(order, { ...options, sut: () => ({ send() {}, check() {} }) });
    expect(sideEffects).toBe(0);
  });

  it.each([{ remindMs: 4_000 }, { remindMs: 6_000 }, { tellsParent: false }])(
    'find a child with %o',
    async (bug) => {
      const sut = sutOf(orderMachine(bug));
      await expect(testPaths(order, { ...options, sut })).rejects.toThrow('to deeply equal');
      const event = fc.constantFrom(...sent);
      await expect(propertyTest(order, { children: true, event, sut })).rejects.toThrow('Shrunk');
    },
  );

  it('name the transition of a child that was never reached', async () => {
    const test = testPaths(order, {
      children: true,
      events: () => sent.slice(0, 2),
      sut: sutOf(order),
    });
    await expect(test).rejects.toThrow(
      'payment > charging: xstate.done.actor.charge line 1 was never',
    );
  });

  it('send an event directly to a child, while that child runs', async () => {
    const events = () => [toChild('payment', { type: 'pay' }), ...sent.slice(1)];
    const unreachable = { 'paying: pay line 1': 'the test talks to the child' };
    await testPaths(order, { children: true, events, unreachable, sut: sutOf(order) });
  });

  it('cover spawned machines, and report the error of a child', async () => {
    const worker = setup({}).createMachine({
      id: 'worker',
      initial: 'idle',
      states: { idle: { on: { work: { actions: assign(() => JSON.parse('broken')) } } } },
    });
    const pool = setup({}).createMachine({
      context: ({ spawn }) => ({ first: spawn(worker, { systemId: 'first' }) }),
    });
    const sut = () => ({ send() {}, check() {} });
    await expect(testPaths(pool, { children: true, events: () => [], sut })).rejects.toThrow(
      'worker > idle: work line 1 was never reached',
    );
    const events = () => [toChild('first', { type: 'work' })];
    await expect(testPaths(pool, { children: true, events, sut })).rejects.toThrow(
      'the machine threw after',
    );
  });
});
