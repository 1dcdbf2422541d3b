/**
 * Messages between instances: a transactional outbox with deduplication at the receiver.
 *
 * A message is stored by the same log entry as the step that sent it. If the receiver is in the
 * same group, that entry usually delivers it as well. Otherwise it waits in the outbox, and the
 * leader (`outboxSender.ts`) sends it to the receiver's group until that group has confirmed it.
 *
 * The messages from one shard to another form a channel. Their numbers rise, and every delivery
 * starts with the channel's oldest unconfirmed message. The receiving shard remembers the highest
 * number that it has applied from each channel, and skips messages up to that number. Waiting
 * messages move with the sender's shard, and the remembered numbers with the receiver's.
 *
 * A message in the inbox of an instance (`applying/inbox.ts`) is parked: it waits outside the
 * channels, in that instance's shard. So is a dead letter (`applying/deadLetters.ts`).
 *
 * Invariant: the receiver applies each channel's messages once and in order.
 *
 * Backpressure: while the outbox is full, a step waits if it sends to a shard with a backlog. A
 * timer is tried again with backoff, and holds up its instance's later timers and events. An
 * activity's report is proposed again. The step of a message or of a plain action's event has a
 * higher limit, beyond which the message waits and the event is dropped.
 */
import { invariant } from '../../../../machines/basics/invariant.js';
import type { Packed } from '../packing/pack.js';
import { digestOf, type Message } from './instance.js';
import { ParkedMessages } from './parkedMessages.js';
import { shardCount, shardOfAddress } from './shardMapping.js';

export type { Message };

export interface NumberedMessage extends Message {
  readonly number: number;
}

/** The highest message number that shard `to` has applied from shard `from`. */
export type Watermark = readonly [from: number, to: number, number: number];

export const messageLimits = {
  /** Maximum length of a message's event as JSON, in characters. */
  eventLengthMax: 256 * 1024,
  /**
   * The total length at which the outbox is full, in characters. Steps that send must then wait.
   */
  outboxLengthMax: 64 * 1024 * 1024,
  /**
   * The same for the steps that messages cause. It is higher, so that two groups whose outboxes are
   * full of requests for each other can still respond.
   */
  outboxLengthForRepliesMax: 128 * 1024 * 1024,
  /** The length of the messages that a full outbox still accepts for each receiving shard. */
  reservedLengthPerShard: 256 * 1024,
  /** The length from which a paused instance takes only notices. Others wait in their channels. */
  inboxLengthMax: 64 * 1024 * 1024,
  /** Maximum length of the error that a dead letter records. */
  errorLengthMax: 200,
  /** The number of a call's own messages that are delivered however long they take. */
  ownMessagesMax: 64,
  /** Maximum length of a chain of messages, each caused by the previous one, in one log entry. */
  chainLengthMax: 32,
  /** Maximum number of messages that one log entry delivers. */
  deliveredPerEntryMax: 512,
  /** Limits of one command that carries messages to another group. */
  batchCountMax: 256,
  batchLengthMax: 256 * 1024,
} as const;

export function lengthOf({ from, to, event }: Message): number {
  return 100 + from.length + to.length + event.length;
}

/** The text of an error can vary by JS engine, so it counts with its maximum length. */
function deadLetterLengthOf(message: Message): number {
  return lengthOf(message) + messageLimits.errorLengthMax;
}

export function createMessage(from: string, to: string, event: Packed): Message {
  return { from, to, event: JSON.stringify(event) };
}

/** Returns the log time at which a message entered the outbox, in ms. */
export function sentAtMs({ number }: NumberedMessage): number {
  return Math.floor(number / 1_000);
}

/** Returns the log time at which a message entered an inbox, or else the outbox, in ms. */
export function waitsSinceMs(message: NumberedMessage): number {
  return message.atMs ?? sentAtMs(message);
}

/** Returns a number that identifies the channel of a message. */
export function channelOf({ from, to }: Pick<Message, 'from' | 'to'>): number {
  return shardOfAddress(to) * shardCount + shardOfAddress(from);
}

