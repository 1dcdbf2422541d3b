/**
 * Enforces `maxmemory`, the memory limit for the data.
 *
 * Front ends reject writes before proposing them, so a rejection is definite and no stored format
 * depends on the limit. In the state machine, the limit would have to be the same on every server
 * forever.
 *
 * Every server holds all the data, so the smallest limit must apply to all. Once a second, each
 * server reports to the leader whether it is full and receives the list of full servers. While that
 * list is not empty, every front end rejects growing writes. The leader's process answers this
 * query itself. A leader of an earlier release replies with an error, which counts as an empty
 * list.
 *
 * The limit is soft. It can be exceeded by about two seconds of writes, by native clients and front
 * ends of earlier releases, and while the full server is down.
 */
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/entry.js';
import type { DataMemory } from './redis/commandPort.js';
import { bulkText, type Reply, replyType } from './redis/reply.js';
import { CommandReader, encodeCommand, fullServersOpcode } from './store/kvCommand.js';

const askMs = 1_000;
/** How long the leader remembers a report of being full, in ms. */
const fullMs = 5_000;
/** Fraction of the limit that must be freed before being full is logged again. */
const roomAgain = 0.1;

export interface MemoryLimitOptions {
  readonly id: ServerId;
  /** 0 means no limit. */
  readonly maxBytes: number;
  /** Returns the memory used by the data. */
  readonly usedBytes: () => number;
  readonly clock: Clock;
  /** Sends a query to the leader. `done` receives undefined if there is no reply. */
  readonly ask: (query: Uint8Array, done: (reply: Reply | undefined) => void) => void;
  /** Logs a one-line notice for the operator. */
  readonly report: (line: string) => void;
}

export class MemoryLimit implements DataMemory {
  readonly maxBytes: number;
  readonly #options: MemoryLimitOptions;
  /**
   * On the leader: the servers that reported being full, and when each report expires (monotonic
   * ms).
   */
  readonly #told = new Map<ServerId, number>();
  /** The other full servers, according to the leader's latest reply. */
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

  /** The servers known to exceed their limits. */
  get fullServers(): readonly ServerId[] {
    return this.#isFullHere ? [this.#options.id, ...this.#others] : this.#others;
  }

  /** Polls the leader until `stop` is called. */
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

  /** Wraps a state machine so that this object answers the query for full servers. */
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
      this.#options.report(`${why}: writes that add data are refused; delete keys, or raise it`);
      this.#isReported = true;
    } else if (usedBytes < maxBytes * (1 - roomAgain)) {
      this.#isReported = false;
    }
  }
}

const utf8 = new TextEncoder();
const text = new TextDecoder();

/** Encodes the query for a group's full servers. It also reports whether server `id` is full. */
export function askWhoIsFull(id: ServerId, isFull: boolean): Uint8Array {
  return encodeCommand(fullServersOpcode, Number(isFull), utf8.encode(id));
}

/** Decodes the reply to that query. */
export function serversIn(reply: Reply): readonly ServerId[] {
  if (reply[0] !== replyType.bulk || reply.length === 1) return [];
  return text.decode(reply.subarray(1)).split(',');
}
