import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { Dice } from '../../../../properties/testSupport/runs/dice.js';
import { slow } from '../../../../properties/testSupport/sampling.js';
import { mixBits } from '../instance.js';
import { shardOfAddress } from '../shardMapping.js';
import { nextExpiry } from './idExpiry.js';
import { hashOfId } from './idHash.js';
import { ReceiptQueue } from './receiptQueue.js';
import { plainRecordBytes, type Receipt, viewOf } from './receiptRecord.js';
import { Receipts, receiptLimits } from './receipts.js';

const receiptOf = (id: string, fields: Partial<Receipt> = {}): Receipt => ({
  address: 'm/k',
  id,
  at: 0,
  index: 2 ** 40,
  outcomes: [{ handled: true }],
  ...fields,
});

function restored(lines: Iterable<string>): Receipts {
  const receipts = new Receipts();
  for (const line of lines) expect(receipts.restore(JSON.parse(line))).toBe(true);
  return receipts;
}

const expire = (receipts: Receipts, untilMs: number, serves = (_shard: number) => true) =>
  receipts.expire({ kind: 'expireIds', keptMs: 5, count: 1e9 }, untilMs + 5, serves);

it('the hash of an id is the start of its SHA-256', () => {
  for (let length = 0; length < 100; length++) {
    const id = `\ud800${'€'.repeat(length)}`;
    const input = Buffer.from(`${id.length} ${id}m/k`, 'utf16le').swap16();
    const digest = createHash('sha256').update(input).digest();
    expect(hashOfId('m/k', id)).toEqual([0, 4, 8, 12].map((at) => digest.readInt32BE(at)));
  }
});

it(
  'a queue stays within the 56 bytes that it counts for an id, as it grows and shrinks',
  slow,
  () => {
    const [queue, record, count] = [new ReceiptQueue(), new Uint8Array(plainRecordBytes), 150_000];
    const view = viewOf(record);
    const hashOf = (n: number) => [0, 1, 2, 3].map((word) => mixBits(4 * n + word));
    const expectWithin = () => expect(queue.allocatedBytes).toBeLessThan(queue.bytes + 400);
    for (let n = 0; n < count; n++) {
      for (const [i, word] of hashOf(n).entries()) view.setInt32(4 * i, word);
      queue.push(record);
      if (n % 999 === 0) expectWithin();
    }
    expect(queue.bytes).toBe(56 * count);
    for (let n = 0; n < count; n++) {
      queue.shift();
      if (n % 999 !== 0) continue;
      queue.compact();
      expectWithin();
      expect([n, n + 1, count - 1].map((it) => !!queue.find(hashOf(it)))).toEqual([
        false,
        true,
        true,
      ]);
    }
    expect(queue.allocatedBytes).toBe(0);
  },
);