/** The undelivered messages for one shard, by the sender's shard. */
type Channels = Map<number, NumberedMessage[]>;

export class Outbox {
  /** The undelivered messages, by the receiver's shard and then by the sender's shard. */
  readonly #channels: Map<number, Channels>;
  readonly #watermarks = new Map<number, number>();
  /** The length of the undelivered messages, by the receiver's shard. */
  readonly #lengths: Map<number, number>;
  /** The parked messages. They do not count towards the length of the outbox. */
  readonly inboxes: ParkedMessages<NumberedMessage>;
  readonly deadLetters: ParkedMessages<NumberedMessage>;
  /** The length of the undelivered outcomes by their parent. A view has only the differences. */
  readonly #outcomeLengths = new Map<string, number>();
  readonly #base: Outbox | undefined;
  #length: number;
  #hash: number;
  /** The highest message number so far, including the numbers of shards that migrated here. */
  lastNumber = 0;

  /** With `base`, creates a copy-on-write view for sending and delivering. `base` never changes. */
  constructor(base?: Outbox) {
    this.#base = base;
    this.#channels = new Map(base && base.#channels);
    this.#lengths = new Map(base && base.#lengths);
    this.#length = base?.length ?? 0;
    this.inboxes = new ParkedMessages(lengthOf, base?.inboxes);
    this.deadLetters = new ParkedMessages(deadLetterLengthOf, base?.deadLetters);
    this.#hash = base?.hash ?? 0;
  }

  /** The total length of the messages in the outbox, in characters. */
  get length(): number {
    return this.#length;
  }

  /** The total length of the parked messages. */
  get parkedLength(): number {
    return this.inboxes.length + this.deadLetters.length;
  }

  /** A hash of the receivers and the events of the messages in the outbox. */
  get hash(): number {
    return this.#hash;
  }

