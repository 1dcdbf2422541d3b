/**
 * The ids of events. Packed and text receipts are added, expired, erased, moved and restored, also
 * in speculative views, and must match two lists. The leader's expiry, with lost proposals and
 * short memory, must keep the retention that the manual states.
 */
import { createHash } from 'node:crypto';
import { thrownBy } from '../../../../../properties/evidence/searches/components/checks.js';
import {
  around,
  interleave,
  times,
  withLimits,
} from '../../../../../properties/evidence/searches/components/draws.js';
import { Dice } from '../../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../../testSupport/runs/programChecks.js';
import { emptyStore, scriptedLeader } from '../../../testSupport/stores.fixture.js';
import { type EventOutcome } from '../instanceCommand.js';
import { shardOfAddress } from '../shardMapping.js';
import { IdExpiry } from './idExpiry.js';
import { hashOfId } from './idHash.js';
import { type Receipt } from './receiptRecord.js';
import { Receipts, receiptLimits } from './receipts.js';
import { textReceiptLimits } from './textReceipts.js';

const addresses = [
  'm/a',
  'm/b',
  'm/c',
  times(2_000, (n) => `m/${n}`).find((it) => shardOfAddress(it) === shardOfAddress('m/a'))!,
];
const shardOf = ({ address }: Receipt): number => shardOfAddress(address);

function checkHash(address: string, id: string): void {
  const digest = createHash('sha256')
    .update(Buffer.from(`${id.length} ${id}${address}`, 'utf16le').swap16())
    .digest();
  checkEqual(
    'the hash of an id',
    hashOfId(address, id),
    times(4, (n) => digest.readInt32BE(4 * n)),
  );
}

function restored(lines: Iterable<string>): Receipts {
  const receipts = new Receipts();
  for (const line of lines) check(receipts.restore(JSON.parse(line)), 'a valid line is refused');
  return receipts;
}

function erased(outcome: EventOutcome): EventOutcome {
  if ('handled' in outcome) return { handled: outcome.handled };
  return { error: 'the event was rejected, and its error was erased', reason: 'threw' };
}

function playReceipts(dice: Dice, replyLengthMax: number): void {
  let [real, texts, packed, isFull] = [new Receipts(), [] as Receipt[], [] as Receipt[], false];
  let nowMs = dice.pick([0, 2 ** 41]);
  const issued: Receipt[] = [];
  const find = ({ address, id }: Receipt): Receipt | undefined =>
    [...texts, ...packed].findLast((it) => it.id === id && it.address === address);
  const issue = (): Receipt => {
    const fresh = {
      address: dice.pick(addresses),
      id: `${issued.length}`.padEnd(dice.between(1, 70), '\ud800'),
      outcomes: [],
    };
    const { address, id } = issued.length > 0 && dice.oneIn(5) ? dice.pick(issued) : fresh;
    const outcome = dice.pick([
      { handled: true },
      { handled: false },
      { error: 'é' },
      { handled: true, replyJson: '1'.repeat(dice.between(1, replyLengthMax)) },
    ]);
    const added = times(
      'replyJson' in outcome || !dice.oneIn(30) ? dice.between(0, 2) : around(dice, 255),
      () => outcome,
    );
    const outcomes = [...(issued.findLast((it) => it.id === id)?.outcomes ?? []), ...added];
    issued.push({
      address,
      id,
      at: ++nowMs,
      index: 3 * nowMs,
      outcomes,
      ...dice.pick([{}, {}, { created: true }, { isPartial: true }]),
      ...(dice.oneIn(2) && { digest: { version: dice.between(0, 255), hash: ~issued.length } }),
    });
    return issued.at(-1)!;
  };
  const verify = (sample = dice.subset(0, Math.min(4, issued.length), issued)): void => {
    for (const it of sample) checkEqual('a receipt', real.get(it.address, it.id), find(it));
    checkEqual('whether new ids are refused', thrownBy(() => real.reserve()) !== undefined, isFull);
    checkEqual('the number of ids', real.count, texts.length + packed.length);
    checkEqual('the memory of ids', real.bytes, real.heapBytes + real.bytesOfShards(0, 255));
    checkEqual(
      'whether ids take memory',
      [real.heapBytes !== 0, real.bytes !== real.heapBytes],
      [texts.length > 0, packed.length > 0],
    );
  };
  const add = (): void => {
    for (const receipt of dice.list(1, 4, issue)) {
      real.add(receipt);
      packed = [...packed, receipt];
    }
  };
  const addText = (): void => {
    const isCrowded = dice.oneIn(2);
    Object.assign(textReceiptLimits, {
      keptMsMin: 10,
      keptMsMax: 30,
      usualBytesMax: isCrowded ? 0 : real.heapBytes,
      bytesMax: real.heapBytes + dice.between(0, 5),
    });
    const isRefused = thrownBy(() => real.texts.reserve(nowMs)) !== undefined;
    checkEqual(
      'whether a text id is refused',
      isRefused,
      real.heapBytes >= textReceiptLimits.bytesMax,
    );
    texts = [...texts.filter(({ at }) => nowMs - at < (isCrowded ? 10 : 30)), issue()];
    real.texts.add(texts.at(-1)!);
  };
  const expire = (): void => {
    const unserved = shardOfAddress(dice.pick([...addresses, 'm/x', 'm/y']));
    const serves = (shard: number): boolean => shard !== unserved;
    const oldest = (): Receipt | undefined =>
      [
        ...texts.slice(0, 1),
        ...new Map(
          packed
            .toReversed()
            .filter((it) => serves(shardOf(it)))
            .map((it) => [shardOf(it), it]),
        ).values(),
      ].sort((a, b) => a.at - b.at)[0];
    const command = {
      keptMs: dice.between(0, 30),
      count: dice.between(0, 20),
      ...(dice.oneIn(3) && { isFull: dice.oneIn(2) }),
    };
    real.expire({ kind: 'expireIds', ...command }, nowMs, serves);
    isFull = command.isFull ?? isFull;
    for (let count = 0; count < command.count; count++) {
      const gone = oldest();
      if (gone === undefined || nowMs - gone.at < command.keptMs) break;
      [texts, packed] = [texts.filter((it) => it !== gone), packed.filter((it) => it !== gone)];
    }
    checkEqual('the next expiry', real.nextExpiryMs(1, serves), (oldest()?.at ?? Infinity) + 1);
  };
  const erase = (): void => {
    const address = dice.pick(addresses);
    const converted = new Set(texts.flatMap((it) => (it.address === address ? find(it)! : [])));
    texts = texts.filter((it) => it.address !== address);
    packed = [...packed, ...converted].map((it) =>
      it.address === address ? { ...it, outcomes: it.outcomes.map(erased) } : it,
    );
    for (let round = 0; !real.erase(address); round++)
      check(round < packed.length, 'an erasure never ends');
  };
  const move = (): void => {
    const shard = shardOfAddress(dice.pick(addresses));
    const arrived = restored(Array.from(real.linesOfShard(shard), (line) => line()));
    checkEqual("the memory of a shard's ids", real.bytesOfShards(shard, shard), arrived.bytes);
    real.dropShards((it) => it === shard);
    real.adopt(arrived);
    texts = texts.filter((it) => shardOf(it) !== shard);
  };
  /** Neither a view nor a later change may affect what a snapshot or a base holds. */
  const digress = (): void => {
    const [saved, { checksum, bytes }, lines, isView] = [
      { real, texts, packed, isFull },
      real,
      real.freeze(),
      dice.oneIn(2),
    ];
    if (isView) real = new Receipts(real);
    interleave(dice, 4, [add, addText, expire, isView ? add : erase], verify);
    ({ real, texts, packed, isFull } = saved);
    if (!isView) real = restored(lines);
    checkEqual('the sizes of restored ids', [real.checksum, real.bytes], [checksum, bytes]);
  };
  interleave(dice, 18, [add, add, add, addText, addText, expire, erase, move, digress], verify);
  verify(issued);
  for (const { address, id } of issued.slice(0, 8)) checkHash(address, id);
  const damaged = dice.pick([
    { ids: [512, ''] },
    { ids: [-1, ''] },
    { ids: [0, 0] },
    { receipt: { ...issue(), [dice.pick(['address', 'id', 'at', 'outcomes'])]: null } },
  ]);
  check(!real.restore(damaged), 'a damaged line is accepted', damaged);
}

