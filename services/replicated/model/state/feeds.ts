/**
 * The replicated state behind feeds of changes. `reads/feeds/readFeed.ts` explains how it is read.
 *
 * The instances themselves are the feed, in the order of their versions. Each shard adds what they
 * cannot tell, and takes it along when it moves:
 *
 * - Tombstones: records of removed instances. The oldest give way beyond `keptBytes`, and the
 *   shard's `floor` remembers the highest version among those. The leader decides when, because it
 *   knows the readers (`leader/feedRetention.ts`). At feature level 9 they give way at once.
 * - Epochs, like the leader epochs of a replicated log. The first change in a Raft term begins an
 *   epoch, whose id is a hash of that entry's position and time. A restored cluster reissues
 *   versions, but in a new epoch. So an epoch and a version identify one point of one history.
 *
 * A command of the leader switches feeds on and off, so no server's own option affects this state.
 * No step depends on it, so a speculation runs without it.
 */
import type { UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { sha1Hex } from '../../../../actors/basics/sha1.js';
import { supports } from '../../../../actors/capabilities.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { digestOf, formatDigest, type Instance, parseAddress } from './instance.js';
import { bytesPerCharacter } from './instanceBytes.js';
import { type IndexedStore, RevisionIndex } from './revisionIndex.js';
import { shardCount, shardOfAddress } from './shardMapping.js';

/** The `keptBytes` of each feed, by the stored name of its machine. */
export type FeedSettings = readonly (readonly [machine: string, keptBytes: number])[];

export type FeedEntry = Pick<UpcomingEntry, 'index' | 'term' | 'stampMs'>;

export type Removal =
  | {
      readonly type: 'expired';
      readonly key: string;
      readonly text: string;
      readonly release: number;
    }
  | { readonly type: 'forgotten'; readonly key: string }
  | { readonly type: 'erased'; readonly keyHash: string };

export type Tombstone = Removal & { readonly version: number; readonly atMs: number };

type EndedEpoch = readonly [id: string, firstVersion: number, lastVersion: number];

interface ShardHistory {
  readonly floor: number;
  readonly epochs: readonly EndedEpoch[];
  readonly tombstoneCount: number;
  /** A move leaves it out. */
  readonly leftAt?: number;
}

/** A line of a snapshot or of a move. Only a snapshot has `feed`. */
export interface FeedRecord {
  readonly feed?: Pick<Feed, 'machine' | 'keptBytes' | 'term' | 'epoch' | 'head'>;
  readonly tombstone?: readonly [machine: string, shard: number, Tombstone];
  readonly feedShard?: readonly [machine: string, shard: number, ShardHistory];
}

/** The part of `InstanceStore` that feeds use. */
interface FeedStore extends IndexedStore {
  feeds: Feeds | undefined;
  readonly isSpeculative: boolean;
  readonly semanticsLevel: number;
  readonly revision: number;
  readonly serves: (shard: number) => boolean;
  reserveRevision(): number;
}

/** How many ended epochs a shard remembers. */
const epochsMax = 64;
const tombstoneOverheadBytes = 160;
/** How many tombstones one command `trimFeed` drops. */
export const trimCountMax = 5_000;

/** Returns the hash that stands for a key after its erasure. */
export function keyHashOf(key: string): string {
  // JSON escapes lone surrogates, which UTF-8 would make equal.
  return sha1Hex(encoder.encode(JSON.stringify(key)));
}

function bytesOf(removal: Removal): number {
  const { length } = removal.type === 'erased' ? removal.keyHash : removal.key;
  const stateLength = removal.type === 'expired' ? removal.text.length : 0;
  return tombstoneOverheadBytes + bytesPerCharacter * (length + stateLength);
}

class FeedShard {
  /** A reader must have seen the removals up to this version, because their records are gone. */
  floor = 0;
  /** The version at which the shard last left this group. Only `epochs` covers earlier ones. */
  leftAt = 0;
  epochs: readonly EndedEpoch[] = [];
  /** In the order of their versions. */
  tombstones: Tombstone[] = [];
  bytes = 0;
}

/** The feed of one machine in one group. */
export class Feed {
  readonly machine: string;
  readonly shards: readonly FeedShard[] = Array.from({ length: shardCount }, () => new FeedShard());
  readonly index: RevisionIndex;
  keptBytes = 0;
  /** The current epoch, and its Raft term. */
  epoch = '';
  term = -1;
  /** The version of the latest change. The changes of other machines do not raise it. */
  head = 0;
  tombstoneBytes = 0;

  constructor(machine: string, store: FeedStore) {
    this.machine = machine;
    this.index = new RevisionIndex(machine, store);
  }

  /** Whether the shard's present state descends from the one at this epoch and version. */
  descendsFrom(shard: number, epoch: string, revision: number): boolean {
    const { leftAt, epochs } = this.shards[shard]!;
    if (epoch === this.epoch && leftAt <= revision) return revision <= this.head;
    return epochs.some(
      ([id, first, last]) => id === epoch && first <= revision && revision <= last,
    );
  }

  /** Returns the shard's epochs as they are once the current one has ended. */
  endedEpochsOf({ epochs, leftAt }: FeedShard): readonly EndedEpoch[] {
    return [...epochs.slice(1 - epochsMax), [this.epoch, leftAt, this.head]];
  }

  advance(revision: number, { index, term, stampMs }: FeedEntry): void {
    if (term !== this.term) {
      if (this.epoch !== '')
        for (const shard of this.shards) shard.epochs = this.endedEpochsOf(shard);
      const origin = [this.epoch, index, term, stampMs, revision].join();
      this.epoch = formatDigest(digestOf(origin, this.machine));
      this.term = term;
    }
    this.head = Math.max(this.head, revision);
  }

  add(shard: FeedShard, tombstone: Tombstone): void {
    // A move can repeat a record if the source's feeds are switched between two chunks.
    if (tombstone.version <= (shard.tombstones.at(-1)?.version ?? 0)) return;
    shard.tombstones.push(tombstone);
    this.#count(shard, bytesOf(tombstone));
  }

  discard(shard: FeedShard, isDiscarded: (tombstone: Tombstone) => boolean): void {
    for (const it of shard.tombstones) if (isDiscarded(it)) this.#count(shard, -bytesOf(it));
    shard.tombstones = shard.tombstones.filter((it) => !isDiscarded(it));
  }

  /** Returns the bytes of tombstones beyond `keptBytes`. A moving shard does not count. */
  excessBytes(serves: (shard: number) => boolean): number {
    return this.shards.reduce((sum, it, n) => sum + (serves(n) ? it.bytes : 0), -this.keptBytes);
  }

  /**
   * Drops the oldest tombstones beyond `keptBytes`. With `until`, it drops at most `trimCountMax`,
   * and in each shard only those up to the given version. A moving shard does not change.
   */
  trim(serves: (shard: number) => boolean, until?: readonly number[]): void {
    if (this.tombstoneBytes <= this.keptBytes) return;
    const bytesMax = this.tombstoneBytes - this.excessBytes(serves);
    const served = [...this.shards.keys()].filter((shard) => serves(shard));
    const oldestMs = (shard: number): number => {
      const oldest = this.shards[shard]!.tombstones[0];
      return oldest && oldest.version <= (until?.[shard] ?? Infinity) ? oldest.atMs : Infinity;
    };
    for (let left = until ? trimCountMax : Infinity; left > 0; left--) {
      if (this.tombstoneBytes <= bytesMax) return;
      const number = served.reduce((a, b) => (oldestMs(b) < oldestMs(a) ? b : a));
      if (oldestMs(number) === Infinity) return;
      const shard = this.shards[number]!;
      const oldest = shard.tombstones.shift()!;
      shard.floor = Math.max(shard.floor, oldest.version);
      this.#count(shard, -bytesOf(oldest));
    }
  }

  #count(shard: FeedShard, bytes: number): void {
    shard.bytes += bytes;
    this.tombstoneBytes += bytes;
  }
}

