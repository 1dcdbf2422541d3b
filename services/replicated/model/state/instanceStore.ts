/**
 * Stores the replicated state: the instances with their indexes, the receipts of commands, the
 * messages between instances, and the counters that all instances share. Everything but the
 * counters belongs to one shard (`shards.ts`).
 */

import { placeInHeap } from '../../../../actors/basics/binaryHeap.js';
import { floorLevel, supports } from '../../../../actors/capabilities.js';
import type { DropReason } from '../../../../actors/failedActors.js';
import { pushAll } from '../../../../machines/basics/arrays.js';
import { limits } from '../limits.js';
import type { FeedRecord, Feeds } from './feeds.js';
import { FieldIndex, type IndexedFields } from './fieldIndex.js';
import { Histories, type StoredHistory } from './histories.js';
import { IdleInstances } from './idleInstances.js';
import { Receipts } from './ids/receipts.js';
import {
  type Activity,
  addDigests,
  createInstance,
  emptyDigest,
  firesAtMs,
  type Instance,
  liveActivitiesOf,
  liveTimersOf,
  mixBits,
  parseAddress,
  type StateDigest,
  subtractDigests,
  type Timer,
} from './instance.js';
import { bytesPerCharacter, finishedBytesOf, heapBytesOf, inboxBytesOf } from './instanceBytes.js';
import { InstanceIndex } from './instanceIndex.js';
import { type NumberedMessage, Outbox, type Watermark } from './outbox.js';
import { textIn } from './patchedText.js';
import { RateLedger, type RateRecord } from './rateLedger.js';
import {
  pageCount,
  pageIndexOf,
  pagesPerShard,
  shardCount,
  shardOfAddress,
} from './shardMapping.js';
import type { StoredCharts } from './storedCharts.js';

interface Page {
  /** The copy-on-write generation that owns this page. Later generations copy it before writing. */
  readonly generation: number;
  readonly instances: Map<string, Instance>;
}

export interface FrozenTable {
  readonly size: number;
  readonly digest: StateDigest;
  instances(): Iterable<Instance>;
}

/** A copy-on-write map of instances: after `freeze`, each page is copied on its first write. */
export class InstanceTable {
  #pages: (Page | undefined)[] = [];
  #pagesGeneration = 0;
  #generation = 0;
  #size = 0;
  #digest = emptyDigest;
  #readerCount = 0;

  /** Whether a frozen view is being read. */
  get hasReaders(): boolean {
    return this.#readerCount > 0;
  }

  get size(): number {
    return this.#size;
  }

  /** The sum of the digests of all instances. */
  get digest(): StateDigest {
    return this.#digest;
  }

  get(address: string): Instance | undefined {
    return this.#pages[pageIndexOf(address)]?.instances.get(address);
  }

  /** Stores an instance, and returns the one that it replaces. */
  put(instance: Instance): Instance | undefined {
    const page = this.#writablePage(pageIndexOf(instance.address));
    const before = page.get(instance.address);
    page.set(instance.address, instance);
    if (before === undefined) this.#size++;
    else this.#digest = subtractDigests(this.#digest, before.digest);
    this.#digest = addDigests(this.#digest, instance.digest);
    return before;
  }

  /** Replaces an instance with an equal one. A frozen view may see either, so no page is copied. */
  substitute(instance: Instance): void {
    this.#pages[pageIndexOf(instance.address)]!.instances.set(instance.address, instance);
  }

