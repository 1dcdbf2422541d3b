/**
 * Keeps the recent messages of each subscribed process, and answers its polls
 * (`../redis/pubSub/pubSub.ts`).
 *
 * The feed is not replicated, but every server derives the same one from the log. A process can
 * therefore continue at any server from the position that it has reached.
 */
import { finalVersion, VersionedWatches } from '../../../actors/applying/versionedWatches.js';
import type { GroupHooks } from '../../platform/host/group/groupStateMachine.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import type { StoreEvent } from '../store/commands/storeEvent.js';
import type { KvStateMachine } from '../store/kvStore.js';
import {
  decodePoll,
  encodePollResult,
  endOfEntry,
  type FeedItem,
  type FeedPosition,
  gapReply,
  isBefore,
  type Poll,
  pollOpcode,
} from '../store/messagePoll.js';
import type { KeyWatchesOptions } from './keyWatches.js';

/** The memory limit for one process's queued messages, including those shared with other queues. */
const queueBytesMax = 64 * 1024 * 1024;
const itemOverheadBytes = 256;
/** The soft size limit for a response. A response ends with the first item that exceeds it. */
const responseBytesMax = 1024 * 1024;

interface QueuedItem extends FeedPosition {
  readonly item: FeedItem;
  readonly bytes: number;
}

class Queue {
  readonly items: QueuedItem[] = [];
  /** The position of the latest item that has been dropped. */
  lastDropped = endOfEntry(0);
  #bytes = 0;

  /** The position of the latest item. */
  get last(): FeedPosition {
    return this.items.at(-1) ?? this.lastDropped;
  }

  add(index: number, item: FeedItem): void {
    const { last } = this;
    const bytes =
      itemOverheadBytes + ('topic' in item ? item.topic.length + item.message.length : 0);
    this.items.push({ index, ordinal: last.index === index ? last.ordinal + 1 : 0, item, bytes });
    this.#bytes += bytes;
    if (this.#bytes > queueBytesMax) this.dropWhile(() => this.#bytes > 0.75 * queueBytesMax);
  }

  dropWhile(isDropped: (item: QueuedItem) => boolean): void {
    let count = 0;
    for (const item of this.items) {
      if (!isDropped(item)) break;
      this.#bytes -= item.bytes;
      this.lastDropped = { index: item.index, ordinal: item.ordinal };
      count++;
    }
    this.items.splice(0, count);
  }
}

export interface MessageFeedOptions extends KeyWatchesOptions {
  readonly store: Pick<KvStateMachine, 'whenEmitted'>;
}

class MessageFeed {
  readonly #options: MessageFeedOptions;
  readonly #queues = new Map<string, Queue>();
  /** The pending polls, by process. A queue's version is the log index of its latest item. */
  readonly #polls = new VersionedWatches<string>();
  /** The index of the entry that is being applied. */
  #index = 0;
  /** The log index after which the feed starts. Undefined between a restore and the next entry. */
  #baseIndex: number | undefined = 0;
  #isNotifying = false;

  constructor(options: MessageFeedOptions) {
    this.#options = options;
    options.store.whenEmitted((event) => this.#record(event));
  }

  beginEntry(index: number): void {
    this.#index = index;
    this.#baseIndex ??= index - 1;
  }

  onRestored(): void {
    this.#queues.clear();
    this.#baseIndex = undefined;
    // End the polls once the server has the snapshot's index, because they may have missed items.
    this.#options.clock.defer(() => {
      for (const id of this.#polls.topics()) this.#polls.publish(id, finalVersion);
    });
  }

  /** Returns the response to a poll, without waiting. */
  read(poll: Poll): Reply {
    return this.#news(poll) ?? encodePollResult({ items: [], end: poll.after });
  }

  /** Returns the response to a poll, or undefined if there is nothing new. */
  #news({ id, after }: Poll): Reply | undefined {
    const { lastApplied } = this.#options.server();
    const { items, lastDropped: dropped } = this.#queues.get(id) ?? new Queue();
    if (isBefore(after, dropped) || isBefore(after, endOfEntry(this.#baseIndex ?? lastApplied)))
      return gapReply;
    let start = items.length;
    while (start > 0 && isBefore(after, items[start - 1]!)) start--;
    if (start === items.length) return undefined;
    let end = start;
    for (let bytes = 0; end < items.length && bytes < responseBytesMax; end++)
      bytes += items[end]!.bytes;
    return encodePollResult({
      items: items.slice(start, end).map(({ item }) => item),
      end: end < items.length ? items[end - 1]! : endOfEntry(this.#index),
    });
  }

  watch(poll: Poll, answer: (reply: Reply) => void): () => void {
    const reply = this.#news(poll);
    if (reply !== undefined) {
      answer(reply);
      return () => {};
    }
    const { id, after } = poll;
    // A poll that has read only a part of an entry has not seen that entry's version.
    const seenIndex = isBefore(after, endOfEntry(after.index)) ? after.index - 1 : after.index;
    return this.#polls.wait(id, seenIndex, () => answer(this.read(poll)));
  }

  #record(event: StoreEvent): void {
    if (event.type === 'registrationExpired') return void this.#queues.delete(event.id);
    if (event.type === 'published') {
      const item = { topic: event.topic, message: event.message };
      for (const id of event.recipients) this.#queueOf(id).add(this.#index, item);
    } else {
      const queue = this.#queueOf(event.id);
      queue.dropWhile(({ index }) => index < event.receivedIndex);
      queue.add(this.#index, { sequence: event.sequence });
    }
    if (!this.#isNotifying) this.#options.clock.defer(() => this.#notify());
    this.#isNotifying = true;
  }

  #queueOf(id: string): Queue {
    return this.#queues.get(id) ?? this.#queues.set(id, new Queue()).get(id)!;
  }

  #notify(): void {
    this.#isNotifying = false;
    const server = this.#options.server();
    // Start a read to trigger heartbeats, so that the followers learn of the commit at once.
    if (server.isLeader) server.read(() => {});
    for (const id of this.#polls.topics())
      this.#polls.publish(id, this.#queues.get(id)?.last.index ?? 0);
  }
}

/** Returns the hooks that answer polls for messages. */
export function messageFeedHooks(options: MessageFeedOptions): GroupHooks {
  const feed = new MessageFeed(options);
  return {
    beforeApply: (entry) => feed.beginEntry(entry.index),
    answerQuery: (query) => (query[0] === pollOpcode ? feed.read(decodePoll(query)) : undefined),
    startWatch: (query, answer) =>
      query[0] === pollOpcode ? feed.watch(decodePoll(query), answer) : undefined,
    afterRestore: () => feed.onRestored(),
  };
}
