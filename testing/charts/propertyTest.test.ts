import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createActor, setup } from 'xstate';
import { slow } from '../../testSupport/sampling.js';
import { type PropertyFailed, propertyTest } from './propertyTest.js';
import type { Sut } from './systemUnderTest.js';

const tally = setup({
  types: { context: {} as { n: number }, events: {} as { type: 'up' | 'down' | 'end' } },
  actions: {
    up: assign({ n: ({ context }) => context.n + 1 }),
    down: assign({ n: ({ context }) => context.n - 1 }),
  },
}).createMachine({
  id: 'tally',
  context: { n: 0 },
  initial: 'on',
  states: {
    on: { on: { up: { actions: 'up' }, down: { actions: 'down' }, end: 'over' } },
    over: { type: 'final' },
  },
});
type Tally = typeof tally;

const event = fc.constantFrom<{ type: 'up' | 'down' | 'end' }>({ type: 'up' }, { type: 'down' });

function sut(machine: Tally = tally): Sut<Tally> {
  const actor = createActor(machine).start();
  return {
    send: (sent) => actor.send(sent),
    check: ({ context }) => expect(actor.getSnapshot().context).toEqual(context),
  };
}

describe('propertyTest', () => {
  it('tries the requested number of sequences, and reports their coverage', slow, async () => {
    const coverage = await propertyTest(tally, {
      event,
      sut: () => sut(),
      runs: 20,
      waive: ['unreached:on: end line 1'],
    });
    expect(coverage.paths).toBe(20);
    expect(coverage.untaken).toEqual(['on: end line 1']);
    expect(coverage.lines['on: up line 1']).toBeGreaterThan(20);
  });

  it('shrinks a failure to the shortest event sequence', async () => {
    /** A faulty counter that stops at two. */
    const small = tally.provide({
      actions: { up: assign({ n: ({ context }) => Math.min(2, context.n + 1) }) },
    });
    const failed = await propertyTest(tally, { event, sut: () => sut(small) }).catch(
      (error: unknown) => error as PropertyFailed,
    );
    expect((failed as PropertyFailed).events.map(({ type }) => type)).toEqual(['up', 'up', 'up']);
    expect((failed as Error).message).toMatch(
      /^after up → up → up: expected [\s\S]*\nShrunk \d+ times; reproduce with \{ seed: 1 \}$/u,
    );
  });

  it('sends no events after the machine reaches a final state', async () => {
    const ending = fc.constant({ type: 'end' as const });
    const coverage = await propertyTest(tally, {
      event: ending,
      sut: () => sut(),
      runs: 10,
      waive: ['unreached'],
    });
    expect(coverage.lines['on: end line 1']).toBeLessThanOrEqual(10);
  });
});