/** The feeds of one group. */
export class Feeds {
  readonly byMachine = new Map<string, Feed>();
  /** The entry that is being applied. */
  entry: FeedEntry = { index: 0, term: 0, stampMs: 0 };
  readonly #store: FeedStore;

  constructor(store: FeedStore) {
    this.#store = store;
  }

  /** Leaves the store with exactly these feeds. Of two settings for a machine, the last counts. */
  static configure(store: FeedStore, settings: FeedSettings, entry: FeedEntry): void {
    if (store.isSpeculative) return;
    const feeds = new Feeds(store);
    feeds.entry = entry;
    for (const [machine, keptBytes] of new Map(settings)) {
      const feed = store.feeds?.byMachine.get(machine) ?? new Feed(machine, store);
      if (feed.epoch === '') feed.advance(store.revision, entry);
      const hasShrunk = keptBytes < feed.keptBytes;
      feed.keptBytes = keptBytes;
      if (hasShrunk) feeds.#trimAtLevel9(feed);
      feeds.byMachine.set(machine, feed);
    }
    store.feeds = settings.length > 0 ? feeds : undefined;
  }

  /** Restores a line of a snapshot or of a move. Returns false if it does not belong to a feed. */
  static restore(store: FeedStore, { feed: fields, tombstone, feedShard }: FeedRecord): boolean {
    if (fields !== undefined) {
      const restored = Object.assign(new Feed(fields.machine, store), fields);
      (store.feeds ??= new Feeds(store)).byMachine.set(fields.machine, restored);
      return true;
    }
    const [machine = '', number = 0, value] = tombstone ?? feedShard ?? [];
    const feed = store.feeds?.byMachine.get(machine);
    const shard = feed?.shards[number];
    if (shard === undefined || value === undefined) return false;
    if ('type' in value) feed!.add(shard, value);
    // A shard that lacks a tombstone does not get its epochs, so its earlier cursors expire.
    else if (value.tombstoneCount === shard.tombstones.length)
      Object.assign(shard, {
        floor: value.floor,
        epochs: value.epochs,
        leftAt: value.leftAt ?? shard.leftAt,
      });
    return true;
  }