function playExpiry(dice: Dice): void {
  const [store, { leaderContext, clock, pending, end }] = [emptyStore(), scriptedLeader()];
  const [{ receipts }, { keptMsMin }] = [store, receiptLimits];
  const [idKeptMs, limitBytes] = [keptMsMin * dice.pick([1, 3]), 2_000];
  let [otherBytes, count] = [0, 0];
  const getMemory = () => ({
    usedBytes: otherBytes + receipts.bytes,
    leastFreeBytes: limitBytes - otherBytes - receipts.bytes,
  });
  const isAbove = (share: number): boolean =>
    receipts.bytes > limitBytes / 10 && getMemory().usedBytes > share * limitBytes;
  const expiry = new IdExpiry({
    leaderContext,
    idKeptMs,
    getStore: () => store,
    getMemory,
  });
  const pass = (isLossy: boolean): void => {
    clock.advance(1_000);
    while (pending.length > 0) {
      expiry.reconcile();
      check(pending.length === 1, 'several expiries are pending');
      check(pending[0].keptMs === idKeptMs, 'ids expire early', pending);
      const isApplied = !isLossy || dice.oneIn(2);
      if (isApplied) receipts.expire(pending[0], clock.wallMs(), store.serves);
      end(isApplied);
    }
  };
  for (let round = 0; round < 6; round++) {
    otherBytes = dice.between(0, 2_500);
    for (const index of dice.list(0, dice.pick([0, 12]), () => ++count))
      receipts.add(
        { address: 'm/a', id: `${index}`, at: clock.wallMs(), index, outcomes: [] },
        dice.oneIn(3),
      );
    expiry.reconcile();
    pass(true);
    const [startMs, wasFull] = [clock.wallMs(), isAbove(9 / 8)];
    times(4, () => pass(false));
    check(receipts.nextExpiryMs(idKeptMs, store.serves) > startMs, 'an id does not expire');
    if (wasFull === isAbove(9 / 8))
      checkEqual('whether ids fill the memory', receipts.isFull, wasFull);
  }
  expiry.stop();
  expiry.reconcile();
  checkEqual('the timers of a former leader', clock.timers, 0);
}

export function playIds(dice: Dice): void {
  const [saved, isLarge] = [{ ...textReceiptLimits }, dice.oneIn(200)];
  const tiny = { bytesPerLine: dice.between(20, 200), erasedPerEntryMax: dice.between(1, 5) };
  try {
    if (dice.oneIn(2))
      withLimits(isLarge ? {} : tiny, () => playReceipts(dice, isLarge ? 1e6 : 40));
    else
      withLimits({ keptMsMin: 5_000, expiredPerEntryMax: dice.pick([2, 99]) }, () =>
        playExpiry(dice),
      );
  } finally {
    Object.assign(textReceiptLimits, saved);
  }
}
