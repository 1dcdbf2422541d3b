/**
 * `maxmemory`: how much memory the data may take, and who refuses what would add to it.
 *
 * The fronts refuse, before anything is proposed. So a refusal is definite, and no format knows of
 * it. In the state machine the limit would have to be the same on every server, for ever.
 *
 * Every server holds all of the data, and the smallest would die of what the others let in. So each
 * server tells the leader once a second whether it is beyond its limit, and is told who is; while
 * anybody is, every front refuses. This is a query that the leader's process answers itself, and
 * not from the state; a leader of an earlier release answers with an error, which says of nobody.
 *
 * So the data can grow beyond a limit by what is let in during about two seconds, by commands of
 * native clients and of fronts of earlier releases, and while the full server is away.
 */
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/entry.js';
import type { DataMemory } from './redis/commandPort.js';
import { bulkText, type Reply, replyType } from './redis/reply.js';
import { CommandReader, encodeCommand, fullServersOpcode } from './store/kvCommand.js';

const askMs = 1_000;
/** Who has not said so again by then is full no more, or down, ms. */
const fullMs = 5_000;
/** It is told again that this server is full only after there was so much room, as a part. */
const roomAgain = 0.1;

export interface MemoryLimitOptions {
  readonly id: ServerId;
  /** 0: none. */
  readonly maxBytes: number;
  /** What the data takes. */
  readonly usedBytes: () => number;
  readonly clock: Clock;
  /** Has the leader answer a query; without an answer it gives undefined. */
  readonly ask: (query: Uint8Array, done: (reply: Reply | undefined) => void) => void;
  /** Told in a line what a person should know of. */
  readonly report: (line: string) => void;
}

export class MemoryLimit implements DataMemory {
  readonly maxBytes: number;
  readonly #options: MemoryLimitOptions;
  /** Of the leader: who has said that it is full, and until when that counts, monotonic ms. */
  readonly #told = new Map<ServerId, number>();
  /** The other servers that are full, as the leader has said last. */
  #others: readonly ServerId[] = [];
  #isReported = false;
  #isStopped = false;
  #cancel: Cancel | undefined;

  constructor(options: MemoryLimitOptions) {
    this.#options = options;
    this.maxBytes = options.maxBytes;
  }

  get usedBytes(): number {
    return this.#options.usedBytes();
  }

  get isFull(): boolean {
    return this.#others.length > 0 || this.#isFullHere;
  }

  /** The servers that are known to be beyond their limits. */
  get fullServers(): readonly ServerId[] {
    return this.#isFullHere ? [this.#options.id, ...this.#others] : this.#others;
  }

  /** Begins to ask, until `stop`. */
  start(): void {
    if (this.#isStopped) return;
    this.#reportOnce();
    const { id, clock, ask } = this.#options;
    const query = askWhoIsFull(id, this.#isFullHere);
    ask(query, (reply) => {
      if (reply !== undefined) this.#others = serversIn(reply).filter((other) => other !== id);
      if (!this.#isStopped) this.#cancel = clock.schedule(askMs, () => this.start());
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** The state machine, beside which this answers what the other servers ask the leader. */
  beside<M extends Pick<StateMachine<Uint8Array, Reply, Uint8Array, Reply>, 'query'>>(
    stateMachine: M,
  ): M {
    const isOurs = (query: Uint8Array) => query[0] === fullServersOpcode;
    return {
      ...stateMachine,
      query: (query: Uint8Array) =>
        isOurs(query) ? this.#answer(query) : stateMachine.query!(query),
    };
  }

  #answer(query: Uint8Array): Reply {
    const nowMs = this.#options.clock.monotonicMs();
    const reader = new CommandReader(query);
    const id = text.decode(reader.field());
    if (reader.flags === 0) this.#told.delete(id);
    else this.#told.set(id, nowMs + fullMs);
    for (const [other, untilMs] of this.#told) if (untilMs <= nowMs) this.#told.delete(other);
    return bulkText([...this.#told.keys()].join(','));
  }

  get #isFullHere(): boolean {
    return this.maxBytes > 0 && this.usedBytes > this.maxBytes;
  }

  #reportOnce(): void {
    const { maxBytes, usedBytes } = this;
    if (this.#isFullHere && !this.#isReported) {
      const why = `the data takes ${usedBytes} bytes of memory, and maxmemory is ${maxBytes}`;
      this.#options.report(`${why}: what would add to it is refused; delete keys, or raise it`);
      this.#isReported = true;
    } else if (usedBytes < maxBytes * (1 - roomAgain)) {
      this.#isReported = false;
    }
  }
}

const utf8 = new TextEncoder();
const text = new TextDecoder();

/** The query for the servers of a group that are full; `id` says of itself whether it is one. */
export function askWhoIsFull(id: ServerId, isFull: boolean): Uint8Array {
  return encodeCommand(fullServersOpcode, Number(isFull), utf8.encode(id));
}

/** What it answers. */
export function serversIn(reply: Reply): readonly ServerId[] {
  if (reply[0] !== replyType.bulk || reply.length === 1) return [];
  return text.decode(reply.subarray(1)).split(',');
}