describe('receipts', () => {
  it('match a list, also in views and after restores', () => {
    const dice = new Dice(1);
    const outcomes = [{ handled: true }, { handled: false }, { error: '€\ud800' }];
    let [receipts, model, at] = [new Receipts(), [] as Receipt[], 2 ** 41];
    const draw = (): Receipt =>
      receiptOf(`${dice.between(0, 30)}`, {
        address: dice.pick(['m/a', 'm/b']),
        at: at++,
        outcomes: dice.list(0, 2, () => dice.pick(outcomes)),
        ...dice.pick<object>([{}, { created: true }, { isPartial: true }, { unknownType: 'x' }]),
      });
    for (let round = 0; round < 60; round++) {
      const [frozen, lines] = [receipts.freeze(), [...receipts.freeze()]];
      const [added, untilMs] = [dice.list(0, 20, draw), at - dice.between(0, 200)];
      model = [...model, ...added].filter((it) => it.at > untilMs);
      for (const subject of [new Receipts(receipts), receipts]) {
        for (const receipt of added) subject.add(receipt);
        expire(subject, untilMs);
        expect(subject.count).toBe(model.length);
        for (const { address, id } of dice.list(5, 5, draw)) {
          const expected = model.findLast((it) => it.address === address && it.id === id);
          expect(subject.get(address, id)).toEqual(expected);
        }
      }
      expect([...frozen]).toEqual(lines);
      if (dice.oneIn(5)) receipts = restored(receipts.freeze());
    }
  });

  it('hold outcomes of any size, with any fields', slow, () => {
    const outcome = { handled: true, reply: 'x'.repeat(4_300_000) };
    const many = Array.from({ length: 256 }, () => ({ handled: true }));
    const all = [many, [outcome], []].map((outcomes, n) => receiptOf(`${n}`, { outcomes }));
    const receipts = new Receipts();
    for (const receipt of all) receipts.add(receipt);
    const twin = restored(receipts.freeze());
    expect(all.map(({ id }) => twin.get('m/k', id))).toEqual(all);
  });

  it('expire a bounded number in one entry, and none of a shard that is moving', () => {
    const receipts = new Receipts();
    for (let n = 0; n < 5_000; n++) receipts.add(receiptOf(`${n}`));
    expire(receipts, 0, (shard) => shard !== shardOfAddress('m/k'));
    expect(receipts.count).toBe(5_000);
    expire(receipts, 0);
    expect(receipts.count).toBe(5_000 - receiptLimits.expiredPerEntryMax);
  });

  it('include those of an earlier release, until they expire', () => {
    const receipt = receiptOf('old', { at: 7 });
    const receipts = restored([JSON.stringify({ receipt })]);
    receipts.add(receiptOf('new', { at: 8 }));
    expire(receipts, 6);
    expect(restored(receipts.freeze()).get('m/k', 'old')).toEqual(receipt);
    expire(receipts, 7);
    expect([receipts.get('m/k', 'old'), receipts.bytes]).toEqual([undefined, 56]);
  });
});

it.each([
  ['nothing without a limit', 500, Number.POSITIVE_INFINITY, 59, undefined],
  ['what is due', 500, 500, 60, { keptMs: 3_600_000, isFull: false }],
  ['only the excess if memory is short', 500, 10, 30, { count: 2, isEarly: true, isFull: false }],
  [
    'no id of the last ten minutes, but refuses new ones',
    500,
    -126,
    9,
    { keptMs: 3_600_000, isFull: true },
  ],
  ['nothing young within the reserve', 500, -125, 9, undefined],
  ['nothing if instances fill the memory', 100, -1, 30, undefined],
])('the leader expires %s', (_, bytes, leastFreeBytes, ageMinutes, expected) => {
  const memory = { usedBytes: Math.max(0, 1_000 - leastFreeBytes), leastFreeBytes };
  const receipts = { bytes, count: bytes / 10, shortage: {} };
  const command = nextExpiry(receipts, ageMinutes * 60_000, 3_600_000, memory);
  expect(command).toEqual(expected && expect.objectContaining(expected));
});

it('the leader keeps ids if only the heap is full', () => {
  const [limit, used] = [
    { bytes: 9_000, heapBytes: 400 },
    { bytes: 1_000, heapBytes: 500 },
  ];
  const memory = { usedBytes: 1_000, leastFreeBytes: -200, own: { limit, used, groupCount: 1 } };
  expect(nextExpiry({ bytes: 500, count: 9, shortage: {} }, 1e6, 1e7, memory)).toBeUndefined();
});

it('an erasure keeps the ids of an instance, and the data of all others', () => {
  const receipts = new Receipts();
  const outcomes = [
    { error: 'private', reason: 'invalid' },
    { handled: true, replyJson: '"private"' },
  ] as const;
  const keys = Array.from({ length: 5_000 }, (_, n) => `m/${n}`);
  const [own, other] = keys.filter((it) => shardOfAddress(it) === 0) as [string, string];
  for (const address of [own, other]) {
    receipts.add({ address, id: 'new', at: 1, index: 7, outcomes });
    receipts.texts.add({ address, id: 'old', at: 1, index: 7, outcomes });
  }
  new Receipts(receipts).erase(other);
  receipts.erase(own);
  const erased = [
    { error: expect.stringContaining('erased'), reason: 'invalid' },
    { handled: true },
  ];
  for (const id of ['new', 'old']) {
    expect(receipts.get(own, id)).toEqual({ address: own, id, at: 1, index: 7, outcomes: erased });
    expect(receipts.get(other, id)?.outcomes).toEqual(outcomes);
  }
  expect([receipts.count, receipts.texts.count]).toEqual([4, 1]);
});
