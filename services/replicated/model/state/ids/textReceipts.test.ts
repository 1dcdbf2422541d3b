import { describe, expect, it } from 'vitest';
import { slow } from '../../../../../testSupport/sampling.js';
import { TextReceipts, textReceiptLimits } from './textReceipts.js';

const { keptMsMin, keptMsMax, bytesMax } = textReceiptLimits;

describe('TextReceipts', () => {
  const receiptOf = (id: string, address = 'm/k') => ({
    address,
    id,
    at: 0,
    index: 1,
    outcomes: [],
  });

  it('of the shards that stay survive a move', () => {
    const [receipts, kept] = [new TextReceipts(), receiptOf('a', 'm/stays')];
    receipts.add(kept);
    const { bytes } = receipts;
    receipts.add(receiptOf('a'));
    receipts.removeWhere((address) => address === 'm/k');
    expect([receipts.get('m/stays', 'a'), receipts.get('m/k', 'a')]).toEqual([kept, undefined]);
    expect([[...receipts.freeze()], receipts.bytes]).toEqual([[kept], bytes]);
  });

  it('expire after a day, without changing a frozen view', () => {
    const receipts = new TextReceipts();
    receipts.add(receiptOf('a'));
    const view = receipts.freeze();
    receipts.reserve(keptMsMax - 1);
    expect(receipts.get('m/k', 'a')).toBeDefined();
    receipts.reserve(keptMsMax);
    receipts.add(receiptOf('b'));
    expect([receipts.get('m/k', 'a'), [...view]]).toEqual([undefined, [receiptOf('a')]]);
  });

  it('reject new ids when full, rather than forget one of the last ten minutes', slow, () => {
    const receipts = new TextReceipts();
    const failed = Array.from({ length: 100_000 }, () => ({ error: '' }));
    const count = Math.ceil(bytesMax / (failed.length * textReceiptLimits.errorLengthMax));
    for (let id = 0; id < count; id++) receipts.add({ ...receiptOf(`${id}`), outcomes: failed });
    expect(() => receipts.reserve(keptMsMin - 1)).toThrow('too many commands had an id');
    receipts.reserve(keptMsMin);
    expect(receipts.get('m/k', '0')).toBeUndefined();
    expect(receipts.get('m/k', `${count - 1}`)).toBeDefined();
  });
});

it('a view drops the expired receipts that its base would drop, and leaves the base alone', () => {
  const base = new TextReceipts();
  for (const [id, at] of [
    ['old', 0],
    ['new', 1],
  ] as const)
    base.add({ address: 'm/k', id, at, index: 1, outcomes: [] });
  const view = new TextReceipts(base);
  view.reserve(textReceiptLimits.keptMsMax);
  const idsIn = (receipts: TextReceipts) => ['old', 'new'].filter((id) => receipts.get('m/k', id));
  expect([idsIn(view), idsIn(base)]).toEqual([['new'], ['old', 'new']]);
});

it('the receipt with most outcomes counts, or else the later one, and outlives the other', () => {
  const receipts = new TextReceipts();
  for (const [index, count] of [2, 2, 1].entries())
    receipts.add({
      address: 'm/k',
      id: 'i',
      at: 0,
      index,
      outcomes: Array.from({ length: count }, () => ({ handled: true })),
    });
  receipts.shift();
  expect([receipts.get('m/k', 'i')?.index, new TextReceipts(receipts).bytes]).toEqual([1, 464]);
});

it('an entry drops at most 64 receipts, as in earlier releases', () => {
  const receipts = new TextReceipts();
  for (let n = 0; n < 66; n++)
    receipts.add({ address: 'm/k', id: `${n}`, at: 0, index: n, outcomes: [] });
  receipts.reserve(keptMsMax);
  expect(Array.from(receipts.freeze(), ({ index }) => index)).toEqual([64, 65]);
});
