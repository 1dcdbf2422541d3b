import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../../../actors/testSupport/nodeGarbage.fixture.js';
import { TextReceipts } from './textReceipts.js';

it('frees the receipts that have been dropped', () => {
  const receipts = new TextReceipts();
  const retained = retainedMegabytes(() => {
    for (let index = 0; index < 200_000; index++) {
      receipts.add({ address: 'm/k', id: `${index}`, at: 0, index, outcomes: [] });
      receipts.shift();
    }
  });
  expect(retained).toBeLessThan(4);
  expect(receipts.count).toBe(0);
});
