import { expect, it } from 'vitest';
import { TestStore } from '../../testSupport/testStore.fixture.js';
import { expectTranscript } from '../../testSupport/transcript.fixture.js';

it('returns the longest common subsequence, its length or its ranges', () => {
  expectTranscript([
    ['MSET a raftchart b craftart', 'OK'],
    ['LCS a b', 'raftart'],
    ['LCS a b LEN', 7],
    ['LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN', ['matches', [[[0, 3], [1, 4], 4]], 'len', 7]],
    ['LCS a none', ''],
    ['LCS a b LEN IDX', '-ERR If you want both the length and indexes, please just use IDX.'],
    ['RPUSH l x', 1],
    ['LCS a l', '-ERR The specified keys must contain string values'],
  ]);
});

it('refuses strings whose table would be too large', () => {
  const store = new TestStore();
  store.run('SETRANGE a 4095 x');
  expect(store.run('LCS a a')).toMatch(/^-ERR the strings are too long for LCS/u);
});
