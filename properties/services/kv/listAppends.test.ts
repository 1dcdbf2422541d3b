import { expect, it } from 'vitest';
import { historyOf, type Row } from '../../../testSupport/runs/history.fixture.js';
import { appendOnlyKeysOf, findListAnomaly } from './listAppends.js';

function anomalyOf(...rows: Row[]): string | undefined {
  const history = historyOf([[0, 0, 9, 'MULTI; RPUSH a v1.; RPUSH b v2.; EXEC', [1, 1]], ...rows]);
  return findListAnomaly(history, appendOnlyKeysOf(history, new Map()));
}

const read = 'MULTI; LRANGE a 0 -1; LRANGE b 0 -1; EXEC';

it('names the anomalies of list-append transactions', () => {
  expect(anomalyOf([1, 1, 2, read, [['v1.'], ['v2.']]])).toBeUndefined();
  expect(anomalyOf([1, 1, 2, read, [['v1.'], []]])).toMatch(/^read skew/u);
  expect(anomalyOf([1, 10, 11, read, [[], []]])).toMatch(/^stale read/u);
});

it('leaves out a list that another command changes', () => {
  expect(anomalyOf([2, 1, 2, 'LPOP b', 'v2.'], [1, 3, 4, read, [['v1.'], []]])).toBeUndefined();
});
