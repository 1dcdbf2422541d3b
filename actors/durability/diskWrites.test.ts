import { expect, it, vi } from 'vitest';
import type { Persist } from '../../machines/state/effects.js';
import { textEntry } from '../../testing/contracts/logStoreHelpers.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { assertKeepsCommitted, DiskWrites } from './diskWrites.js';

const write = { type: 'persist', number: 1, currentTerm: 9, votedFor: undefined } as const;
const check = (changes: Pick<Persist, 'entries' | 'base'>) => () =>
  assertKeepsCommitted({ ...write, isVote: false, lastIndex: 9, ...changes }, 5, 's1', 's2');

it('rejects a write that replaces committed entries, and names the leader', () => {
  const base = (index: number) => ({ index, term: 8, stampMs: 0 });
  for (const allowed of [
    { entries: [] },
    { entries: [textEntry(6, 9, 'a')] },
    { entries: [], base: base(5) },
  ])
    expect(check(allowed)).not.toThrow();
  expect(check({ entries: [textEntry(5, 9, 'a')] })).toThrow(
    /^s2, elected in term 9, .* from 5 to 5 here/,
  );
  expect(check({ entries: [], base: base(4) })).toThrow(/from 4 to 5 here/);
});

it.each([true, false])('blames only a stall on a busy thread pool (busy: %s)', (isBusy) => {
  const [clock, onConditionChange] = [new ManualClock(), vi.fn()];
  const writes = new DiskWrites({
    store: { append() {}, isThreadPoolBusy: () => isBusy },
    time: { clock, delayMeter: { syncMs: 0, recordSync() {} } },
    stallMs: 400,
    post() {},
    onConditionChange,
  } as never);
  writes.write({ ...write, isVote: true, lastIndex: 0, entries: [] }, undefined);
  clock.advance(400);
  writes.onPersisted(1);
  const cause = isBusy ? 'threadPool' : undefined;
  expect(onConditionChange.mock.calls).toEqual([[{ disk: 'stalled', cause }], [{ disk: 'ok' }]]);
});

it.each([
  [0, 0, 100],
  [50, 0, 200],
  [900, 0, 500],
  [0, 1_000_000, 200],
])('after syncs of %i ms, a write of %i bytes stalls at %i ms', (syncMs, length, stallsAtMs) => {
  const clock = new ManualClock();
  const writes = new DiskWrites({
    store: { append() {} },
    time: { clock, delayMeter: { syncMs } },
    stallMs: 100,
    post() {},
    onConditionChange() {},
  } as never);
  const entries = [textEntry(1, 9, 'x'.repeat(length))];
  writes.write({ ...write, isVote: false, lastIndex: 1, entries }, undefined);
  const conditions = [stallsAtMs - 1, 1].map((ms) => (clock.advance(ms), writes.condition));
  expect(conditions).toEqual(['ok', 'stalled']);
});