  get settings(): FeedSettings {
    return [...this.byMachine].map(([machine, { keptBytes }]) => [machine, keptBytes]);
  }

  get bytes(): number {
    let bytes = 0;
    for (const feed of this.byMachine.values()) bytes += feed.tombstoneBytes + feed.index.bytes;
    return bytes;
  }

  bytesOfShard(shard: number): number {
    return [...this.byMachine.values()].reduce((sum, it) => sum + it.shards[shard]!.bytes, 0);
  }

  onChange(instance: Instance): void {
    const feed = this.#feedOf(instance.address);
    feed?.advance(instance.version, this.entry);
    feed?.index.add(instance);
  }

  /** Call it with the removal's version as that of the store. */
  onRemoval(instance: Instance, type: 'expired' | 'forgotten'): void {
    const { address, release: machinesVersion } = instance;
    if (this.#feedOf(address) === undefined) return;
    const { key } = parseAddress(address);
    this.#record(
      address,
      type === 'expired'
        ? { type, key, text: instance.text, release: machinesVersion }
        : { type, key },
    );
  }

  /** Replaces the tombstones of a key by one that has only its hash. */
  onErasure(address: string): void {
    const feed = this.#feedOf(address);
    if (feed === undefined) return;
    const { key } = parseAddress(address);
    const keyHash = keyHashOf(key);
    feed.discard(feed.shards[shardOfAddress(address)]!, (it) =>
      it.type === 'erased' ? it.keyHash === keyHash : it.key === key,
    );
    this.#record(address, { type: 'erased', keyHash });
  }

  /** Makes the arrival or departure of shards a change, which wakes the readers. */
  onMove(): void {
    const revision = this.#store.reserveRevision();
    for (const feed of this.byMachine.values()) feed.advance(revision, this.entry);
  }

  /** If the shards return without their records, as after the loss of a group, no cursor fits. */
  dropShards(first: number, last: number): void {
    this.onMove();
    for (const feed of this.byMachine.values()) {
      for (let number = first; number <= last; number++) {
        const shard = feed.shards[number]!;
        feed.discard(shard, () => true);
        feed.index.drop(number);
        [shard.leftAt, shard.epochs] = [feed.head, []];
      }
    }
  }

  *recordsOfShard(number: number, purpose: 'snapshot' | 'move'): Generator<FeedRecord> {
    for (const [machine, feed] of this.byMachine) {
      const shard = feed.shards[number]!;
      const { floor, leftAt, epochs, tombstones } = shard;
      for (const tombstone of tombstones) yield { tombstone: [machine, number, tombstone] };
      const past = purpose === 'move' ? { epochs: feed.endedEpochsOf(shard) } : { epochs, leftAt };
      if (floor > 0 || leftAt > 0 || past.epochs.length > 0)
        yield {
          feedShard: [machine, number, { floor, ...past, tombstoneCount: tombstones.length }],
        };
    }
  }

  /** Returns the lines of a snapshot. They must be restored after the instances. */
  freeze(): readonly FeedRecord[] {
    const records: FeedRecord[] = [];
    for (const { machine, keptBytes, term, epoch, head } of this.byMachine.values())
      records.push({ feed: { machine, keptBytes, term, epoch, head } });
    for (let shard = 0; shard < shardCount; shard++)
      for (const record of this.recordsOfShard(shard, 'snapshot')) records.push(record);
    return records;
  }

  #feedOf(address: string): Feed | undefined {
    return this.byMachine.get(address.slice(0, address.indexOf('/')));
  }

  #record(address: string, removal: Removal): void {
    const feed = this.#feedOf(address)!;
    const { revision } = this.#store;
    feed.advance(revision, this.entry);
    feed.add(feed.shards[shardOfAddress(address)]!, {
      ...removal,
      version: revision,
      atMs: this.entry.stampMs,
    });
    this.#trimAtLevel9(feed);
  }

  #trimAtLevel9(feed: Feed): void {
    const { semanticsLevel, serves } = this.#store;
    if (!supports(semanticsLevel, 'feedReaders')) feed.trim(serves);
  }
}
