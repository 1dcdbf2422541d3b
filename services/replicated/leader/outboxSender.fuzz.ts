/**
 * An outbox and its speculative views must match a list of messages, with tiny batches. Its sender
 * must then empty it through lost proposals and deliveries, even while one channel is refused.
 */

import {
  around,
  interleave,
  sumOf,
  times,
  withLimits,
} from '../../../properties/evidence/searches/components/draws.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../testSupport/runs/programChecks.js';
import { type Message } from '../model/state/instance.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import {
  lengthOf,
  messageLimits,
  type NumberedMessage,
  Outbox,
  watermarksOf,
} from '../model/state/outbox.js';
import { shardOfAddress } from '../model/state/shardMapping.js';
import { allShardsBut, emptyStore, scriptedLeader } from '../testSupport/stores.fixture.js';
import { OutboxSender } from './outboxSender.js';

const addresses = ['m/a', 'm/b', 'm/c'];
const byNumber = (a: NumberedMessage, b: NumberedMessage): number => a.number - b.number;
const isSameChannel = (a: Message, b: Message): boolean => a.from === b.from && a.to === b.to;

function drawMessage(dice: Dice): Message {
  const link = dice.oneIn(2) && { link: { kind: dice.pick(['outcome', 'event']), id: '' } };
  return {
    from: dice.pick(addresses),
    to: dice.pick(addresses),
    event: dice.pick(['1', '2']),
    ...link,
  };
}

/** Returns the instance whose shard stores a message. */
const ownerOf = ({ isParked, from, to }: Message): string => (isParked ? to : from);

function checkOutbox(dice: Dice, outbox: Outbox, all: readonly NumberedMessage[]): void {
  const [{ from, to }, waiting] = [drawMessage(dice), all.filter((it) => !it.isParked)];
  const [inbound, length, shard] = [
    waiting.filter((it) => it.to === to),
    sumOf(waiting, lengthOf),
    shardOfAddress(to),
  ];
  const [outcomes, lengthMax] = [
    inbound.filter((it) => it.link?.kind === 'outcome'),
    around(dice, length),
  ];
  const { reservedLengthPerShard, batchCountMax, batchLengthMax } = messageLimits;
  const served = all.filter((it) => ownerOf(it) !== from && [it.to, ownerOf(it)].includes(to));
  const twin = new Outbox();
  for (const message of all) twin.restore(message);
  checkEqual(
    'the sizes',
    [outbox.length, outbox.parkedLength, outbox.hash],
    [length, sumOf(all, lengthOf) - length, twin.hash],
  );
  checkEqual('the backlog', outbox.backlog(), {
    count: waiting.length,
    oldestMs: Math.floor((waiting[0]?.number ?? Infinity) / 1_000),
  });
  checkEqual(
    'the destinations',
    outbox.destinations().length,
    new Set(waiting.map((it) => it.to)).size,
  );
  checkEqual(
    'a waiting channel',
    outbox.hasWaiting(shardOfAddress(from), shard),
    inbound.some((it) => it.from === from),
  );
  checkEqual(
    'the outcomes',
    [outbox.outcomeLengthFor(to), outbox.hasOutcome(from, to)],
    [sumOf(outcomes, lengthOf), outcomes.some((it) => it.from === from)],
  );
  checkEqual(
    'a full outbox',
    outbox.isFullFor(shard, lengthMax),
    length >= lengthMax && sumOf(inbound, lengthOf) >= reservedLengthPerShard,
  );
  checkEqual(
    "an instance's messages",
    outbox.messagesOf(to, allShardsBut(from), 4),
    served.slice(0, 4),
  );
  const [batch, rest] = [
    outbox.batchFor(shard, allShardsBut(from)),
    inbound.filter((it) => it.from !== from),
  ];
  const isFull = (part: Message[]): boolean =>
    part.length >= batchCountMax || sumOf(part, lengthOf) >= batchLengthMax;
  for (const message of batch)
    checkEqual(
      'the next of a channel',
      [message],
      rest.splice(
        rest.findIndex((it) => isSameChannel(it, message)),
        1,
      ),
    );
  check(
    !isFull(batch.slice(0, -1)) && (isFull(batch) || rest.length === 0),
    'a batch has the wrong size',
  );
}

