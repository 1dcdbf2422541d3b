/**
 * The leader's task that drops the tombstones beyond a feed's `keptBytes`, but not those that a
 * connected reader has yet to process.
 *
 * Readers report their cursors through the log (`client/feedProgress.ts`). The reports are soft
 * state, like leases: only the leader remembers them, and the replicated state changes only by its
 * command `trimFeed`. A new leader assumes a reader that needs every tombstone, until the real ones
 * have had time to report. A cursor covers all shards, so a report also protects those that arrive.
 *
 * Three limits bound the memory. A reader is forgotten if it makes no progress within a minute of a
 * change. No reader keeps a tombstone beyond an age that falls as memory runs out. And while memory
 * is short, a reader counts only if it has sent a report or a heartbeat in the last seconds, so the
 * group refuses no work for the sake of a reader that may not exist.
 */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { supports } from '../../../actors/capabilities.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import { partitionPoint } from '../../../machines/basics/arrays.js';
import { limits } from '../model/limits.js';
import { type Feed, type Tombstone, trimCountMax } from '../model/state/feeds.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import type { SystemCommand } from '../model/systemCommand.js';
import type { FeedReport } from '../reads/feeds/feedCursor.js';

/** `short` is in the last quarter of the limit, `full` above it, `exhausted` beyond its reserve. */
export type MemoryState = 'free' | 'short' | 'full' | 'exhausted';

const ageMsMax: Readonly<Record<MemoryState, number>> = {
  free: 3_600_000,
  short: 3_600_000,
  full: 60_000,
  exhausted: Number.NEGATIVE_INFINITY,
};
/** The id for all readers that the leader does not know. No log entry has this index. */
const unknownReader = 0;
/** Beyond this number of leases, idle readers share that of `unknownReader`. */
const leasesMax = 64;

interface Lease {
  /** By shard, the version after which the reader needs the tombstones. */
  readonly since: readonly number[];
  /** The feed's latest version at the time of the report. */
  readonly head: number;
  /** Whether the leader only assumes this reader, which has not reported within a lease. */
  readonly isAssumed: boolean;
  endMs: number;
  /** When the reader was last heard, or had its first reason to report. */
  heardMs: number;
}

/** The readers of one feed. */
class Readers {
  readonly #feed: Feed;
  readonly #serves: (shard: number) => boolean;
  readonly #leases = new Map<number, Lease>();
  /** The leases that have begun since the feed's latest change. */
  readonly #idle = new Set<Lease>();
  #head: number;

  constructor(feed: Feed, serves: (shard: number) => boolean, nowMs: number) {
    this.#feed = feed;
    this.#serves = serves;
    this.#head = feed.head;
    this.renew(unknownReader, () => 0, nowMs, true);
  }

