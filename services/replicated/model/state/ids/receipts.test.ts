import { createHash } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { overrideLimits } from '../../../../../testSupport/actorProbes/limitOverrides.js';
import { Dice } from '../../../../../testSupport/runs/dice.js';
import { slow } from '../../../../../testSupport/sampling.js';
import { emptyStore, scriptedLeader } from '../../../testSupport/stores.fixture.js';
import { mixBits } from '../instance.js';
import { shardOfAddress } from '../shardMapping.js';
import { areIdsFull, IdExpiry } from './idExpiry.js';
import { hashOfId } from './idHash.js';
import { ReceiptQueue, segmentBytesMax } from './receiptQueue.js';
import { encodeReceipt, plainRecordBytes, type Receipt, viewOf } from './receiptRecord.js';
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
  it('match a list, also in views and after restores', slow, () => {
    const dice = new Dice(1);
    const outcomes = [{ handled: true }, { handled: false }, { error: '€\ud800' }];
    let [receipts, model, at] = [new Receipts(), [] as Receipt[], 2 ** 41];
    const draw = (): Receipt =>
      receiptOf(`${dice.between(0, 30)}`, {
        address: dice.pick(['m/a', 'm/b']),
        at: at++,
        outcomes: dice.list(0, 2, () => dice.pick(outcomes)),
        ...dice.pick<object>([{}, { created: true }, { isPartial: true }, { unknownType: 'x' }]),
        ...(dice.oneIn(2) && { digest: { version: 255, hash: -at | 0 } }),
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

  it('expire a bounded number in one entry, and none of a shard that is moving', slow, () => {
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
  ['not without a limit', 500, Number.POSITIVE_INFINITY, false],
  ['not within their overdraft', 500, -125, false],
  ['beyond their overdraft', 500, -126, true],
  ['not if instances fill the memory', 100, -500, false],
])('ids count as full %s', (_, bytes, leastFreeBytes, expected) => {
  const memory = { usedBytes: Math.max(0, 1_000 - leastFreeBytes), leastFreeBytes };
  expect(areIdsFull(bytes, memory)).toBe(expected);
});

it.each([
  [940, true],
  [941, false],
])('with %i of 1,000 bytes of heap in use, a shortage refuses ids: %s', (heapBytes, expected) => {
  const limit = { bytes: 9_000, heapBytes: 1_000 };
  const own = { limit, used: { bytes: 1_000, heapBytes }, groupCount: 1 };
  expect(areIdsFull(500, { usedBytes: 1_000, leastFreeBytes: -200, own })).toBe(expected);
});

it('a key stays used until it is freed or its record expires, also after a restore', () => {
  const receipts = new Receipts();
  expect(receipts.freeKey('m/a', 0)).toBe(false);
  for (const address of ['m/a', 'm/b']) receipts.markKeyUsed(address, 1);
  expect([receipts.bytes, receipts.freeKey('m/a', 2)]).toEqual([2 * 56, true]);
  receipts.erase('m/b');
  const twin = restored(receipts.freeze());
  const used = () => ['m/a', 'm/b'].map((address) => twin.isKeyUsed(address));
  expect(used()).toEqual([false, true]);
  twin.markKeyUsed('m/a', 3);
  expire(twin, 2);
  expect(used()).toEqual([true, false]);
});

it('a brief id expires after ten minutes, although older ids stay', () => {
  const [source, shard, { keptMsMin }] = [new Receipts(), shardOfAddress('m/k'), receiptLimits];
  source.add(receiptOf('chosen'));
  source.add(receiptOf('generated', { at: 1 }), true);
  const receipts = restored(Array.from(source.linesOfShard(shard), (line) => line()));
  const keptAt = (nowMs: number) => {
    receipts.expire({ kind: 'expireIds', keptMs: 1e9, count: 9 }, nowMs, () => true);
    return ['chosen', 'generated'].filter((id) => receipts.get('m/k', id));
  };
  expect([keptAt(keptMsMin), keptAt(keptMsMin + 1)]).toEqual([['chosen', 'generated'], ['chosen']]);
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

it('one entry erases a limited number of receipts, between which the others stay', slow, () => {
  const [receipts, expected] = [new Receipts(), new Receipts()];
  for (let n = 0; n < 2 * receiptLimits.erasedPerEntryMax; n++) {
    const receipt = { address: 'm/k', id: `${n}`, at: n, index: n };
    const reply = n % 5 < 3 && { replyJson: '1' };
    receipts.add({ ...receipt, outcomes: [{ handled: true, ...reply }] });
    expected.add({ ...receipt, outcomes: [{ handled: true }] });
  }
  expect([receipts.erase('m/k'), receipts.erase('m/k')]).toEqual([false, true]);
  expect([receipts.bytes, ...receipts.freeze()]).toEqual([expected.bytes, ...expected.freeze()]);
});

const serveAll = (): boolean => true;

it('a shortage lasts through views, restores and expiries, until a command ends it', () => {
  const receipts = new Receipts();
  for (const at of [1, 2, 3]) receipts.add(receiptOf(`${at}`, { at }));
  const command = { kind: 'expireIds', keptMs: 0, count: 1 } as const;
  receipts.expire({ ...command, isFull: true }, 9, serveAll);
  for (const subject of [new Receipts(receipts), restored(receipts.freeze())]) {
    subject.expire(command, 9, serveAll);
    expect(() => subject.reserve()).toThrow('lower idKeptMs');
    expect(subject.checksum).toBe(3);
    subject.expire({ ...command, count: 0, isFull: false }, 9, serveAll);
    subject.reserve();
  }
});

it('the receipts of a shard move in lines, with their memory', () => {
  const [source, target, shard] = [new Receipts(), new Receipts(), shardOfAddress('m/k')];
  const moved = [receiptOf('a'), receiptOf('b', { unknownType: 'x' }), receiptOf('c')];
  for (const receipt of [...moved, receiptOf('a', { address: 'm/stays' })]) source.add(receipt);
  source.texts.add(receiptOf('old'));
  onTestFinished(overrideLimits({ bytesPerLine: 1 }));
  target.adopt(restored(Array.from(source.linesOfShard(shard), (line) => line())));
  expect(moved.map(({ id }) => target.get('m/k', id))).toEqual(moved);
  expect([target.count, target.bytes]).toEqual([3, source.bytesOfShards(shard, shard)]);
  source.dropShards((other) => other === shard);
  expect([source.count, source.bytes, source.get('m/k', 'a')]).toEqual([1, 56, undefined]);
});

it.each([{}, { ids: [512, ''] }, { ids: [-1, ''] }, { ids: [0, 1] }, { receipt: { id: 'a' } }])(
  'the line %j is no receipt',
  (line) => {
    expect(new Receipts().restore(line)).toBe(false);
  },
);

it('expiry frees the buffers of a queue, except in a view', () => {
  const queue = new ReceiptQueue();
  for (let n = 0; n < 200; n++) queue.push(encodeReceipt(hashOfId('m/k', `${n}`), receiptOf('')));
  expect([queue.compact(), queue.freeze().length]).toEqual([0, 1]);
  for (let n = 0; n < 199; n++) queue.shift();
  expect([new ReceiptQueue(queue).compact(), queue.compact()]).toEqual([0, plainRecordBytes]);
  expect(queue.allocatedBytes).toBeLessThan(queue.bytes + 400);
  expect(queue.find(hashOfId('m/k', '199'))).toBeDefined();
});

describe('the task that expires ids', () => {
  function lead(ageMs: number, leastFreeBytes = 1e9, level?: number) {
    const [store, leader] = [emptyStore(level), scriptedLeader()];
    const memory = { usedBytes: 200, leastFreeBytes };
    for (const id of 'ab') store.receipts.add(receiptOf(id));
    leader.clock.wallAheadMs = ageMs;
    const task = new IdExpiry({
      ...leader,
      idKeptMs: 3_600_000,
      getStore: () => store,
      getMemory: () => memory,
    });
    const commit = (): void => {
      store.receipts.expire(leader.pending[0], leader.clock.wallMs(), serveAll);
      task.reconcile();
      leader.end();
    };
    return { ...leader, task, receipts: store.receipts, commit, memory };
  }

  it('waits for the retention, works off a backlog at once, and then rests', () => {
    onTestFinished(overrideLimits({ expiredPerEntryMax: 1 }));
    const { clock, pending, commit, receipts } = lead(3_598_000);
    clock.advance(1_999);
    expect(pending).toEqual([]);
    clock.advance(1);
    for (let n = 0; n < 2; n++) commit();
    expect([receipts.count, pending, clock.timers]).toEqual([0, [], 0]);
  });

  it('refuses new ids while memory is short, and lets none expire early', () => {
    const { clock, commit, receipts, memory } = lead(3_000_000, -150);
    clock.advance(1_000);
    commit();
    expect([receipts.count, receipts.isFull]).toEqual([2, true]);
    memory.leastFreeBytes = 0;
    clock.advance(1_000);
    commit();
    expect([receipts.count, receipts.isFull]).toEqual([2, false]);
  });

  it.each([0, 1_000])('does nothing after a stop at %i ms', (ms) => {
    const { clock, task, end, pending } = lead(1e7);
    clock.advance(ms);
    task.stop();
    end();
    expect([clock.timers, pending]).toEqual([0, []]);
  });
});

it('receipts of equal age expire by shard, and snapshots do not depend on their arrival', () => {
  const addresses = ['m/a', 'm/b', 'm/c'].sort((a, b) => shardOfAddress(a) - shardOfAddress(b));
  const [all, rest] = [addresses.toReversed(), addresses.slice(1)].map((list) => {
    const receipts = new Receipts();
    for (const address of list) receipts.add(receiptOf('i', { address }));
    return receipts;
  });
  all!.expire({ kind: 'expireIds', keptMs: 0, count: 1 }, 0, serveAll);
  expect([...all!.freeze()]).toEqual([...rest!.freeze()]);
  expect([...all!.freeze()]).toHaveLength(2);
});

it('an erasure keeps an id of an earlier release, and an expiry compacts its queue', () => {
  const [receipts, compact] = [new Receipts(), vi.spyOn(ReceiptQueue.prototype, 'compact')];
  onTestFinished(() => compact.mockRestore());
  receipts.texts.add(receiptOf('old'));
  receipts.erase('m/k');
  expect(receipts.texts.count).toBe(0);
  expire(receipts, -1);
  expect([receipts.get('m/k', 'old'), compact.mock.calls]).toEqual([receiptOf('old'), [[]]]);
});

it('many short records fit behind a long one', () => {
  const receipts = new Receipts();
  receipts.add(receiptOf('long', { unknownType: 'x'.repeat(10_000) }));
  for (let n = 0; n < 30; n++) receipts.add(receiptOf(`${n}`));
  expect(['29', '30'].map((id) => receipts.get('m/k', id))).toEqual([receiptOf('29'), undefined]);
});

it('a restore goes on behind a record that needs a segment of its own', slow, () => {
  const all = [segmentBytesMax / 2, 1].map((length) =>
    receiptOf(`${length}`, { unknownType: 'x'.repeat(length) }),
  );
  const receipts = new Receipts();
  for (const receipt of all) receipts.add(receipt);
  const twin = restored(receipts.freeze());
  expect([twin.count, twin.bytes, twin.get('m/k', '1')]).toEqual([2, receipts.bytes, all[1]]);
});

it('255 equal outcomes take no more memory than one, and 256 are kept too', () => {
  const sizes = [1, 255, 256].map((length) => {
    const receipts = new Receipts();
    const outcomes = Array.from({ length }, () => ({ handled: true }));
    receipts.add(receiptOf('i', { outcomes }));
    expect(receipts.get('m/k', 'i')?.outcomes).toEqual(outcomes);
    return receipts.bytes;
  });
  expect(sizes.map((bytes) => bytes === 56)).toEqual([true, true, false]);
});

it('an erasure stops exactly at its limit, also behind a segment that it leaves alone', () => {
  onTestFinished(overrideLimits({ erasedPerEntryMax: 1 }));
  const [receipts, arrived] = [new Receipts(), new Receipts()];
  const outcomes = [{ handled: true, replyJson: '1' }];
  receipts.add(receiptOf('a'));
  for (const id of 'bc') arrived.add(receiptOf(id, { outcomes }));
  receipts.adopt(arrived);
  expect(receipts.erase('m/k')).toBe(false);
  const expected = new Receipts();
  for (const each of [receiptOf('a'), receiptOf('b'), receiptOf('c', { outcomes })])
    expected.add(each);
  expect([...receipts.freeze()]).toEqual([...expected.freeze()]);
});

it('a restored record of several lines expires at its own time', () => {
  onTestFinished(overrideLimits({ bytesPerLine: 20 }));
  const receipts = new Receipts();
  receipts.add(receiptOf('i', { at: 7, unknownType: 'x'.repeat(200) }));
  expect(restored(receipts.freeze()).nextExpiryMs(1, serveAll)).toBe(8);
});

it('a restore finds a receipt that follows a record of 4 MiB in its line', slow, () => {
  const all = [receiptOf('long', { unknownType: 'x'.repeat(2 ** 22) }), receiptOf('short')];
  const records = Buffer.concat(all.map((each) => encodeReceipt(hashOfId('m/k', each.id), each)));
  const receipts = new Receipts();
  receipts.restore({ ids: [shardOfAddress('m/k'), records.toString('base64')] });
  expect([receipts.count, receipts.get('m/k', 'short')]).toEqual([2, all[1]]);
});