  /** Whether a message for shard `to` must wait, if the outbox is full at `lengthMax`. */
  isFullFor(to: number, lengthMax: number): boolean {
    if (this.#length < lengthMax) return false;
    return (this.#lengths.get(to) ?? 0) >= messageLimits.reservedLengthPerShard;
  }

  /** Accounts for a message that is added (`sign` is 1) or removed (-1). */
  #count(to: number, message: Message, sign: 1 | -1): void {
    const length = sign * lengthOf(message);
    this.#hash = (this.#hash + sign * digestOf(message.to, message.event).low) | 0;
    this.#length += length;
    if (message.link?.kind === 'outcome') addTo(this.#outcomeLengths, message.to, length);
    addTo(this.#lengths, to, length);
  }

  /** Copies a channel, and the map that holds it, if they still belong to the base. */
  #unshare(from: number, to: number): void {
    const shared = this.#base && this.#base.#channels.get(to);
    if (shared === undefined) return;
    if (this.#channels.get(to) === shared) this.#channels.set(to, new Map(shared));
    const channel = shared.get(from);
    const own = this.#channels.get(to);
    if (channel !== undefined && own?.get(from) === channel) own.set(from, [...channel]);
  }

  destinations(): number[] {
    return [...this.#channels.keys()];
  }

  hasWaiting(from: number, to: number): boolean {
    return this.#channels.get(to)?.has(from) === true;
  }

  /** Whether a message from one instance to another waits in their channel. */
  hasWaitingBetween({ from, to }: Pick<Message, 'from' | 'to'>): boolean {
    const channel = this.#channels.get(shardOfAddress(to))?.get(shardOfAddress(from));
    return channel?.some((it) => it.from === from && it.to === to) === true;
  }

  channelCountFor(to: number): number {
    return this.#channels.get(to)?.size ?? 0;
  }

  outcomeLengthFor(parent: string): number {
    return (this.#outcomeLengths.get(parent) ?? 0) + (this.#base?.outcomeLengthFor(parent) ?? 0);
  }

  /** Whether the outcome of a child waits in its channel. */
  hasOutcome(child: string, parent: string): boolean {
    const channel = this.#channels.get(shardOfAddress(parent))?.get(shardOfAddress(child)) ?? [];
    return channel.some(({ from, link }) => from === child && link?.kind === 'outcome');
  }

  /** Stores a message. Its number is based on log time, so numbers rise even after data loss. */
  add(message: Message, logTimeMs: number): void {
    this.lastNumber = Math.max(this.lastNumber + 1, logTimeMs * 1_000);
    this.restore({ ...message, number: this.lastNumber });
  }

  /** Adds a message to the inbox of its receiver, or with `isDeadLetter` to its dead letters. */
  park(message: Message, logTimeMs: number): void {
    this.add({ ...message, isParked: true }, logTimeMs);
  }

  /** Removes and returns the messages in the inbox of an instance, oldest first. */
  unpark(address: string): readonly Message[] {
    const messages = this.inboxes.take(address);
    return messages.map(({ isParked: _isParked, number: _number, ...message }) => message);
  }

  restore(message: NumberedMessage): void {
    if (message.isParked === true)
      return (message.isDeadLetter ? this.deadLetters : this.inboxes).push(message);
    const [from, to] = [shardOfAddress(message.from), shardOfAddress(message.to)];
    this.#unshare(from, to);
    const bySender = this.#channels.get(to) ?? new Map<number, NumberedMessage[]>();
    this.#channels.set(to, bySender);
    const channel = bySender.get(from);
    if (channel === undefined) bySender.set(from, [message]);
    else channel.push(message);
    this.#count(to, message, 1);
  }

  /** Returns the oldest messages for shard `to`, from the shards that `isServed` accepts. */
  batchFor(to: number, isServed: (shard: number) => boolean): NumberedMessage[] {
    const { batchCountMax, batchLengthMax } = messageLimits;
    const batch: NumberedMessage[] = [];
    let length = 0;
    for (const [from, channel] of this.#channels.get(to) ?? []) {
      if (!isServed(from)) continue;
      for (const message of channel) {
        batch.push(message);
        length += lengthOf(message);
        if (batch.length === batchCountMax || length >= batchLengthMax) return batch;
      }
    }
    return batch;
  }

  /** Removes the messages from shard `from` to shard `to` that are numbered up to `number`. */
  confirm([from, to, number]: Watermark): void {
    this.#unshare(from, to);
    const bySender = this.#channels.get(to);
    const channel = bySender?.get(from);
    if (bySender === undefined || channel === undefined) return;
    let count = 0;
    while (count < channel.length && channel[count]!.number <= number) count++;
    for (const message of channel.splice(0, count)) this.#count(to, message, -1);
    // Round-robin: move this sender and destination to the end of their maps, for fairness.
    bySender.delete(from);
    if (channel.length > 0) bySender.set(from, channel);
    this.#channels.delete(to);
    if (bySender.size > 0) this.#channels.set(to, bySender);
  }

  /** Whether a message has been applied, so that another delivery is a duplicate. */
  isReceived(message: NumberedMessage): boolean {
    const isKnown = message.number <= (this.#watermarks.get(channelOf(message)) ?? 0);
    return isKnown || this.#base?.isReceived(message) === true;
  }

  markReceived(message: NumberedMessage): void {
    invariant(!this.isReceived(message), 'MessageAppliedOnce');
    this.#watermarks.set(channelOf(message), message.number);
  }

  restoreWatermark([from, to, number]: Watermark): void {
    this.#watermarks.set(to * shardCount + from, number);
  }

  /** Returns a copy of the undelivered messages that were sent by the given shards. */
  messages(isIncluded: (shard: number) => boolean = () => true): NumberedMessage[] {
    const waiting = [...this.#channels.values()].flatMap((bySender) =>
      [...bySender].flatMap(([from, channel]) => (isIncluded(from) ? channel : [])),
    );
    const parked = [this.inboxes, this.deadLetters].flatMap((queues) =>
      queues.receivers().flatMap((to) => (isIncluded(shardOfAddress(to)) ? queues.of(to) : [])),
    );
    return waiting.concat(parked);
  }

  /** Returns the oldest messages to and from an instance, from shards that `isServed` accepts. */
  messagesOf(address: string, isServed: (shard: number) => boolean, countMax: number) {
    const shard = shardOfAddress(address);
    const found = isServed(shard) ? this.inboxes.of(address).slice(0, countMax) : [];
    for (const [to, bySender] of this.#channels) {
      for (const [from, channel] of bySender) {
        if ((to !== shard && from !== shard) || !isServed(from)) continue;
        const matches = channel.filter((it) => it.to === address || it.from === address);
        for (const message of matches.slice(0, countMax)) found.push(message);
      }
    }
    return found.sort((a, b) => a.number - b.number).slice(0, countMax);
  }

  /** Returns the number of messages, and the log time of the oldest (`Infinity` if none). */
  backlog(destinations = this.destinations()): {
    readonly count: number;
    readonly oldestMs: number;
  } {
    let [count, oldestMs] = [0, Number.POSITIVE_INFINITY];
    for (const to of destinations) {
      for (const channel of this.#channels.get(to)!.values()) {
        count += channel.length;
        oldestMs = Math.min(oldestMs, sentAtMs(channel[0]!));
      }
    }
    return { count, oldestMs };
  }

  /** Returns a copy of the watermarks (highest received message numbers) of the given shards. */
  watermarks(isIncluded: (shard: number) => boolean = () => true): Watermark[] {
    const watermarks: Watermark[] = [];
    for (const [channel, number] of this.#watermarks) {
      const to = Math.floor(channel / shardCount);
      if (isIncluded(to)) watermarks.push([channel % shardCount, to, number]);
    }
    return watermarks;
  }

  drop(isDropped: (shard: number) => boolean): void {
    for (const queues of [this.inboxes, this.deadLetters])
      for (const to of queues.receivers()) if (isDropped(shardOfAddress(to))) queues.take(to);
    for (const watermark of watermarksOf(this.messages(isDropped))) this.confirm(watermark);
    for (const [from, to] of this.watermarks(isDropped)) {
      this.#watermarks.delete(to * shardCount + from);
    }
  }
}

function addTo<Key>(totals: Map<Key, number>, key: Key, amount: number): void {
  const total = (totals.get(key) ?? 0) + amount;
  if (total === 0) totals.delete(key);
  else totals.set(key, total);
}

/** Returns the last message number in `messages` for each pair of sending and receiving shard. */
export function watermarksOf(messages: readonly NumberedMessage[]): Watermark[] {
  const byChannel = new Map<number, Watermark>();
  for (const message of messages) {
    const [from, to] = [shardOfAddress(message.from), shardOfAddress(message.to)];
    byChannel.set(to * shardCount + from, [from, to, message.number]);
  }
  return [...byChannel.values()];
}

/**
 * Returns empty confirmations, which move the channels of a batch behind all others.
 *
 * If the receiver has refused the whole batch, its budget may have ended anywhere in it. Then only
 * the first channels move. Their number varies with `refusedAtMs`, because any fixed number could
 * leave a channel untried forever.
 */
export function rotationOf(batch: readonly NumberedMessage[], refusedAtMs?: number): Watermark[] {
  const channels = watermarksOf(batch).map(([from, to]): Watermark => [from, to, 0]);
  if (refusedAtMs === undefined) return channels;
  const hash = digestOf('', String(refusedAtMs)).low >>> 0;
  return channels.slice(0, 1 + (hash % channels.length));
}

export function isNumberedMessage(value: unknown): value is NumberedMessage {
  const { from, to, event, number } = Object(value) as Partial<NumberedMessage>;
  return [from, to, event].every((text) => typeof text === 'string') && Number.isFinite(number);
}

export function isWatermark(value: unknown): value is Watermark {
  return Array.isArray(value) && value.length === 3 && value.every(Number.isFinite);
}
