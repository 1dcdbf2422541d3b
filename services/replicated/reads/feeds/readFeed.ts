/**
 * Serves one group's part of a feed of changes (`client.changes`). The watches of single instances
 * are in `../changes`.
 *
 * A page has the tombstones of the served shards and then their instances, each in the order of
 * their versions. Tombstones go first, so that a long scan does not make the group keep them. That
 * preserves the order of a key's changes, because an instance is newer than its key's tombstones.
 * Below feature level 10 a page merges both, as the servers of earlier releases expect of a cursor.
 *
 * Pages are linearizable reads, so a position that this group cannot continue is never due to a
 * lagging server. A watch only wakes the reader.
 *
 * Invariant: if a position is accepted, the reader has the latest change of each key in that shard,
 * unless the change has a version above `after`. A move keeps this true, because it gives the
 * instances new versions above those of both groups.
 */
import { VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import { placeInHeap } from '../../../../actors/basics/binaryHeap.js';
import { supports } from '../../../../actors/capabilities.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { partitionPoint } from '../../../../machines/basics/arrays.js';
import type { InstanceCondition } from '../../../platform/operations/admin/actorAdmin.js';
import { limits } from '../../model/limits.js';
import { type PackedState, parseState } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import type { Feed, Tombstone } from '../../model/state/feeds.js';
import { conditionOf, parseAddress } from '../../model/state/instance.js';
import type { IndexEntry } from '../../model/state/revisionIndex.js';
import type { InstanceViews } from '../instanceViews.js';
import { allShards, listLimitMax } from '../listing/scanInstances.js';
import { formatCursor, type Position, parseCursor } from './feedCursor.js';

/** `of` is the stored name of the machine. */
export type FeedQuery = { readonly of: string } & (
  | { readonly feed: 'page'; readonly cursor: string; readonly limit: number }
  | { readonly feed: 'wait'; readonly head: number }
);

export interface WireChange {
  readonly type: 'changed' | Tombstone['type'];
  readonly version: number;
  readonly key?: string;
  readonly keyHash?: string;
  readonly state?: PackedState;
  readonly release?: number;
  readonly condition?: InstanceCondition;
}

/** The response to `wait`. */
export interface FeedStatus {
  readonly head: number;
  /** Differs as soon as a reader that has caught up could get another page, or an error. */
  readonly fingerprint: string;
}

export interface GroupPage extends FeedStatus {
  /** The shards that were read. `cursor` has their new positions. */
  readonly shards: readonly number[];
  readonly cursor: string;
  readonly changes: readonly WireChange[];
  readonly hasMore: boolean;
  /** Why the feed cannot continue from the cursor. */
  readonly expiry?: string;
}

/** How many instances one query may index, and how many entries it may examine. */
const workMax = 20_000;

export class FeedReads {
  readonly #views: InstanceViews;
  readonly #watches = new VersionedWatches<string>();

  constructor(views: InstanceViews) {
    this.#views = views;
  }

  read(query: FeedQuery): GroupPage | FeedStatus {
    const status = this.#statusOf(query.of);
    if (query.feed === 'wait') return status;
    const { of: machine, cursor, limit } = query;
    const { store } = this.#views;
    const feed = store.feeds?.byMachine.get(machine);
    const shards = allShards.filter(store.serves);
    const empty = { ...status, shards: [], cursor, changes: [], hasMore: false };
    if (feed === undefined) {
      if (shards.length > 0) this.#assertFeedIsComing(machine);
      return empty;
    }
    const positions = parseCursor(cursor);
    for (const shard of shards) {
      const expiry = expiryOf(feed, shard, positions[shard]!);
      if (expiry !== undefined) return { ...empty, expiry };
    }
    if (!feed.index.build(shards, workMax)) return { ...empty, hasMore: true };
    const page = new PageBuilder(limit, (item) =>
      'type' in item ? removalOf(item) : this.#changeOf(feed, item),
    );
    const fill = supports(store.semanticsLevel, 'feedReaders') ? fillRemovalsFirst : fillMerged;
    const until = fill(page, feed, shards, positions);
    const [{ changes }, { head }] = [page, feed];
    return { ...status, shards, cursor: formatCursor(positions), changes, hasMore: until < head };
  }

  watch(query: FeedQuery, respond: (response: object) => void): Cancel {
    if (query.feed !== 'wait') throw new Error('a page of a feed cannot be watched');
    const cancel = this.#watches.wait(query.of, query.head, () =>
      respond(this.#statusOf(query.of)),
    );
    this.reconcile();
    return cancel;
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    if (this.#watches.topicCount === 0) return;
    for (const machine of this.#watches.topics())
      this.#watches.publish(machine, this.#statusOf(machine).head);
  }

  #statusOf(machine: string): FeedStatus {
    const { feeds, servedHash } = this.#views.store;
    const { epoch = '', head = -1 } = feeds?.byMachine.get(machine) ?? {};
    return { head, fingerprint: `${epoch} ${head} ${servedHash}` };
  }

  #assertFeedIsComing(machine: string): void {
    const { codeVersions } = this.#views;
    if (!codeVersions.newest.feeds?.some(([name]) => name === machine)) {
      const remedy = 'add it to the option `feeds` of `replicate` on all servers';
      throw new Rejection('invalid', `${machine} has no feed of changes; ${remedy}`);
    }
  }

  #changeOf(feed: Feed, entry: IndexEntry): WireChange | undefined {
    const instance = feed.index.instanceOf(entry);
    if (instance === undefined) return undefined;
    const { address, version: revision, release: machinesVersion } = instance;
    const [{ key }, state] = [parseAddress(address), this.#views.storedStateOf(instance)];
    return {
      type: 'changed',
      key,
      version: revision,
      state,
      release: machinesVersion,
      condition: conditionOf(instance),
    };
  }
}

function removalOf(tombstone: Tombstone): WireChange {
  const { atMs: _, ...removal } = tombstone;
  if (removal.type !== 'expired') return removal;
  const { text, ...fields } = removal;
  return { ...fields, state: parseState(text), condition: 'normal' };
}

function expiryOf(feed: Feed, shard: number, { epoch, head, since }: Position): string | undefined {
  if (epoch === '') return undefined;
  if (!feed.descendsFrom(shard, epoch, head))
    return 'it belongs to another feed, the cluster was restored, or the leader changed too often';
  if (since < feed.shards[shard]!.floor)
    return 'the reader was away or too slow, and later removals have exceeded keptBytes';
  return undefined;
}

type Item = IndexEntry | Tombstone;

class PageBuilder {
  readonly changes: WireChange[] = [];
  readonly #countMax: number;
  readonly #changeOf: (item: Item) => WireChange | undefined;
  #length = 0;
  #work = 0;

  constructor(limit: number, changeOf: (item: Item) => WireChange | undefined) {
    this.#countMax = Math.min(limit, listLimitMax);
    this.#changeOf = changeOf;
  }

  /** Adds items while there is room. Returns the version up to which the page has them all. */
  add(runs: readonly Run[], head: number): number {
    let until = 0;
    for (const item of merge(runs)) {
      const isFull =
        this.changes.length >= this.#countMax ||
        this.#length >= limits.responseLengthMax ||
        this.#work++ >= workMax;
      // Tombstones from different groups can share a version, and a position cannot separate them.
      if (isFull && item.version > until) return until;
      until = item.version;
      const change = this.#changeOf(item);
      if (change === undefined) continue;
      this.changes.push(change);
      this.#length += JSON.stringify(change).length;
    }
    return head;
  }
}

/** Fills a page and advances the positions. Returns the version up to which it has all changes. */
type Fill = (
  page: PageBuilder,
  feed: Feed,
  shards: readonly number[],
  positions: Position[],
) => number;

const fillRemovalsFirst: Fill = (page, feed, shards, positions) => {
  const { epoch, head } = feed;
  const tombstones = shards.map((shard) => {
    const { after, since } = positions[shard]!;
    return runAfter(feed.shards[shard]!.tombstones, after > 0 ? since : -after);
  });
  const instances = shards.map((it) => runAfter(feed.index.entriesOf(it), positions[it]!.after));
  const removedUntil = page.add(tombstones, head);
  const until = tombstones.every(hasEnded) ? page.add(instances, head) : 0;
  for (const shard of shards) {
    const before = positions[shard]!;
    const scannedUntil = Math.max(before.after, until);
    const after = scannedUntil > 0 ? scannedUntil : Math.min(before.after, -removedUntil);
    const since = before.epoch === '' ? head : Math.max(before.since, removedUntil);
    positions[shard] = { epoch, head, after, since };
  }
  return until;
};

const fillMerged: Fill = (page, feed, shards, positions) => {
  const { epoch, head } = feed;
  const runs = shards.flatMap((shard) =>
    [feed.index.entriesOf(shard), feed.shards[shard]!.tombstones].map((items) =>
      runAfter(items, positions[shard]!.after),
    ),
  );
  const until = page.add(runs, head);
  for (const shard of shards) {
    const before = positions[shard]!;
    const after = Math.max(before.after, until);
    const since = before.epoch === '' ? head : Math.max(before.since, after);
    positions[shard] = { epoch, head, after, since };
  }
  return until;
};

/** Items in the order of their versions, and the first one that is not consumed yet. */
interface Run {
  readonly items: readonly Item[];
  next: number;
}

function runAfter(items: readonly Item[], revision: number): Run {
  return { items, next: partitionPoint(items, (it) => it.version <= revision) };
}

const hasEnded = ({ items, next }: Run): boolean => next === items.length;
const versionOf = ({ items, next }: Run): number => items[next]?.version ?? Infinity;
const isEarlier = (a: Run, b: Run): boolean => versionOf(a) < versionOf(b);

/** Iterates over the items in the order of their versions. Asking for the next one consumes one. */
function* merge(runs: readonly Run[]): Generator<Item> {
  const heap = runs.filter((run) => !hasEnded(run)).sort((a, b) => versionOf(a) - versionOf(b));
  for (let run = heap[0]; run !== undefined && !hasEnded(run); run = heap[0]) {
    yield run.items[run.next]!;
    run.next++;
    placeInHeap(heap, 0, run, isEarlier);
  }
}
