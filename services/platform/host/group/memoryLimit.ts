/**
 * Enforces `maxmemory`, the memory limit for the data.
 *
 * A front end rejects writes before proposing them while a server is full. What is already in
 * flight is stopped by the leader, which puts a ceiling into log entries (`dataCeiling.ts`). No
 * replicated state depends on the limit, so it may differ between servers, and change at any time.
 *
 * Every server holds all the data, so the smallest limit must apply to all. Once a second, each
 * server reports to the leader whether it is full and receives the list of full servers. While that
 * list is not empty, every front end rejects growing writes. The leader's process answers this
 * query itself. A leader of an earlier release replies with an error, which counts as an empty
 * list.
 *
 * Each report also says how much room the server has left, so that other groups stop moving slots
 * to this one before it is full (`freeMemoryFor`).
 *
 * Below feature level 5 there is no ceiling: writes in flight and those of native clients can
 * exceed the limit. A server's limit is not enforced while it is down, or while it replays its log
 * after a start: the replay may pass through a time when the memory was full.
 */

import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { ProcessMemory } from '../../operations/memory/processMemory.js';
import type { DataMemory } from '../../redis/commandPort.js';
import {
  CommandReader,
  commandFromFields,
  reservedOpcodes,
} from '../../redis/protocol/commandEncoding.js';
import { bulkText, type Reply, replyType } from '../../redis/protocol/reply.js';
import type { DestinationReport } from '../../sharding/shards/moves/destinations.js';
import type { GroupHooks } from './groupStateMachine.js';

/** How long the leader remembers a server's report, in ms. */
const reportTtlMs = 5_000;
/**
 * Incoming slots may fill this fraction of the memory limit. The rest is left for client writes.
 */
const moveFillFraction = 0.9;
/** A full server logs that state again only after usage drops this fraction below the limit. */
const logHysteresis = 0.1;
/** Starts the field with `belowLimitBytes`. Release 0.3.0 takes it for the name of a group. */
const belowLimitPrefix = 'free=';

export interface MemoryLimitOptions {
  readonly id: ServerId;
  /** The memory limit for the data, in bytes. 0 means no limit. */
  readonly maxBytes: number;
  /** Returns the memory used by the data. */
  readonly usedBytes: () => number;
  /** Returns the part of `usedBytes` that belongs to this server's group. Default: all. */
  readonly groupBytes?: () => number;
  /** A second limit, for the part of `usedBytes` that `heapBytes` returns. Default: none. */
  readonly heapBytesMax?: number | undefined;
  readonly heapBytes?: () => number;
  /** Says what a full server refuses, and what frees memory. Default: for keys. */
  readonly whenFull?: () => string | undefined;
  /** Returns the groups that share this process's memory. */
  readonly hostedGroups?: () => readonly string[];
  /** Whether `usedBytes` counts data of the past, because a log is replayed. Default: false. */
  readonly isReplaying?: () => boolean;
  /** Returns this server's Raft term. */
  readonly term: () => number;
  readonly clock: Clock;
  /** Sends a query to the leader. `done` receives undefined if there is no reply. */
  readonly queryLeader: (query: Uint8Array, done: (reply: Reply | undefined) => void) => void;
  /** Logs a one-line notice for the operator. */
  readonly report: (line: string) => void;
}

/** The bytes that a server has free for incoming slots, and the groups that its process hosts. */
interface FreeMemory {
  readonly bytes: number;
  readonly groups: readonly string[];
  /** The bytes up to the limit itself; negative above it. Release 0.3.0 does not report them. */
  readonly belowLimitBytes?: number | undefined;
}

/** A server's latest report, as the leader keeps it. */
interface MemoryReport {
  readonly isFull: boolean;
  /** The term in which the report arrived. */
  readonly term: number;
  /** The server's free memory. Undefined if it has no limit, or runs an earlier release. */
  readonly room: FreeMemory | undefined;
  /** When the report arrived, in monotonic ms, and the leader's own memory use at that time. */
  readonly receivedMs: number;
  readonly usedBytes: number;
  readonly groupBytes: number;
}

export class MemoryLimit implements DataMemory, GroupHooks {
  #maxBytes: number;
  readonly #options: MemoryLimitOptions;
  /** On the leader: the latest report of each server. */
  readonly #reports = new Map<ServerId, MemoryReport>();
  /** The other servers that are over their memory limit, according to the leader's latest reply. */
  #otherFullServers: readonly ServerId[] = [];
  /** The other servers' reports that have `belowLimitBytes`. Every write reads this list. */
  #limitReports: readonly MemoryReport[] = [];
  #ownGroupCount: number | undefined;
  #hasLoggedFull = false;
  #isStopped = false;
  #cancelNextPoll: Cancel | undefined;

