/**
 * Exports, imports and drops the data of shards: their instances, receipts, waiting messages,
 * message watermarks, histories and feeds. A chunk holds lines in the format of snapshots, after a
 * header with the source group's counters.
 *
 * Each group has its own counters, and the destination raises them to the source's. So an
 * instance's versions, activity numbers and fencing tokens keep rising when it moves.
 */

import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { capabilities, supports } from '../../../../actors/capabilities.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { minOf } from '../../../../machines/basics/arrays.js';
import type {
  IncrementalTake,
  MovePrerequisite,
  ShardPiece,
} from '../../../platform/sharding/shardable/shardable.js';
import type { Shards } from '../../../platform/sharding/shardable/shardRanges.js';
import { type Stored, toStored } from '../../model/state/commandCodec.js';
import { type FeedEntry, type FeedSettings, Feeds } from '../../model/state/feeds.js';
import { Receipts } from '../../model/state/ids/receipts.js';
import { type Activity, type Instance, type Timer } from '../../model/state/instance.js';
import { bytesPerCharacter, roughBytesOf } from '../../model/state/instanceBytes.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import {
  type PackedCharts,
  type StoredChart,
  StoredCharts,
  unknownLayout,
} from '../../model/state/storedCharts.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import type { ShardArrival } from '../../reads/changes/changeRing.js';
import { withoutClaim } from '../applying/activityClaims.js';
import {
  instanceLine,
  LineReader,
  parseInstanceLine,
  restoreRecord,
} from '../instancesSnapshot.js';

interface ChunkHeader {
  readonly shards: Shards;
  readonly version: number;
  readonly lastNumber: number;
  readonly lastMessage: number;
  /** An upper bound on the fencing tokens that the source group has issued. */
  readonly token: number;
  readonly release: number;
  readonly rules: number;
  readonly upgradedFrom: number;
  /** The source's charts. Of the earlier ones, only those that the chunk's instances follow. */
  readonly charts?: PackedCharts | undefined;
  readonly feeds?: FeedSettings | undefined;
}

/** A position in an export: a section, and how many of its lines were sent in earlier chunks. */
type Cursor = readonly [section: number, offset: number];

/** Lists one section of an export. Each line is a function, so skipped lines cost nothing. */
type Section = () => Iterable<() => string>;

/**
 * Exports the next chunk of the shards' data. `lastIndex` is the index of the last applied log
 * entry. The shards must not change until the last chunk has been exported.
 */
export function exportShards(
  store: InstanceStore,
  lastIndex: number,
  request: { readonly shards: Shards; readonly from: Uint8Array | undefined; bytesMax: number },
): ShardPiece {
  const { shards, from, bytesMax } = request;
  const {
    revision,
    lastNumber,
    machinesVersion,
    semanticsLevel: level,
    upgradedFrom,
    tokenOffset,
    outbox,
  } = store;
  const counters = {
    shards: { first: shards.first, last: shards.last },
    version: revision,
    lastNumber,
    release: machinesVersion,
    // Each group switches to logged results by itself, once all its own servers can.
    rules: Math.min(level, capabilities.boundedSteps),
    upgradedFrom,
    feeds: store.feeds?.settings,
  };
  const header = { ...counters, lastMessage: outbox.lastNumber, token: lastIndex + tokenOffset };
  const lines: string[] = [];
  const used = new Set<StoredChart | undefined>();
  const chunk = () => {
    const packed = store.charts?.packed;
    const charts = packed && { ...packed, earlier: packed.earlier.filter((it) => used.has(it)) };
    const headerLine = JSON.stringify({ ...header, charts } satisfies ChunkHeader);
    return encoder.encode([headerLine, ...lines].join('\n'));
  };
  const lineOf = (instance: Instance): string => {
    used.add(store.charts?.chartOf(instance));
    return instanceLine(instance);
  };
  const [firstSection, skippedLines] =
    from === undefined ? [0, 0] : (jsonCodec.decode(from) as Cursor);
  let length = 0;
  for (const [section, linesOf] of sectionsOf(store, shards, lineOf).entries()) {
    if (section < firstSection) continue;
    let offset = -1;
    for (const line of linesOf()) {
      if (++offset < skippedLines && section === firstSection) continue;
      if (length >= bytesMax) return { piece: chunk(), next: jsonCodec.encode([section, offset]) };
      lines.push(line());
      length += lines.at(-1)!.length;
    }
  }
  return { piece: chunk() };
}