  remove({ address, digest }: Instance): void {
    if (!this.#writablePage(pageIndexOf(address)).delete(address)) return;
    this.#size--;
    this.#digest = subtractDigests(this.#digest, digest);
  }

  /** Iterates over the instances without copying them. The table must not change meanwhile. */
  instances(): Iterable<Instance> {
    return instancesOf(this.#pages);
  }

  instancesOfShard(shard: number): Iterable<Instance> {
    return instancesOf(this.#pages.slice(shard * pagesPerShard, (shard + 1) * pagesPerShard));
  }

  /**
   * Collects the instances of whole pages, starting at `firstPage`, until it has at least
   * `countMin` instances. Also returns the index of the next page, or undefined after the last
   * page. An instance never moves to another page.
   */
  pagesFrom(
    firstPage: number,
    countMin: number,
  ): { instances: Instance[]; next: number | undefined } {
    const instances: Instance[] = [];
    for (let page = firstPage; page < pageCount; page++) {
      if (instances.length >= countMin) return { instances, next: page };
      pushAll(instances, this.#pages[page]?.instances.values() ?? []);
    }
    return { instances, next: undefined };
  }

  /** Returns an immutable view in constant time. */
  freeze(): FrozenTable {
    this.#generation++;
    const pages = this.#pages;
    return { size: this.#size, digest: this.#digest, instances: () => this.#read(pages) };
  }

  *#read(pages: readonly (Page | undefined)[]): Generator<Instance> {
    this.#readerCount++;
    try {
      yield* instancesOf(pages);
    } finally {
      this.#readerCount--;
    }
  }

  #writablePage(pageIndex: number): Map<string, Instance> {
    if (this.#pagesGeneration !== this.#generation) {
      this.#pages = this.#pages.slice();
      this.#pagesGeneration = this.#generation;
    }
    const page = this.#pages[pageIndex];
    if (page?.generation === this.#generation) return page.instances;
    const instances = new Map(page?.instances);
    this.#pages[pageIndex] = { generation: this.#generation, instances };
    return instances;
  }
}

function* instancesOf(pages: readonly (Page | undefined)[]): Generator<Instance> {
  for (const page of pages) if (page !== undefined) yield* page.instances.values();
}

export interface QueuedTimer {
  readonly address: string;
  readonly timer: Timer;
}

interface HeapEntry extends QueuedTimer {
  position: number;
}

/**
 * A priority queue of the timers of all instances, ordered by deadline and then by sequence number,
 * so the order is the same on every server.
 *
 * It is a binary heap with an index from timer number to position, so a cancelled timer is removed
 * immediately.
 */
export class TimerQueue {
  readonly #heap: HeapEntry[] = [];
  readonly #byNumber = new Map<number, HeapEntry>();

  get length(): number {
    return this.#heap.length;
  }

  get earliest(): QueuedTimer | undefined {
    return this.#heap[0];
  }

  /** Iterates over the timers in firing order, lazily. The queue must not change meanwhile. */
  *inOrder(): Generator<QueuedTimer, undefined> {
    const frontier = new TimerQueue();
    for (let next = this.earliest; next !== undefined; next = frontier.earliest) {
      yield next;
      frontier.#remove(next.timer);
      const left = 2 * this.#byNumber.get(next.timer.number)!.position + 1;
      for (const child of this.#heap.slice(left, left + 2)) frontier.#add(child);
    }
  }

  /** Returns the first `count` timers that remove finished instances. It reads all timers once. */
  nextRemovals(count: number): readonly QueuedTimer[] {
    const firstOf = (timers: QueuedTimer[]): QueuedTimer[] =>
      timers.sort((a, b) => (isBefore(a, b) ? -1 : 1)).slice(0, count);
    let candidates: QueuedTimer[] = [];
    let last: QueuedTimer | undefined;
    for (const queued of this.#heap) {
      if (queued.timer.event !== undefined || (last && isBefore(last, queued))) continue;
      if (candidates.push(queued) < 2 * count) continue;
      candidates = firstOf(candidates);
      last = candidates.at(-1);
    }
    return firstOf(candidates);
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const oldTimers = liveTimersOf(before);
    const newTimers = liveTimersOf(after);
    if (oldTimers === newTimers) return;
    for (const timer of missingFrom(newTimers, oldTimers)) this.#remove(timer);
    for (const timer of newTimers) {
      if (!this.#byNumber.has(timer.number)) this.#add({ address: after!.address, timer });
    }
  }

  #add({ address, timer }: QueuedTimer): void {
    const entry = { address, timer, position: this.#heap.length };
    this.#byNumber.set(timer.number, entry);
    placeInHeap(this.#heap, entry.position, entry, firesBefore, setPosition);
  }

  #remove({ number }: Timer): void {
    const position = this.#byNumber.get(number)?.position;
    if (position === undefined) return;
    this.#byNumber.delete(number);
    const last = this.#heap.pop()!;
    if (last.timer.number === number) return;
    placeInHeap(this.#heap, position, last, firesBefore, setPosition);
  }
}

/** V8 does not treat an exported binding as a constant. */
const firesBefore = isBefore;

const setPosition = (entry: HeapEntry, position: number): void => {
  entry.position = position;
};

export function isBefore({ timer: a }: QueuedTimer, { timer: b }: QueuedTimer): boolean {
  return (firesAtMs(a) - firesAtMs(b) || a.dueMs - b.dueMs || a.number - b.number) < 0;
}

/** Returns the items that `list` lacks, in linear time. */
function missingFrom<T>(list: readonly T[], items: readonly T[]): readonly T[] {
  if (list.length === 0 || items.length === 0) return items;
  if (list.length <= 4) return items.filter((item) => !list.includes(item));
  const present = new Set(list);
  return items.filter((item) => !present.has(item));
}

export interface StoreCounters {
  /** The sequence number of the latest change to any instance. */
  readonly version: number;
  /** The highest timer or activity number assigned so far. */
  readonly lastNumber: number;
  /** The version of the machines; 0 before the first command. */
  readonly release: number;
  readonly rules: number;
  readonly upgradedFrom?: number | undefined;
  readonly charts?: StoredCharts | undefined;
  readonly tokenOffset?: number | undefined;
  /** The sequence number of the latest message that was added to the outbox. */
  readonly lastMessage?: number | undefined;
  readonly droppedMessages?: DropCounts | undefined;
  readonly lastRestore?: Restore | undefined;
}

/** A restore from a backup. A watcher at a lower `version` may have seen changes that are lost. */
export interface Restore {
  readonly tag: string;
  readonly version: number;
}

export type DropCounts = Readonly<Partial<Record<DropReason, number>>>;

export interface FrozenInstanceStore extends StoreCounters {
  readonly table: FrozenTable;
  /** The lines that hold the receipts. */
  readonly receipts: Iterable<string>;
  readonly messages: readonly NumberedMessage[];
  readonly watermarks: readonly Watermark[];
  readonly rates: Iterable<RateRecord>;
  readonly histories: Iterable<StoredHistory>;
  readonly feeds?: readonly FeedRecord[] | undefined;
}

export interface NextInstance extends Omit<Instance, 'version' | 'digest'> {
  readonly lastNumber: number;
}

/** Returns the work of reading or writing an instance once. */
export function workOf(instance: Pick<Instance, 'text' | 'timers' | 'activities'>): number {
  const { timers, activities } = instance;
  return textIn(instance).length + limits.workPerItem * (1 + timers.length + activities.length);
}

const initialCounters: StoreCounters = { version: 0, lastNumber: 0, release: 0, rules: 1 };

export type InstanceTableView = Pick<InstanceTable, 'instances' | 'instancesOfShard' | 'pagesFrom'>;

export class InstanceStore {
  /** Whether this is a throwaway view, whose changes no watcher may see. */
  readonly isSpeculative: boolean = false;
  readonly #table = new InstanceTable();
  readonly #timerQueue = new TimerQueue();
  readonly activities: ActivityIndex;
  #index: InstanceIndex | undefined;
  /** Undefined if no machine has an indexed field. */
  fieldIndex: FieldIndex | undefined;
  /** Undefined if no machine has a feed of changes. */
  feeds: Feeds | undefined;
  #idle: IdleInstances | undefined;
  #rates: RateLedger | undefined;
  #instanceHeapBytes = 0;
  protected inboxBytes: number;
  /** The memory of the instances that wait for `finalKeptMs` to pass. */
  finishedBytes = 0;
  /** Called after each change of an instance. */
  onChange: ((address: string) => void) | undefined;
  /** Set for the empty store that stands in for dropped instances during a restore. */
  isPlaceholder = false;
  /** In a throwaway view: the memory that its changes will add. */
  uncommittedBytes = 0;
  /** In a throwaway view: the group's free memory without its changes, once that has been read. */
  freeBytes: number | undefined;
  readonly histories: Histories;
  readonly receipts: Receipts;
  readonly outbox: Outbox;
  /** The shards that this group does not own, or is moving away. They must not change. */
  readonly #unservedShards: Set<number>;
  /** The previous machine version while instances are being upgraded, and otherwise 0. */
  upgradedFrom: number;
  /**
   * Added to the log index of an activity's claim to give its fencing token. The offset keeps
   * tokens increasing when a shard migrates to a group with a shorter log, and after a restore.
   */
  tokenOffset: number;
  /** The version of the machines that the log uses; 0 before the log's first command. */
  machinesVersion: number;
  /** The version of the step semantics; see `semanticsVersions.ts`. */
  semanticsLevel: number;
  /** The structure of the charts. Undefined until the first step at feature level 6. */
  charts: StoredCharts | undefined;
  /** How many messages this group has dropped. Undefined until it drops one at feature level 9. */
  droppedMessages: DropCounts | undefined;
  lastRestore: Restore | undefined;
  /** The addresses of failed instances, in the order in which this server saw them fail. */
  readonly failed = new Set<string>();
  /** The work of the current log entry; see `limits.workPerEntryMax`. Snapshots omit it. */
  work = 0;
  /** The budget of the current log entry. */
  workMax: number = limits.workPerEntryMax;
  /** A hash of the set of shards that this group serves. */
  servedHash: number;
  #revision: number;
  #lastNumber: number;

  /** With `base`, the activities, receipts and messages start as a view of those of `base`. */
  constructor(counters: StoreCounters = initialCounters, base?: InstanceStore) {
    this.activities = new ActivityIndex(base && ((number) => this.#inheritedAddress(base, number)));
    this.receipts = new Receipts(base?.receipts);
    this.histories = base?.histories ?? new Histories();
    this.outbox = new Outbox(base?.outbox);
    this.#unservedShards = base === undefined ? new Set() : base.#unservedShards;
    this.inboxBytes = base === undefined ? 0 : base.inboxBytes;
    this.servedHash = base?.servedHash ?? 0;
    const { version: revision, lastNumber, release: machinesVersion, rules: level } = counters;
    this.upgradedFrom = counters.upgradedFrom ?? 0;
    this.tokenOffset = counters.tokenOffset ?? 0;
    this.outbox.lastNumber = counters.lastMessage ?? 0;
    this.#revision = revision;
    this.#lastNumber = lastNumber;
    this.machinesVersion = machinesVersion;
    this.semanticsLevel = level;
    this.charts = counters.charts;
    this.droppedMessages = counters.droppedMessages;
    this.lastRestore = counters.lastRestore;
  }

  /** It is created on demand, because each speculation creates a store that needs none. */
  get index(): InstanceIndex {
    return (this.#index ??= new InstanceIndex());
  }

  /** In a throwaway view, it starts empty. */
  get rates(): RateLedger {
    return (this.#rates ??= new RateLedger());
  }

  get idle(): IdleInstances {
    return (this.#idle ??= new IdleInstances({
      get: (address) => this.#table.get(address),
      substitute: (instance) => this.#table.substitute(instance),
      sharedLabelOf: (instance) => this.index.sharedLabelOf(instance),
      isFrozen: () => this.#table.hasReaders,
    }));
  }

  /** Whether the entries are those of a release that this one only replays. */
  get isBelowFloor(): boolean {
    return this.semanticsLevel < floorLevel;
  }

  /** Whether the log may use the commands and fields of feature level 4. */
  get hasActorSystems(): boolean {
    return this.semanticsLevel >= 4;
  }

  /** Whether the log uses version 5 of the step semantics, which bounds the cost of an entry. */
  get isBounded(): boolean {
    return supports(this.semanticsLevel, 'boundedSteps');
  }

  /** Whether only the leader runs the machines, and the log holds the results of their steps. */
  get logsResults(): boolean {
    return supports(this.semanticsLevel, 'loggedResults');
  }

  /** Whether the current log entry must leave its remaining optional steps to later entries. */
  get isOverBudget(): boolean {
    return this.work >= this.workMax;
  }

  #inheritedAddress(base: InstanceStore, activityNumber: number): string | undefined {
    const address = base.activities.get(activityNumber);
    const activities = address === undefined ? undefined : liveActivitiesOf(this.get(address));
    return activities?.some(({ number }) => number === activityNumber) ? address : undefined;
  }

  readonly serves = (shard: number): boolean => !this.#unservedShards.has(shard);

  get servesAnyShard(): boolean {
    return this.#unservedShards.size < shardCount;
  }

  get servedFraction(): number {
    return 1 - this.#unservedShards.size / shardCount;
  }

  isServed(address: string): boolean {
    return this.#unservedShards.size === 0 || this.serves(shardOfAddress(address));
  }

  /** Sets the shards that this group serves. The timers of all other shards are suspended. */
  setServed(serves: (shard: number) => boolean): void {
    for (let shard = 0; shard < shardCount; shard++) {
      const isServed = serves(shard);
      if (isServed === this.serves(shard)) continue;
      this.servedHash ^= mixBits(shard + 1);
      if (isServed) this.#unservedShards.delete(shard);
      else this.#unservedShards.add(shard);
      for (const instance of this.#table.instancesOfShard(shard)) {
        if (isServed) this.#timerQueue.change(undefined, instance);
        else this.#timerQueue.change(instance, undefined);
      }
    }
  }

  raiseCounters({
    version: revision,
    lastNumber,
  }: Pick<StoreCounters, 'version' | 'lastNumber'>): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#lastNumber = Math.max(this.#lastNumber, lastNumber);
  }

  /** Call it while the store is empty. */
  indexFields(fields: IndexedFields | undefined): void {
    this.fieldIndex = fields?.size ? new FieldIndex(fields) : undefined;
  }

  /** The memory that the store takes, in bytes. */
  get bytes(): number {
    return this.heldBytes + bytesPerCharacter * this.histories.length;
  }

  /** The memory without that of the histories, which give way to other data. */
  get heldBytes(): number {
    return this.#objectBytes + this.idle.bytes + this.receipts.bytes;
  }

  /** The part of `heldBytes` that stays on the JavaScript heap. */
  get heapBytes(): number {
    return this.#objectBytes + this.idle.heapBytes + this.receipts.heapBytes;
  }

  /** The memory of the messages that wait in the outbox, or for paused or failed instances. */
  get backlogBytes(): number {
    return bytesPerCharacter * (this.outbox.length + this.outbox.parkedLength) + this.inboxBytes;
  }

  get #objectBytes(): number {
    const indexBytes = (this.fieldIndex?.bytes ?? 0) + (this.feeds?.bytes ?? 0);
    const { length, parkedLength } = this.outbox;
    const rateBytes = this.#rates?.bytes ?? 0;
    return (
      this.#instanceHeapBytes + rateBytes + indexBytes + bytesPerCharacter * (length + parkedLength)
    );
  }

  get instanceCount(): number {
    return this.#table.size;
  }

  get timerCount(): number {
    return this.#timerQueue.length;
  }

  get revision(): number {
    return this.#revision;
  }

  get lastNumber(): number {
    return this.#lastNumber;
  }

  get digest(): StateDigest {
    return this.#table.digest;
  }

  get(address: string): Instance | undefined {
    return this.#table.get(address);
  }

  get table(): InstanceTableView {
    return this.#table;
  }

  get timerQueue(): Pick<TimerQueue, 'earliest' | 'inOrder' | 'nextRemovals'> {
    return this.#timerQueue;
  }

  hasDueTimer(logTimeMs: number): boolean {
    const { earliest } = this.#timerQueue;
    return earliest !== undefined && firesAtMs(earliest.timer) <= logTimeMs;
  }

  earliestTimer(): { readonly instance: Instance; readonly timer: Timer } | undefined {
    const pending = this.#timerQueue.earliest;
    if (pending === undefined) return undefined;
    return { instance: this.#table.get(pending.address)!, timer: pending.timer };
  }

  /**
   * Stores a new state of an instance. `version` is given if it was reserved earlier. `known` is an
   * instance that was made of the same draft before.
   */
  change(next: NextInstance, revision = this.reserveRevision(), known?: Instance): Instance {
    const {
      address,
      timers,
      activities,
      failure,
      reason,
      pause,
      release: machinesVersion,
      layout,
    } = next;
    this.work += workOf(next);
    this.#lastNumber = next.lastNumber;
    const fields = {
      address,
      version: revision,
      text: textIn(next),
      timers,
      activities,
      failure,
      reason,
      pause,
      parent: next.parent,
      calls: next.calls,
      release: machinesVersion,
      layout,
    };
    const isKnown =
      known?.version === revision &&
      known.release === machinesVersion &&
      known.pause === pause &&
      known.calls === next.calls &&
      known.parent === next.parent;
    const instance = isKnown ? known : createInstance(fields);
    this.put(instance);
    return instance;
  }

  reserveRevision(): number {
    return ++this.#revision;
  }

  put(instance: Instance): void {
    const before = this.#table.put(instance);
    if (this.isServed(instance.address)) this.#timerQueue.change(before, instance);
    this.activities.change(before, instance);
    this.index.change(before, instance);
    this.fieldIndex?.change(before, instance);
    this.#instanceHeapBytes += heapBytesOf(instance) - heapBytesOf(before);
    this.inboxBytes += inboxBytesOf(instance.pause) - inboxBytesOf(before?.pause);
    this.finishedBytes += finishedBytesOf(instance) - finishedBytesOf(before);
    this.feeds?.onChange(instance);
    this.idle.change(before, instance);
    if (instance.failure === undefined) this.failed.delete(instance.address);
    else this.failed.add(instance.address);
    this.onChange?.(instance.address);
  }

  remove(instance: Instance): void {
    this.#revision++;
    this.#timerQueue.change(instance, undefined);
    this.activities.change(instance, undefined);
    this.index.change(instance, undefined);
    this.fieldIndex?.change(instance, undefined);
    this.#instanceHeapBytes -= heapBytesOf(instance);
    this.inboxBytes -= inboxBytesOf(instance.pause);
    // The instance may have become idle since the caller read it.
    const stored = this.#table.get(instance.address);
    this.#table.remove(instance);
    this.finishedBytes -= finishedBytesOf(stored);
    this.idle.change(stored, undefined);
    this.histories.delete(instance.address);
    this.failed.delete(instance.address);
    this.onChange?.(instance.address);
  }

  get counters(): StoreCounters {
    return {
      version: this.#revision,
      lastNumber: this.#lastNumber,
      release: this.machinesVersion,
      rules: this.semanticsLevel,
      charts: this.charts,
      upgradedFrom: this.upgradedFrom,
      tokenOffset: this.tokenOffset,
      lastMessage: this.outbox.lastNumber,
      droppedMessages: this.droppedMessages,
      lastRestore: this.lastRestore,
    };
  }

  /** Returns an immutable view of the store for a snapshot. It copies the outbox and the feeds. */
  freeze(): FrozenInstanceStore {
    return {
      ...this.counters,
      table: this.#table.freeze(),
      receipts: this.receipts.freeze(),
      messages: this.outbox.messages(),
      watermarks: this.outbox.watermarks(),
      rates: this.rates.freeze(),
      histories: this.histories.freeze(),
      feeds: this.feeds?.freeze(),
    };
  }
}

/** Maps the number of each pending activity to the address of its instance. */
export class ActivityIndex {
  readonly #addresses = new Map<number, string>();
  /** The activities that began, changed or ended since the last `takeChanges`. Leader only. */
  #changedNumbers: number[] | undefined;

  /** The numbers of the activities with one machine and source. A throwaway view has none. */
  readonly bySource = new Map<string, Set<number>>();
  /** The numbers of the activities that each worker holds. */
  readonly byWorker = new Map<string, Set<number>>();
  /** The workers whose activities have changed. The reader clears the set. */
  readonly changedWorkers = new Set<string>();
  /** The former records of those activities, with their addresses. The reader clears the map. */
  readonly formerlyHeld = new Map<Activity, string>();

  readonly #fallback: ((number: number) => string | undefined) | undefined;

  /** `fallback` finds the activities that were pending before this index was created. */
  constructor(fallback?: (number: number) => string | undefined) {
    this.#fallback = fallback;
  }

  trackChanges(): void {
    this.#changedNumbers = [];
  }

  numbers(): Iterable<number> {
    return this.#addresses.keys();
  }

  stopTracking(): void {
    this.#changedNumbers = undefined;
  }

  /** Returns the numbers of the changed activities, or undefined if there are none. */
  takeChanges(): readonly number[] | undefined {
    return this.#changedNumbers?.length ? this.#changedNumbers.splice(0) : undefined;
  }

  get size(): number {
    return this.#addresses.size;
  }

  /** Returns the address of the activity's instance, or undefined if the activity has ended. */
  get(number: number): string | undefined {
    return this.#addresses.get(number) ?? this.#fallback?.(number);
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const oldActivities = liveActivitiesOf(before);
    const newActivities = liveActivitiesOf(after);
    if (
      oldActivities === newActivities ||
      (oldActivities.length === 0 && newActivities.length === 0)
    )
      return;
    for (const activity of missingFrom(newActivities, oldActivities)) {
      this.#addresses.delete(activity.number);
      this.#setPending(before!, activity, false);
      this.#setHeld(activity, false);
      if (activity.claim?.worker !== undefined) this.formerlyHeld.set(activity, before!.address);
      this.#changedNumbers?.push(activity.number);
    }
    for (const activity of missingFrom(oldActivities, newActivities)) {
      this.#addresses.set(activity.number, after!.address);
      this.#setPending(after!, activity, true);
      this.#setHeld(activity, true);
      this.#changedNumbers?.push(activity.number);
    }
  }

  #setPending({ address }: Instance, { number, source }: Activity, isPending: boolean): void {
    if (this.#fallback !== undefined) return;
    setMember(this.bySource, `${parseAddress(address).machine}/${source}`, number, isPending);
  }

  #setHeld({ number, claim }: Activity, isHeld: boolean): void {
    if (claim?.worker === undefined) return;
    setMember(this.byWorker, claim.worker, number, isHeld);
    this.changedWorkers.add(claim.worker);
  }
}

/** Adds a number to the set of `key`, or removes it. No set stays empty. */
function setMember(sets: Map<string, Set<number>>, key: string, number: number, isIn: boolean) {
  const numbers = sets.get(key) ?? new Set();
  if (isIn) sets.set(key, numbers.add(number));
  else if (numbers.delete(number) && numbers.size === 0) sets.delete(key);
}