  constructor(options: MemoryLimitOptions) {
    this.#options = options;
    this.#maxBytes = options.maxBytes;
  }

  get maxBytes(): number {
    return this.#maxBytes;
  }

  /** The limit in force: `maxBytes`, or less if more data of the same kind fills the heap first. */
  get limitBytes(): number {
    const { heapBytesMax, heapBytes } = this.#options;
    const onHeap = heapBytesMax === undefined ? 0 : heapBytes!();
    if (onHeap === 0) return this.#maxBytes;
    return Math.min(this.#maxBytes, Math.floor((this.usedBytes / onHeap) * heapBytesMax!));
  }

  /** Both limits of this process, and what its groups use of them. Undefined without a limit. */
  get own(): ProcessMemory | undefined {
    if (this.#maxBytes === 0) return undefined;
    const { heapBytesMax = Number.POSITIVE_INFINITY, heapBytes } = this.#options;
    return {
      limit: { bytes: this.#maxBytes, heapBytes: heapBytesMax },
      used: { bytes: this.usedBytes, heapBytes: heapBytes?.() ?? 0 },
      groupCount: this.#groupCount,
    };
  }

  get #groupCount(): number {
    return (this.#ownGroupCount ??= Math.max(1, this.#options.hostedGroups?.().length ?? 1));
  }

  get startupMaxBytes(): number {
    return this.#options.maxBytes;
  }

  /** Changes this server's limit. The other servers learn of it with its next report. */
  setMaxBytes(bytes: number): void {
    if (bytes === this.#maxBytes) return;
    this.#options.report(`a client changed maxmemory from ${this.#maxBytes} to ${bytes} bytes`);
    this.#maxBytes = bytes;
  }

  get usedBytes(): number {
    return this.#options.usedBytes();
  }

  get isFull(): boolean {
    return this.#otherFullServers.length > 0 || this.#isSelfFull;
  }

  /** The servers known to exceed their limits. */
  get fullServers(): readonly ServerId[] {
    return this.#isSelfFull
      ? [this.#options.id, ...this.#otherFullServers]
      : this.#otherFullServers;
  }

  /**
   * On the leader: the least memory that any server of the group has left, in bytes. It is negative
   * if a server is above its limit, and infinite if none has a limit.
   */
  get leastFreeBytes(): number {
    const { usedBytes: readUsedBytes, groupBytes = readUsedBytes } = this.#options;
    const usedBytes = readUsedBytes();
    let leastBytes = this.maxBytes === 0 ? Number.POSITIVE_INFINITY : this.limitBytes - usedBytes;
    const ownGroupBytes = groupBytes();
    for (const report of this.#limitReports) {
      // Assume that the follower's data has changed as much as the leader's since its report.
      const growth = Math.max(usedBytes - report.usedBytes, ownGroupBytes - report.groupBytes);
      leastBytes = Math.min(leastBytes, report.room!.belowLimitBytes! - growth);
    }
    return leastBytes;
  }

  /** On the leader: the most groups that share the memory of any of this group's servers. */
  get groupCountMax(): number {
    let count = this.#groupCount;
    for (const { room } of this.#limitReports) count = Math.max(count, room!.groups.length);
    return count;
  }

  /** Polls the leader until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    this.logIfNewlyFull();
    this.#forgetOldReports();
    const { id, clock, queryLeader } = this.#options;
    const room = this.#ownFreeMemory;
    const query = this.#options.isReplaying?.()
      ? encodeFullServersQuery(id, false, room && { ...room, belowLimitBytes: undefined })
      : encodeFullServersQuery(id, this.#isSelfFull, room);
    queryLeader(query, (reply) => {
      if (reply !== undefined)
        this.#otherFullServers = decodeFullServers(reply).filter((other) => other !== id);
      if (!this.#isStopped)
        this.#cancelNextPoll = scheduleRetry(clock, 'background', () => this.start());
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextPoll?.();
  }

  /** Handles the query about which servers exceed their memory limit, and no other query. */
  answerQuery(query: Uint8Array): Reply | undefined {
    return query[0] === reservedOpcodes.fullServers ? this.#handleQuery(query) : undefined;
  }

  /**
   * On the leader: returns the smallest free memory among the group's servers for slots arriving
   * from the group `source`, or undefined if there is no limit. Processes that also host `source`
   * are skipped, because a move frees as much of their memory as it uses. The result is 0 until all
   * `followers` have reported.
   */
  freeMemoryFor(source: string, followers: readonly ServerId[]): DestinationReport['room'] {
    this.#forgetOldReports();
    const unreportedServer = followers.find((server) => !this.#reports.has(server));
    if (unreportedServer !== undefined)
      return { bytes: 0, server: unreportedServer, isPending: true };
    const { id, usedBytes, groupBytes = usedBytes } = this.#options;
    let leastFree: DestinationReport['room'];
    const consider = (server: ServerId, room: FreeMemory | undefined, growth: number) => {
      if (room === undefined || room.groups.includes(source)) return;
      const bytes = Math.max(0, room.bytes - growth);
      if (leastFree === undefined || bytes < leastFree.bytes) leastFree = { bytes, server };
    };
    consider(id, this.#ownFreeMemory, 0);
    for (const [server, report] of this.#reports) {
      // Assume that the follower's data has grown as much as the leader's since its report.
      const growth = Math.max(this.usedBytes - report.usedBytes, groupBytes() - report.groupBytes);
      if (server !== id) consider(server, report.room, Math.max(0, growth));
    }
    return leastFree;
  }

  #handleQuery(query: Uint8Array): Reply {
    const { clock, usedBytes, groupBytes = usedBytes } = this.#options;
    const reader = new CommandReader(query);
    const fields: string[] = [];
    while (reader.hasMore) fields.push(decoder.decode(reader.field()));
    const [id = '', bytes, ...groups] = fields;
    const belowLimit = groups.at(-1)?.startsWith(belowLimitPrefix) ? groups.pop() : undefined;
    const belowLimitBytes = integerOrUndefined(Number(belowLimit?.slice(belowLimitPrefix.length)));
    this.#reports.set(id, {
      isFull: reader.flags !== 0,
      term: this.#options.term(),
      room: bytes === undefined ? undefined : { bytes: Number(bytes), groups, belowLimitBytes },
      receivedMs: clock.monotonicMs(),
      usedBytes: this.usedBytes,
      groupBytes: groupBytes(),
    });
    this.#forgetOldReports();
    const fullServers = [...this.#reports].filter(([, { isFull }]) => isFull);
    return bulkText(fullServers.map(([server]) => server).join(','));
  }

  #forgetOldReports(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const currentTerm = this.#options.term();
    // A report of an earlier term may have been corrected by one that went to another leader.
    for (const [server, { receivedMs, term }] of this.#reports)
      if (nowMs - receivedMs >= reportTtlMs || term !== currentTerm) this.#reports.delete(server);
    this.#limitReports = [...this.#reports].flatMap(([server, report]) =>
      server === this.#options.id || report.room?.belowLimitBytes === undefined ? [] : [report],
    );
    this.#ownGroupCount = undefined;
  }

  get #ownFreeMemory(): FreeMemory | undefined {
    if (this.maxBytes === 0) return undefined;
    const bytes = Math.max(0, Math.floor(this.limitBytes * moveFillFraction) - this.usedBytes);
    const groups = this.#options.hostedGroups?.() ?? [];
    return { bytes, groups, belowLimitBytes: Math.floor(this.limitBytes - this.usedBytes) };
  }

  get #isSelfFull(): boolean {
    return this.maxBytes > 0 && this.usedBytes > this.limitBytes;
  }

  logIfNewlyFull(): void {
    const { maxBytes, limitBytes, usedBytes } = this;
    if (this.#isSelfFull && !this.#hasLoggedFull) {
      const { report, whenFull } = this.#options;
      const advice = whenFull?.() ?? 'writes that add data are refused; delete keys';
      const [limit, setting] =
        limitBytes < maxBytes
          ? [`Node's heap lowers maxmemory to ${limitBytes}`, '--max-old-space-size']
          : [`maxmemory is ${maxBytes}`, '--maxmemory'];
      const usage = `the data takes ${usedBytes} bytes of memory, and ${limit}`;
      report(`${usage}: ${advice}, or raise ${setting}`);
      this.#hasLoggedFull = true;
    } else if (usedBytes < limitBytes * (1 - logHysteresis)) {
      this.#hasLoggedFull = false;
    }
  }
}

const integerOrUndefined = (value: number) => (Number.isSafeInteger(value) ? value : undefined);

/**
 * Encodes the query that asks which servers of a group are over their memory limit. The query also
 * tells the leader whether server `id` is over its own limit.
 */
export function encodeFullServersQuery(
  id: ServerId,
  isFull: boolean,
  room?: FreeMemory,
): Uint8Array {
  const texts = room === undefined ? [id] : [id, String(room.bytes), ...room.groups];
  if (room?.belowLimitBytes !== undefined) texts.push(belowLimitPrefix + room.belowLimitBytes);
  const fields = texts.map((text) => encoder.encode(text));
  return commandFromFields(reservedOpcodes.fullServers, Number(isFull), fields);
}

/** Decodes the reply to the query from `encodeFullServersQuery`. */
export function decodeFullServers(reply: Reply): readonly ServerId[] {
  if (reply[0] !== replyType.bulk || reply.length === 1) return [];
  return decoder.decode(reply.subarray(1)).split(',');
}