  get hasReports(): boolean {
    for (const { isAssumed } of this.#leases.values()) if (!isAssumed) return true;
    return false;
  }

  /**
   * Without a position in a shard, the reader needs its future tombstones. In a shard that arrives
   * later, those may have any version, because each group counts for itself.
   */
  renew(
    reader: number,
    sinceOf: (shard: number) => number | undefined,
    nowMs: number,
    isAssumed = false,
  ): void {
    const { shards, head } = this.#feed;
    const since = shards.map((_, shard) => sinceOf(shard) ?? (this.#serves(shard) ? head : 0));
    const lease = { since, head, isAssumed, endMs: nowMs + limits.feedLeaseMs, heardMs: nowMs };
    this.#forget(reader);
    this.#leases.set(reader, lease);
    this.#idle.add(lease);
  }

  /** Returns false if the reader has no lease. */
  hear(reader: number, nowMs: number): boolean {
    const lease = this.#leases.get(reader);
    if (lease !== undefined) lease.heardMs = nowMs;
    return lease !== undefined;
  }

  /** An idle reader sends no reports, so its lease starts over with the change that wakes it. */
  noteChanges(nowMs: number): void {
    if (this.#head === this.#feed.head) return;
    this.#head = this.#feed.head;
    for (const lease of this.#idle)
      [lease.endMs, lease.heardMs] = [nowMs + limits.feedLeaseMs, nowMs];
    this.#idle.clear();
  }

  /** Ends the leases that have run out. Without a change, their readers may be idle and current. */
  expire(nowMs: number): void {
    const { head } = this.#feed;
    const ended = [...this.#leases].filter(([, { endMs }]) => endMs <= nowMs);
    for (const [reader] of ended) this.#forget(reader);
    for (const [reader, lease] of ended) {
      // Under its own id, the lease gives way to the reader's next report.
      const id = this.#leases.size < leasesMax ? reader : unknownReader;
      if (lease.head === head && !this.#leases.has(id))
        this.renew(id, () => undefined, nowMs, true);
    }
  }

  /** Returns the version up to which no reader that was heard since `fromMs` needs tombstones. */
  processedUntil(shard: number, fromMs: number): number {
    let revision = this.#feed.head;
    for (const { since, heardMs } of this.#leases.values())
      if (heardMs >= fromMs) revision = Math.min(revision, since[shard]!);
    return revision;
  }

  #forget(reader: number): void {
    this.#idle.delete(this.#leases.get(reader)!);
    this.#leases.delete(reader);
  }
}

export class FeedRetention {
  readonly #leader: LeaderContext<SystemCommand>;
  readonly #getStore: () => InstanceStore;
  readonly #getMemoryState: () => MemoryState;
  readonly #readers = new WeakMap<Feed, Readers>();
  /** No reader can read while a group is down, so the age of a tombstone counts from this time. */
  readonly #electedAtMs: number;
  /** The feeds with a command in flight. */
  readonly #trimming = new Set<Feed>();
  #isStopped = false;
  #cancelCheck: Cancel | undefined;

  constructor(
    leader: LeaderContext<SystemCommand>,
    getStore: () => InstanceStore,
    getMemoryState: () => MemoryState,
  ) {
    this.#leader = leader;
    this.#getStore = getStore;
    this.#getMemoryState = getMemoryState;
    this.#electedAtMs = leader.clock.wallMs();
    this.reconcile();
  }

  onProgress({ machine, reader, positions, isHeartbeat }: FeedReport): void {
    const feed = this.#getStore().feeds?.byMachine.get(machine);
    if (feed === undefined) return;
    const sinceOf = (shard: number): number | undefined =>
      positions[shard]!.epoch === '' ? undefined : positions[shard]!.since;
    const [readers, nowMs] = [this.#readersOf(feed), this.#leader.clock.monotonicMs()];
    if (!(isHeartbeat && readers.hear(reader, nowMs))) readers.renew(reader, sinceOf, nowMs);
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const { feeds, semanticsLevel } = this.#getStore();
    if (feeds === undefined || !supports(semanticsLevel, 'feedReaders')) return;
    for (const feed of feeds.byMachine.values()) {
      const isOverfull = feed.tombstoneBytes > feed.keptBytes;
      if (this.#readersOf(feed).hasReports || isOverfull)
        this.#cancelCheck ??= scheduleRetry(this.#leader.clock, 'background', this.#check);
      if (isOverfull && this.#getMemoryState() === 'exhausted') this.#trim(feed);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
  }

  readonly #check = (): void => {
    this.#cancelCheck = undefined;
    for (const feed of this.#getStore().feeds?.byMachine.values() ?? []) {
      this.#readersOf(feed).expire(this.#leader.clock.monotonicMs());
      this.#trim(feed);
    }
    this.reconcile();
  };

  #readersOf(feed: Feed): Readers {
    const nowMs = this.#leader.clock.monotonicMs();
    let readers = this.#readers.get(feed);
    if (readers === undefined) {
      readers = new Readers(feed, (shard) => this.#getStore().serves(shard), nowMs);
      this.#readers.set(feed, readers);
    }
    readers.noteChanges(nowMs);
    return readers;
  }

  /** Proposes to drop the tombstones that are beyond `keptBytes` and that no reader may keep. */
  #trim(feed: Feed): void {
    const { serves } = this.#getStore();
    if (this.#trimming.has(feed) || feed.excessBytes(serves) <= 0) return;
    const readers = this.#readersOf(feed);
    const [{ clock }, memory] = [this.#leader, this.#getMemoryState()];
    const keptFromMs = clock.wallMs() - ageMsMax[memory];
    const heardFromMs =
      memory === 'free' ? -Infinity : clock.monotonicMs() - limits.feedSilenceMsMax;
    const isOld = ({ atMs }: Tombstone): boolean => Math.max(atMs, this.#electedAtMs) < keptFromMs;
    let count = 0;
    const until = feed.shards.map(({ tombstones }, shard) => {
      if (!serves(shard)) return 0;
      const processed = readers.processedUntil(shard, heardFromMs);
      const end = partitionPoint(tombstones, (it) => it.version <= processed || isOld(it));
      count += end;
      return tombstones[end - 1]?.version ?? 0;
    });
    if (count === 0) return;
    this.#trimming.add(feed);
    this.#leader.propose({ kind: 'trimFeed', of: feed.machine, until }, (isApplied) =>
      this.#leader.clock.defer(() => {
        this.#trimming.delete(feed);
        if (isApplied && count > trimCountMax && !this.#isStopped) this.#trim(feed);
      }),
    );
  }
}
