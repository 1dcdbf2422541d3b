/** Tests that each proposal is settled exactly once, and that definite outcomes are true. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { entry } from '../../testSupport/charts/script.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { slow } from '../../testSupport/sampling.js';
import type { EntryOutcome } from '../outcome.js';
import { PendingProposals } from './pendingProposals.js';

const timeoutMs = 5_000;

/** Returns a tracker and helpers that record every outcome by proposal name. */
function startProposals() {
  const clock = new ManualClock();
  const proposals = new PendingProposals(clock, timeoutMs);
  const outcomesByName: Record<string, EntryOutcome['type'][]> = {};
  const outcomes: EntryOutcome[] = [];
  const propose = (name: string, index: number, term: number) => {
    const settled: EntryOutcome['type'][] = [];
    outcomesByName[name] = settled;
    proposals.add(index, term, (outcome) => {
      settled.push(outcome.type);
      outcomes.push(outcome);
    });
  };
  const apply = (index: number, term: number, value?: unknown) =>
    proposals.onApplied(entry(index, term), { type: 'done', index, value });
  return { clock, proposals, ended: outcomesByName, outcomes, propose, apply };
}

describe('a proposal', () => {
  it('is done, with the result, when its entry is applied', () => {
    const { ended: outcomesByName, outcomes, propose, apply } = startProposals();
    propose('a', 7, 2);
    apply(6, 2);
    expect(outcomesByName).toEqual({ a: [] });
    apply(7, 2, 'value');
    expect(outcomes).toEqual([{ type: 'done', index: 7, value: 'value' }]);
  });

  it('reports the state machine’s error', () => {
    const { proposals, outcomes, propose } = startProposals();
    const error = new Error('no');
    propose('a', 7, 2);
    proposals.onApplied(entry(7, 2), { type: 'threw', index: 7, error });
    expect(outcomes).toEqual([{ type: 'threw', index: 7, error }]);
  });

  it('reports session outcomes unchanged', () => {
    const answer = { index: 3, threw: false, bytes: Uint8Array.of(1) };
    const outcomes: readonly EntryOutcome[] = [
      { type: 'answered', answer },
      { type: 'expired', reason: 'session 4 has expired' },
      { type: 'notDone', reason: 'its session has too many requests in flight' },
    ];
    for (const outcome of outcomes) {
      const { proposals, outcomes: reported, propose } = startProposals();
      propose('a', 7, 2);
      proposals.onApplied(entry(7, 2), outcome);
      expect(reported).toEqual([outcome]);
    }
  });

  it('is unknown only if a snapshot covers its index', () => {
    const { clock, proposals, ended: outcomesByName, propose, apply } = startProposals();
    propose('older', 7, 2);
    propose('same', 7, 5);
    propose('last', 8, 5);
    propose('next', 9, 5);
    proposals.onSnapshotInstalled(8);
    expect(outcomesByName).toEqual({
      older: ['unknown'],
      same: ['unknown'],
      last: ['unknown'],
      next: [],
    });
    apply(8, 5);
    apply(9, 5);
    expect(outcomesByName).toMatchObject({ last: ['unknown'], next: ['done'] });
    clock.advance(2 * timeoutMs);
    expect([proposals.size, clock.timers]).toEqual([0, 0]);
  });

  it('is notDone if an entry of another term is applied at its index', () => {
    for (const term of [1, 3]) {
      const { ended: outcomesByName, propose, apply } = startProposals();
      propose('a', 7, 2);
      apply(7, term);
      expect(outcomesByName).toEqual({ a: ['notDone'] });
    }
  });

  it('is notDone as soon as an entry of a later term is applied before its index', () => {
    const { ended: outcomesByName, proposals, propose } = startProposals();
    propose('old', 9, 2);
    propose('new', 9, 3);
    proposals.rejectBefore(3);
    expect(outcomesByName).toEqual({ old: ['notDone'], new: [] });
  });

  it('stays pending when a later term proposes at the same index', () => {
    for (const [term, expected] of [
      [2, { old: ['done'], new: ['notDone'] }],
      [5, { old: ['notDone'], new: ['done'] }],
      [6, { old: ['notDone'], new: ['notDone'] }],
    ] as const) {
      const { ended: outcomesByName, propose, apply } = startProposals();
      propose('old', 7, 2);
      propose('new', 7, 5);
      expect(outcomesByName).toEqual({ old: [], new: [] });
      apply(7, term);
      expect(outcomesByName).toEqual(expected);
    }
  });

  it('is unknown at its deadline, and ignores later events', () => {
    const { clock, proposals, ended: outcomesByName, propose, apply } = startProposals();
    clock.advance(123);
    propose('a', 7, 2);
    clock.advance(timeoutMs - 1);
    expect(outcomesByName).toEqual({ a: [] });
    clock.advance(1);
    expect(outcomesByName).toEqual({ a: ['unknown'] });
    apply(7, 2);
    proposals.abandon('stopped');
    expect(outcomesByName).toEqual({ a: ['unknown'] });
    expect(proposals.size).toBe(0);
  });

  it('has its own deadline', () => {
    const { clock, ended: outcomesByName, propose, apply } = startProposals();
    propose('a', 7, 2);
    clock.advance(1_000);
    propose('b', 8, 2);
    clock.advance(1_000);
    propose('c', 9, 2);
    apply(7, 2);
    clock.advance(3_999);
    expect(outcomesByName).toEqual({ a: ['done'], b: [], c: [] });
    clock.advance(1);
    expect(outcomesByName).toEqual({ a: ['done'], b: ['unknown'], c: [] });
    clock.advance(1_000);
    expect(outcomesByName).toEqual({ a: ['done'], b: ['unknown'], c: ['unknown'] });
    expect(clock.timers).toBe(0);
  });

  it('keeps its deadline when another term proposes at its index', () => {
    const { clock, ended: outcomesByName, propose, apply } = startProposals();
    propose('old', 7, 2);
    propose('other', 8, 2);
    clock.advance(3_000);
    propose('new', 7, 5);
    clock.advance(2_000);
    expect(outcomesByName).toEqual({ old: ['unknown'], other: ['unknown'], new: [] });
    apply(7, 5);
    expect(outcomesByName).toEqual({ old: ['unknown'], other: ['unknown'], new: ['done'] });
  });

  it('is unknown when the server stops', () => {
    const { clock, proposals, ended: outcomesByName, outcomes, propose, apply } = startProposals();
    propose('old', 7, 2);
    propose('new', 7, 5);
    propose('next', 8, 5);
    proposals.abandon('the server stopped');
    expect(outcomesByName).toEqual({ old: ['unknown'], new: ['unknown'], next: ['unknown'] });
    expect(outcomes[0]).toEqual({ type: 'unknown', reason: 'the server stopped' });
    expect(clock.timers).toBe(0);
    apply(7, 5);
    clock.advance(2 * timeoutMs);
    expect(outcomes).toHaveLength(3);
  });
});