function playOutbox(dice: Dice): void {
  let [outbox, all, received] = [new Outbox(), [] as NumberedMessage[], [] as NumberedMessage[]];
  const numbered = (): NumberedMessage => ({ ...drawMessage(dice), number: dice.between(1, 4) });
  const verify = (): void => checkOutbox(dice, outbox, all);
  const add = (): void => {
    const [message, isParked] = [drawMessage(dice), dice.oneIn(4)];
    outbox[isParked ? 'park' : 'add'](message, dice.between(0, all.length));
    check(outbox.lastNumber > (all.at(-1)?.number ?? 0), 'the numbers of messages do not rise');
    all = [...all, { ...message, number: outbox.lastNumber, ...(isParked && { isParked }) }];
  };
  const confirm = (): void => {
    const last = dice.pick([...all, numbered()]);
    outbox.confirm(watermarksOf([last])[0]!);
    all = all.filter((it) => it.isParked || !isSameChannel(it, last) || it.number > last.number);
  };
  const unpark = (to = dice.pick(addresses)): void => {
    const parked = all.filter((it) => it.isParked && it.to === to);
    checkEqual(
      'the parked messages',
      outbox.unpark(to),
      parked.map(({ isParked: _isParked, number: _number, ...it }) => it),
    );
    all = all.filter((it) => !parked.includes(it));
  };
  const receive = (message = numbered()): void => {
    const isKnown = received.some(
      (it) => isSameChannel(it, message) && it.number >= message.number,
    );
    checkEqual('whether a message is a duplicate', outbox.isReceived(message), isKnown);
    if (!isKnown) outbox.markReceived(message);
    received = [...received, message];
  };
  const drop = (address = dice.pick(addresses)): void => {
    outbox.drop((shard) => shard === shardOfAddress(address));
    [all, received] = [
      all.filter((it) => ownerOf(it) !== address),
      received.filter((it) => it.to !== address),
    ];
    checkEqual('all messages', outbox.messages().sort(byNumber), all);
  };
  const changes = [add, add, add, add, confirm, unpark, receive, receive];
  const speculate = (): void => {
    const saved = { outbox, all, received };
    outbox = Object.assign(new Outbox(outbox), { lastNumber: outbox.lastNumber });
    interleave(dice, 6, changes, verify);
    ({ outbox, all, received } = saved);
  };
  interleave(dice, 30, [...changes, drop, speculate], verify);
}

function playSender(dice: Dice, store: InstanceStore): void {
  const [{ outbox, serves }, leader, remote] = [store, scriptedLeader(), scriptedLeader()];
  const [unseen, refused] = [new Set<number>(), dice.pick([...addresses, ''])];
  const isRefused = ({ from, to }: Message): boolean => from === refused && to === 'm/far';
  const add = (): void => {
    outbox.add({ ...drawMessage(dice), ...(!dice.oneIn(3) && { to: 'm/far' }) }, 0);
    unseen.add(outbox.lastNumber);
  };
  const take = (messages: readonly NumberedMessage[]): ReturnType<typeof watermarksOf> => {
    for (const { number } of messages) unseen.delete(number);
    return watermarksOf(messages);
  };
  store.setServed(allShardsBut('m/far'));
  dice.list(0, 6, add);
  const sender = new OutboxSender(
    leader.leaderContext,
    () => store,
    remote.leaderContext.propose,
    () => dice.pick([0, 10]),
    () => dice.pick(['east', 'west', undefined]),
  );
  const commit = (isApplied = !dice.oneIn(3)): void => {
    const { kind, watermarks = [] } = (isApplied && leader.pending[0]) || {};
    const local = kind === 'flush' ? outbox.destinations().filter(serves) : [];
    for (const it of [...watermarks, ...take(local.flatMap((to) => outbox.batchFor(to, serves)))])
      outbox.confirm(it);
    leader.end(isApplied);
  };
  const respond = (isApplied = !dice.oneIn(3)): void => {
    const { kind = 'deliver', messages = [] } = remote.pending[0] ?? {};
    checkEqual(
      'whether a delivery is extended',
      kind !== 'deliver',
      messages.some((it: Message) => it.link),
    );
    const received = isApplied && take(messages.filter((it: Message) => !isRefused(it)));
    if (!isApplied && dice.oneIn(2)) return void remote.end(false, new Error('no response'));
    remote.end(isApplied, received && messages.some(isRefused) ? { received } : undefined);
  };
  const send = (): void => {
    add();
    sender.reconcile();
  };
  interleave(
    dice,
    dice.pick([0, 30]),
    [commit, respond, send, () => leader.clock.advance(100)],
    () => {
      const kinds = leader.pending.map(({ kind }) => kind);
      check(
        remote.pending.length <= 1 && new Set(kinds).size === kinds.length,
        'a batch is in flight twice',
      );
    },
  );
  if (dice.oneIn(4)) {
    sender.stop();
    times(2, () => commit());
    respond();
    send();
    leader.clock.advance(60_000);
    return checkEqual("a former leader's commands", [...leader.pending, ...remote.pending], []);
  }
  for (let round = 0; !outbox.messages().every(isRefused); round++) {
    check(round < 400, 'a message is never delivered');
    leader.clock.advance(60_000);
    commit(true);
    respond(true);
  }
  checkEqual(
    'the undelivered messages',
    outbox.messages().map((it) => it.number),
    [...unseen],
  );
}

export function playOutboxes(dice: Dice): void {
  const lengthOfFew = (): number => around(dice, dice.between(1, 4) * lengthOf(drawMessage(dice)));
  withLimits(
    {
      batchCountMax: dice.between(1, 5),
      batchLengthMax: lengthOfFew(),
      reservedLengthPerShard: lengthOfFew(),
    },
    () => {
      playOutbox(dice);
      playSender(dice, emptyStore());
    },
  );
}
