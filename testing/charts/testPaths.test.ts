import { describe, expect, it } from 'vitest';
import { assign, createActor, setup } from 'xstate';
import { coverageText } from './coverage.js';
import type { Sut } from './systemUnderTest.js';
import { type TestPathsOptions, testPaths } from './testPaths.js';

const order = setup({
  types: {
    context: {} as { paid: number },
    events: {} as { type: 'pay'; amount: number } | { type: 'cancel' } | { type: 'audit' },
  },
  guards: {
    isWhole: ({ context, event }) => context.paid + (event as { amount: number }).amount >= 10,
    isNegative: ({ context }) => context.paid < 0,
  },
  actions: {
    keep: assign({
      paid: ({ context, event }) => context.paid + (event as { amount: number }).amount,
    }),
  },
}).createMachine({
  id: 'order',
  context: { paid: 0 },
  initial: 'open',
  states: {
    open: {
      on: {
        pay: [{ guard: 'isWhole', target: 'paid', actions: 'keep' }, { actions: 'keep' }],
        audit: { guard: 'isNegative', target: 'odd' },
        cancel: 'cancelled',
      },
    },
    paid: { always: { guard: 'isNegative', target: 'odd' } },
    odd: {},
    cancelled: { type: 'final' },
  },
});
type Order = typeof order;

const unreachable = {
  'open: audit line 1': 'payments are never negative',
  'paid: always line 1': 'payments are never negative',
};

function sut(machine = order): Sut<Order> {
  const actor = createActor(machine).start();
  return {
    send: (event) => actor.send(event),
    check: ({ value }) => expect(actor.getSnapshot().value).toBe(value),
  };
}

const options: TestPathsOptions<Order> = {
  events: ({ context }) =>
    context.paid > 20 ? [] : [{ type: 'pay', amount: 4 }, { type: 'audit' }, { type: 'cancel' }],
  sut: () => sut(),
  unreachable,
};

describe('testPaths', () => {
  it('takes every transition that is not listed as unreachable, and counts each', async () => {
    const coverage = await testPaths(order, options);
    expect(coverage.untaken).toEqual(Object.keys(unreachable));
    expect(coverage).toMatchObject({ isWhole: true, states: 7 });
    expect(coverage.lines['open: pay line 1']).toBeGreaterThan(0);
    expect(coverageText(coverage)).toMatch(
      /^3 of 5 transitions taken in \d+ paths, \d+ events, 7 states\n/u,
    );
  });

  it('fails with the name of a transition that was never taken', async () => {
    const events = () => [{ type: 'cancel' } as const];
    await expect(testPaths(order, { ...options, events })).rejects.toThrow(
      'the transition open: pay line 2 was never reached',
    );
  });

  it('fails if a transition listed as unreachable was taken or does not exist', async () => {
    const listed = { ...unreachable, 'open: cancel line 1': 'a reason', 'no: line': 'none' };
    const failing = testPaths(order, { ...options, unreachable: listed });
    await expect(failing).rejects.toThrow(
      'cancel line 1 was taken but is listed as unreachable: a',
    );
    await expect(failing).rejects.toThrow('no: line is listed as unreachable but does not exist');
  });

  it('fails if the system diverges from its machine', async () => {
    const generous = order.provide({ guards: { isWhole: () => true } });
    await expect(testPaths(order, { ...options, sut: () => sut(generous) })).rejects.toThrow(
      /^after pay \{"amount":4\}: expected 'paid' to be 'open'/u,
    );
  });

  it('fails with the shortest path to a state that violates the invariant', async () => {
    const Small = ({ context }: { context: { paid: number } }) => context.paid < 8;
    await expect(testPaths(order, { ...options, invariants: { Small } })).rejects.toThrow(
      'Small does not hold after pay {"amount":4} → pay {"amount":4}',
    );
  });

  it('reports that there are more states than `limit`', async () => {
    await expect(testPaths(order, { ...options, limit: 2 })).rejects.toThrow('stopped at 2 states');
    const coverage = await testPaths(order, {
      ...options,
      limit: 2,
      waive: ['limit', 'unreached'],
    });
    expect(coverageText(coverage)).toContain('2 states, and there are more');
  });
});
