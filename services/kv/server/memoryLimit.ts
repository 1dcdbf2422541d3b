/**
 * Enforces `maxmemory`, the memory limit for the data.
 *
 * Front ends reject writes before proposing them, so a rejection is definite and no stored format
 * depends on the limit. If the state machine enforced the limit, the limit would have to be the
 * same on every server forever.
 *
 * Every server holds all the data, so the smallest limit must apply to all. Once a second, each
 * server reports to the leader whether it is full and receives the list of full servers. While that
 * list is not empty, every front end rejects growing writes. The leader's process answers this
 * query itself. A leader of an earlier release replies with an error, which counts as an empty
 * list.
 *
 * The limit is soft: about two seconds of writes can exceed it. Native clients ignore the limit,
 * and so do front ends of earlier releases. A server's limit is not enforced while it is down.
 */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import { bulkText, type Reply, replyType } from '../protocol/reply.js';
import type { DataMemory } from '../redis/commandPort.js';
import { CommandReader, encodeCommand, reservedOpcodes } from '../store/kvCommand.js';

const pollIntervalMs = 1_000;
/** How long the leader remembers that a server reported being full, in ms. */
const fullReportTtlMs = 5_000;
/**
 * A server that has logged being full does not log it again until its memory use has first fallen
 * below the limit by this fraction.
 */
const logHysteresis = 0.1;

export interface MemoryLimitOptions {
  readonly id: ServerId;
  /** The memory limit for the data, in bytes. 0 means no limit. */
  readonly maxBytes: number;
  /** Returns the memory used by the data. */
  readonly usedBytes: () => number;
  readonly clock: Clock;
  /** Sends a query to the leader. `done` receives undefined if there is no reply. */
  readonly queryLeader: (query: Uint8Array, done: (reply: Reply | undefined) => void) => void;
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
  readonly #fullUntilMs = new Map<ServerId, number>();
  /** The other servers that are over their memory limit, according to the leader's latest reply. */
  #otherFullServers: readonly ServerId[] = [];
  #hasLoggedFull = false;
  #isStopped = false;
  #cancelNextPoll: Cancel | undefined;

  constructor(options: MemoryLimitOptions) {
    this.#options = options;
    this.maxBytes = options.maxBytes;
  }

  get usedBytes(): number {
    return this.#options.usedBytes();
  }

  get isFull(): boolean {
    return this.#otherFullServers.length > 0 || this.#isFullHere;
  }

  /** The servers known to exceed their limits. */
  get fullServers(): readonly ServerId[] {
    return this.#isFullHere
      ? [this.#options.id, ...this.#otherFullServers]
      : this.#otherFullServers;
  }

  /** Polls the leader until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    this.logIfNewlyFull();
    const { id, clock, queryLeader } = this.#options;
    const query = encodeFullServersQuery(id, this.#isFullHere);
    queryLeader(query, (reply) => {
      if (reply !== undefined)
        this.#otherFullServers = decodeFullServers(reply).filter((other) => other !== id);
      if (!this.#isStopped)
        this.#cancelNextPoll = clock.schedule(pollIntervalMs, () => this.start());
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextPoll?.();
  }

  /** Wraps a state machine so that this object answers the query for full servers. */
  wrap<M extends Pick<StateMachine<Uint8Array, Reply, Uint8Array, Reply>, 'query'>>(
    stateMachine: M,
  ): M {
    const isFullServersQuery = (query: Uint8Array) => query[0] === reservedOpcodes.fullServers;
    return {
      ...stateMachine,
      query: (query: Uint8Array) =>
        isFullServersQuery(query) ? this.#handleQuery(query) : stateMachine.query!(query),
    };
  }

  #handleQuery(query: Uint8Array): Reply {
    const nowMs = this.#options.clock.monotonicMs();
    const reader = new CommandReader(query);
    const id = decoder.decode(reader.field());
    if (reader.flags === 0) this.#fullUntilMs.delete(id);
    else this.#fullUntilMs.set(id, nowMs + fullReportTtlMs);
    for (const [other, untilMs] of this.#fullUntilMs)
      if (untilMs <= nowMs) this.#fullUntilMs.delete(other);
    return bulkText([...this.#fullUntilMs.keys()].join(','));
  }

  get #isFullHere(): boolean {
    return this.maxBytes > 0 && this.usedBytes > this.maxBytes;
  }

  logIfNewlyFull(): void {
    const { maxBytes, usedBytes } = this;
    if (this.#isFullHere && !this.#hasLoggedFull) {
      const usage = `the data takes ${usedBytes} bytes of memory, and maxmemory is ${maxBytes}`;
      this.#options.report(`${usage}: writes that add data are refused; delete keys, or raise it`);
      this.#hasLoggedFull = true;
    } else if (usedBytes < maxBytes * (1 - logHysteresis)) {
      this.#hasLoggedFull = false;
    }
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Encodes the query that asks which servers of a group are over their memory limit. The query also
 * tells the leader whether server `id` is over its own limit.
 */
export function encodeFullServersQuery(id: ServerId, isFull: boolean): Uint8Array {
  return encodeCommand(reservedOpcodes.fullServers, Number(isFull), encoder.encode(id));
}

/** Decodes the reply to the query from `encodeFullServersQuery`. */
export function decodeFullServers(reply: Reply): readonly ServerId[] {
  if (reply[0] !== replyType.bulk || reply.length === 1) return [];
  return decoder.decode(reply.subarray(1)).split(',');
}
