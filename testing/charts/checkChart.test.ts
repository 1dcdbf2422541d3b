import { describe, expect, it } from 'vitest';
import { assign, createMachine, fromPromise, raise, sendParent } from 'xstate';
import { slow } from '../../testSupport/sampling.js';
import { checkChart } from './checkChart.js';

/** An upload that is stuck for good once it has used its retries. */
const upload = (retriesMax: number) =>
  createMachine({
    id: 'upload',
    context: { retries: 0 },
    initial: 'sending',
    states: {
      sending: { on: { fail: 'failed', finish: 'sent' } },
      failed: {
        on: {
          retry: {
            guard: ({ context }) => context.retries < retriesMax,
            target: 'sending',
            actions: assign({ retries: ({ context }) => context.retries + 1 }),
          },
        },
      },
      sent: { type: 'final' },
    },
  });
const canReach = { Sent: ({ value }: { value: unknown }) => value === 'sent' };
const onWarning = () => {};

describe('checkChart', () => {
  it('proves an invariant of a finite chart', slow, () => {
    const verdict = checkChart(upload(2), {
      invariants: { Bounded: ({ context }) => context.retries <= 2 },
      strict: true,
    });
    expect(verdict).toEqual({ ok: true, isComplete: true, states: 9, warnings: [] });
  });

  it('finds the state from which a goal is out of reach', () => {
    expect(checkChart(upload(1), { canReach }).counterexample).toMatchObject({
      message: 'Sent is out of reach after fail → retry → fail',
      transitions: { 'sending: fail line 1': 2, 'sending: finish line 1': 0 },
      active: ['upload.failed'],
    });
  });

  it('returns the shortest counterexample of all properties', () => {
    const { ok, counterexample } = checkChart(upload(3), {
      canReach,
      invariants: {
        Few: ({ context }) => context.retries < 2,
        None: ({ context }) => context.retries < 1,
      },
    });
    expect(ok).toBe(false);
    expect(counterexample).toMatchObject({
      property: 'None',
      events: [{ type: 'fail' }, { type: 'retry' }],
    });
  });

  const needsPayload = createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: { guard: ({ event }) => event['amount'] > 0, target: 'sent' } } },
      sent: {},
    },
  });
  it.each([
    [upload(Number.POSITIVE_INFINITY), 'stopped at 50 states'],
    [needsPayload, 'needs a payload'],
  ])(
    'neither passes nor invents a counterexample if the search is incomplete (%#)',
    (machine: any, reason) => {
      const options = { canReach, limit: 50, onWarning };
      expect(checkChart(machine, options)).toMatchObject({
        ok: false,
        isComplete: false,
        counterexample: undefined,
      });
      expect(() => checkChart(machine, { ...options, strict: true })).toThrow(reason);
    },
  );

  it('reports a hang in a state that lacks no payload', () => {
    const onDone = { target: 'sent', actions: assign({ user: ({ event }: any) => event.output }) };
    const states = {
      loading: {
        invoke: { id: 'load', src: fromPromise(async () => 1), onDone, onError: 'asking' },
      },
      asking: {
        invoke: { src: createMachine({ entry: sendParent({ type: 'failed' }) }) },
        on: { failure: 'sent' },
      },
      sent: {},
    };
    const machine = createMachine({ initial: 'loading', states } as never);
    expect(
      checkChart(machine, { canReach, children: true, events: () => [], onWarning }),
    ).toMatchObject({
      isComplete: false,
      counterexample: { message: 'Sent is out of reach after xstate.error.actor.load' },
    });
  });

  it('sends an event without its payload to the states that do not read it', () => {
    const open = {
      on: { pay: { guard: ({ event }: any) => event.amount > 0, target: 'sent' }, hold: 'held' },
    };
    const counterexampleWith = (target: string) => {
      const states = { open, held: { on: { pay: target } }, sent: {}, lost: {} };
      return checkChart(createMachine({ initial: 'open', states } as never), {
        canReach,
        onWarning,
      }).counterexample;
    };
    expect(counterexampleWith('sent')).toBeUndefined();
    expect(counterexampleWith('lost')?.events).toEqual([{ type: 'hold' }]);
  });

  describe('a state name in a condition', () => {
    const cart = createMachine({
      initial: 'open',
      states: {
        open: { initial: 'empty', states: { empty: {} }, on: { ship: 'v1\\.0' } },
        'v1.0': {},
      },
    });
    const warningsOf = (value: unknown, kind = 'invariants') =>
      checkChart(cart, { [kind]: { Named: (snapshot: any) => snapshot.matches(value) }, onWarning })
        .warnings;

    it.each(['open', 'open.empty', { open: 'empty' }, { open: {} }, 'v1\\.0'])(
      'may be %j',
      (value) => {
        expect(warningsOf(value)).toEqual([]);
      },
    );

    it('may be missing if it is one alternative of a goal, but not in an invariant', () => {
      const conditions = {
        Either: (snapshot: any) => snapshot.matches('shut') || snapshot.matches('open'),
      };
      expect(checkChart(cart, { canReach: conditions, onWarning }).warnings).toEqual([]);
      expect(checkChart(cart, { invariants: conditions, onWarning }).warnings).toHaveLength(1);
    });

    it.each(['invariants', 'canReach'])('causes a warning in %s if the chart lacks it', (kind) => {
      for (const value of ['open.emty', { open: 'emty' }])
        expect(warningsOf(value, kind)).toEqual([
          'Named names open.emty, which is not a state; did you mean open.empty?',
        ]);
    });
  });

  describe.each([
    { after: { patience: 'sent' } },
    { entry: raise({ type: 'late' }, { delay: 'patience' as never }), on: { late: 'sent' } },
  ])('a delay without an implementation (%#)', (timer) => {
    const chart = (open: object) =>
      createMachine({
        initial: 'open',
        states: { open: { ...timer, ...open }, sent: {} },
      } as never);
    const invariants = { Alive: ({ status }: { status: string }) => status !== 'error' };

    it.each([false, true])('is a timer (in a child: %s)', (children) => {
      const saving = chart({ invoke: { id: 'save', src: fromPromise(async () => {}) } });
      const machine = children ? createMachine({ invoke: { src: saving } }) : saving;
      const { counterexample, assumptions } = checkChart(machine, {
        invariants,
        children,
        events: () => [],
        onWarning,
      });
      expect(counterexample?.message).toBe('Alive does not hold after xstate.error.actor.save');
      expect(assumptions).toContain('the delay patience has no implementation');
      expect(saving.implementations.delays['patience']).toBeUndefined();
    });

    it('may be shorter or longer than another', () => {
      const machine = chart({
        initial: 'early',
        states: { early: { after: { 5: 'late' } }, late: {} },
      });
      const seen = new Set<string>();
      const Any = ({ value }: { value: unknown }) => seen.add(JSON.stringify(value)).size > 0;
      expect(checkChart(machine, { invariants: { Any }, events: () => [], strict: true }).ok).toBe(
        true,
      );
      expect(seen.size).toBe(3);
    });
  });

  it('refuses conditions that cannot fail', () => {
    expect(() => checkChart(upload(1), {})).toThrow('name a condition');
    const invariants = { Async: (async () => false) as never };
    expect(() => checkChart(upload(1), { invariants })).toThrow('Async must return a boolean');
  });
});
