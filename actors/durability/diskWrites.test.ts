import { expect, it } from 'vitest';
import type { Persist } from '../../machines/effects.js';
import { textEntry } from '../../testing/contracts/logStoreHelpers.js';
import { assertKeepsCommitted } from './diskWrites.js';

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
