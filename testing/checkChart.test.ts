import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { slow } from '../properties/evidence/testSupport/sampling.js';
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
  // The outer timer wins only if `work` is sent late.
  const racing = createMachine({
    initial: 'open',
    states: {
      open: {
        after: { 100: 'sent' },
        initial: 'idle',
        states: { idle: { on: { work: 'busy' } }, busy: { after: { 10: 'idle' } } },
      },
      sent: {},
    },
  });
  it.each([
    [upload(Number.POSITIVE_INFINITY), 'stopped at 50 states'],
    [needsPayload, 'needs a payload'],
    [racing, 'not every order'],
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

  it('refuses conditions that cannot fail', () => {
    expect(() => checkChart(upload(1), {})).toThrow('name a condition');
    const invariants = { Async: (async () => false) as never };
    expect(() => checkChart(upload(1), { invariants })).toThrow('Async must return a boolean');
  });
});