function sectionsOf(
  store: InstanceStore,
  { first, last }: Shards,
  lineOf: (instance: Instance) => string,
): Section[] {
  const isIncluded = (shard: number) => first <= shard && shard <= last;
  const records = (name: string, values: readonly unknown[]) =>
    values.map((value) => () => JSON.stringify({ [name]: value }));
  const sections: Section[] = [];
  for (let shard = first; shard <= last; shard++) {
    sections.push(function* () {
      for (const instance of store.table.instancesOfShard(shard)) yield () => lineOf(instance);
    });
    // Sort the messages by number, because their order in the outbox may change between chunks.
    sections.push(() => {
      const messages = store.outbox.messages((from) => from === shard);
      return records(
        'message',
        messages.sort((a, b) => a.number - b.number),
      );
    });
  }
  // The feeds share this section, because the packed receipts must stay last.
  sections.push(function* () {
    yield* records('watermark', store.outbox.watermarks(isIncluded));
    for (let shard = first; shard <= last; shard++) {
      for (const record of store.feeds?.recordsOfShard(shard, 'move') ?? [])
        yield () => JSON.stringify(record);
    }
  });
  // Export receipts newest first, because the oldest may expire between two chunks.
  sections.push(() => {
    const receipts = [...store.receipts.texts.freeze()].toReversed();
    return records(
      'receipt',
      receipts.filter(({ address }) => isIncluded(shardOfAddress(address))),
    );
  });
  // Cursors count the sections, and earlier releases end before these.
  for (let shard = first; shard <= last; shard++)
    sections.push(() => records('history', [...store.histories.ofShard(shard)]));
  for (let shard = first; shard <= last; shard++)
    sections.push(() => store.receipts.linesOfShard(shard));
  return sections;
}

export interface LevelPrerequisite extends MovePrerequisite<Stored<SystemCommand>> {
  readonly level: number;
}

/**
 * Returns an empty command that a group rejects while its log is at the floor, unless this log is
 * at the floor too. A source sends it before the first chunk that it exports above the floor.
 */
export function prerequisiteOf(store: InstanceStore): LevelPrerequisite | undefined {
  if (!supports(store.semanticsLevel, 'safeCalls')) return undefined;
  return {
    level: capabilities.safeCalls,
    command: toStored({ kind: 'removeFinished', addresses: [] }),
    isUnmet: (error) => String(error).includes('{"duty":"removeFinished"'),
  };
}

/** Returns the highest shard `n` such that the shards from `first` to `n` fit into `bytesMax`. */
export function lastShardThatFits(store: InstanceStore, { first, last }: Shards, bytesMax: number) {
  let bytes = 0;
  for (let shard = first; shard <= last; shard++) {
    bytes += measureShards(store, { first: shard, last: shard }).bytes;
    if (bytes > bytesMax) return Math.max(first, shard - 1);
  }
  return last;
}

/** Returns the number of instances in the shards, and their bytes with histories and ids. */
export function measureShards(store: InstanceStore, { first, last }: Shards) {
  let [keys, bytes] = [0, store.receipts.bytesOfShards(first, last)];
  for (let shard = first; shard <= last; shard++) {
    for (const instance of store.table.instancesOfShard(shard)) {
      keys++;
      bytes += roughBytesOf(instance);
    }
    bytes += bytesPerCharacter * store.histories.lengthOfShard(shard);
    bytes += store.feeds?.bytesOfShard(shard) ?? 0;
  }
  return { keys, bytes };
}

export function importShards(
  store: InstanceStore,
  chunk: Uint8Array,
  index: number,
  entry?: FeedEntry,
): Omit<ShardArrival, 'version'> {
  const [headerLine, ...lines] = decodeLines(chunk);
  const header = JSON.parse(headerLine!) as ChunkHeader;
  const source = header.charts && new StoredCharts(header.charts);
  adoptCharts(store, header);
  adoptCounters(store, header, index);
  // The leader of a new group may not have switched its feeds on yet.
  if (header.feeds && entry && supports(store.semanticsLevel, 'feeds'))
    Feeds.configure(store, [...header.feeds, ...(store.feeds?.settings ?? [])], entry);
  store.feeds?.onMove();
  const { charts } = store;
  const sourceRevisions = new Map<string, number>();
  for (const line of lines) {
    if (line.startsWith('{')) {
      restoreRecord(store, JSON.parse(line) as object);
      continue;
    }
    const instance = parseInstanceLine(line);
    sourceRevisions.set(instance.address, instance.version);
    const layout = charts?.fieldFor(instance.address, source?.layoutOf(instance) ?? unknownLayout);
    const stored = store.change(renumberInstance({ ...instance, layout }, store.lastNumber));
    if (charts && (!charts.hasActiveLayout(stored) || stored.failure?.refusedBy !== undefined))
      store.upgradedFrom ||= store.machinesVersion;
  }
  return { shards: header.shards, sourceRevisions };
}