describe('pending proposals', () => {
  it('share one timer', () => {
    const { clock, propose, apply } = startProposals();
    for (let index = 1; index <= 10_000; index++) {
      propose('a', index, 1);
      apply(index, 1);
      if (index % 100 === 0) clock.advance(10);
    }
    expect(clock.timers).toBeLessThanOrEqual(1);
    expect(clock.scheduled).toBe(1);
    clock.advance(timeoutMs);
    expect(clock.timers).toBe(0);
  });

  it('may be added from a callback, and leave no timer behind', () => {
    const clock = new ManualClock();
    const proposals = new PendingProposals(clock, timeoutMs);
    const outcomesByName: string[] = [];
    const proposeNext = (index: number, term: number) => () => {
      outcomesByName.push(`${index} of ${term}`);
      if (term < 3) proposals.add(index + 2, term + 1, proposeNext(index + 2, term + 1));
    };
    proposals.add(1, 1, proposeNext(1, 1));
    clock.advance(1);
    proposals.add(2, 1, proposeNext(2, 1));
    clock.advance(2 * timeoutMs);
    expect(outcomesByName).toEqual(['1 of 1', '2 of 1', '3 of 2', '4 of 2']);
    proposals.abandon('stopped');
    expect(outcomesByName.slice(4)).toEqual(['5 of 3', '6 of 3']);
    expect(clock.timers).toBe(0);
  });

  it(
    'are each settled once, according to the applied entry, under random events',
    slow,
    async () => {
      const position = {
        index: fc.integer({ min: 1, max: 6 }),
        term: fc.integer({ min: 1, max: 3 }),
      };
      const action = fc.oneof(
        fc.record({ type: fc.constant('propose' as const), ...position }),
        fc.record({ type: fc.constant('apply' as const), ...position }),
        fc.record({ type: fc.constant('wait' as const), ms: fc.integer({ min: 1, max: 3_000 }) }),
      );
      const property = fc.property(fc.array(action, { maxLength: 60, size: 'max' }), (actions) => {
        const { clock, proposals, ended: outcomesByName, propose, apply } = startProposals();
        const proposed: { name: string; index: number; term: number; atMs: number }[] = [];
        const pending = () => proposed.filter(({ name }) => outcomesByName[name]!.length === 0);
        for (const step of actions) {
          if (step.type === 'wait') clock.advance(step.ms);
          else if (step.type === 'apply') {
            const affected = pending().filter(({ index }) => index === step.index);
            apply(step.index, step.term);
            for (const { name, term } of affected) {
              expect(outcomesByName[name]).toEqual([term === step.term ? 'done' : 'notDone']);
            }
          } else if (
            proposed.every(({ index, term }) => index !== step.index || term < step.term)
          ) {
            // A leader appends at an index once per term, and terms only increase.
            const name = `${proposed.length}`;
            proposed.push({ name, index: step.index, term: step.term, atMs: clock.monotonicMs() });
            propose(name, step.index, step.term);
          }
          for (const { name, atMs } of pending()) {
            expect(clock.monotonicMs() - atMs, name).toBeLessThan(timeoutMs);
          }
        }
        proposals.abandon('stopped');
        for (const { name } of proposed) expect(outcomesByName[name]).toHaveLength(1);
        expect(clock.timers).toBe(0);
      });
      await fc.assert(property, { seed: 1, numRuns: 300 });
    },
  );
});
