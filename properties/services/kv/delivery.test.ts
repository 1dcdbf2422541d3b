import { describe, expect, it } from 'vitest';
import { historyOf, type Row } from '../../../testSupport/runs/history.fixture.js';
import { Deliveries } from './delivery.js';

const push: Row = [0, 0, 1, 'RPUSH q v1.', 1];
const deliveriesOf = (...rows: Row[]) => new Deliveries(historyOf([push, ...rows]), new Map());
const finalRead = (...elements: string[]) => historyOf([[7, 8, 9, 'LRANGE q 0 -1', elements]]);

describe('the check of deliveries', () => {
  it('finds an element that two clients got', () => {
    const pop: Row = [1, 2, 3, 'BLPOP q 0', ['q', 'v1.']];
    expect(deliveriesOf(pop).findDuplicate()).toBeUndefined();
    expect(deliveriesOf(pop, [2, 4, 5, 'RPOP q', 'v1.']).findDuplicate()).toContain('RPOP q');
  });

  it('excuses a missing element by a closed connection, but not by one that is open', () => {
    const [closed, open]: [Row, Row] = [
      [1, 2, 3, 'BLPOP q 0'],
      [1, 2, undefined, 'BLPOP q 0'],
    ];
    expect(deliveriesOf(closed).findLoss(finalRead(), false)).toBeUndefined();
    expect(deliveriesOf(open).findLoss(finalRead('v1.'), false)).toBeUndefined();
    expect(deliveriesOf(open).findLoss(finalRead(), false)).toContain('no client got v1.');
  });

  it('ignores the elements that may have moved to a deleted key', () => {
    const move: Row = [1, 2, 3, 'LMOVE q r LEFT LEFT', 'v1.'];
    expect(deliveriesOf(move).findLoss([], false)).toContain('v1.');
    expect(deliveriesOf(move, [1, 4, 5, 'DEL r', 1]).findLoss([], false)).toBeUndefined();
  });

  it('finds a client that waits for a key with elements', () => {
    const deliveries = deliveriesOf([1, 2, undefined, 'BLPOP q 0']);
    expect(deliveries.findMissedWakeUp(finalRead())).toBeUndefined();
    expect(deliveries.findMissedWakeUp(finalRead('v1.'))).toContain('still waits');
  });
});