/** Builds the tables of the packed receipts, whose lines end a chunk, before the decision. */
export function beginImport(getStore: () => InstanceStore): IncrementalTake {
  const receipts = new Receipts();
  return {
    push(chunk) {
      const lines = decodeLines(chunk);
      let end = chunk.length;
      for (const line of lines.slice(lines.findLastIndex((it) => !it.startsWith('{"ids":')) + 1)) {
        receipts.restore(JSON.parse(line) as object);
        end -= line.length + 1;
      }
      return chunk.subarray(0, end);
    },
    finish: () => getStore().receipts.adopt(receipts),
  };
}

/** Decodes each line by itself, because a short state would keep a longer text on the heap. */
function decodeLines(chunk: Uint8Array): string[] {
  const lines: string[] = [];
  const reader = new LineReader(chunk.length, (line) => lines.push(line));
  reader.push(chunk);
  reader.push(encoder.encode('\n'));
  return lines;
}

/** Remembers the source's charts. They become active if their version is newer. */
function adoptCharts(
  store: InstanceStore,
  { charts, release: machinesVersion }: ChunkHeader,
): void {
  if (charts === undefined || !store.logsResults) return;
  const own = store.charts ?? StoredCharts.first(charts.active, store.instanceCount === 0);
  const active = machinesVersion > store.machinesVersion ? charts.active : own.packed.active;
  if (store.charts === undefined && store.instanceCount > 0)
    store.upgradedFrom ||= store.machinesVersion;
  store.charts = own.with(active, [...charts.earlier, ...charts.active.charts]);
}

function adoptCounters(store: InstanceStore, source: ChunkHeader, index: number): void {
  // Raise the version above that of both groups, so that watchers see the import as a change.
  store.raiseCounters({ ...source, version: Math.max(store.revision, source.version) + 1 });
  store.outbox.lastNumber = Math.max(store.outbox.lastNumber, source.lastMessage);
  store.tokenOffset = Math.max(store.tokenOffset, source.token - index);
  store.semanticsLevel = Math.max(store.semanticsLevel, source.rules);
  // The two groups use different machine versions only while an upgrade is rolling through the
  // groups. The newer version wins, and older instances are adapted as in any upgrade.
  const machinesVersion = Math.max(store.machinesVersion, source.release);
  const ownMachinesVersion = store.instanceCount > 0 ? store.machinesVersion : 0;
  const olderVersions = [
    store.upgradedFrom,
    source.upgradedFrom,
    ownMachinesVersion,
    source.release,
  ].filter((version) => version > 0 && version < machinesVersion);
  store.machinesVersion = machinesVersion;
  // With stored charts, instances are also adapted within one version.
  const ongoing = store.charts === undefined ? 0 : store.upgradedFrom;
  store.upgradedFrom = olderVersions.length === 0 ? ongoing : minOf(olderVersions);
}

/** Renumbers an instance's timers and activities from `previousNumber + 1`, and unclaims them. */
function renumberInstance(instance: Omit<Instance, 'digest'>, previousNumber: number) {
  let lastNumber = previousNumber;
  const renumber = (pending: Pick<Instance, 'timers' | 'activities'>) => ({
    timers: pending.timers.map((timer): Timer => ({ ...timer, number: ++lastNumber })),
    activities: pending.activities.map(
      (activity): Activity => ({ ...withoutClaim(activity, instance), number: ++lastNumber }),
    ),
  });
  const failure = instance.failure && { ...instance.failure, ...renumber(instance.failure) };
  const { timers, activities } = renumber(instance);
  const renumbered = (old: readonly number[]): number[] =>
    timers.filter((_, n) => old.includes(instance.timers[n]!.number)).map(({ number }) => number);
  const calls = instance.calls?.map((call) => ({ ...call, timers: renumbered(call.timers) }));
  return { ...instance, calls, timers, activities, failure, lastNumber };
}

export function dropShards(store: InstanceStore, { first, last }: Shards): void {
  const isDropped = (shard: number) => first <= shard && shard <= last;
  for (let shard = first; shard <= last; shard++) {
    for (const instance of store.table.instancesOfShard(shard)) store.remove(instance);
  }
  store.feeds?.dropShards(first, last);
  store.outbox.drop(isDropped);
  store.receipts.dropShards(isDropped);
}
