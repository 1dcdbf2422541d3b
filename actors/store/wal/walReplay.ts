/**
 * Replays WAL records to rebuild the persistent state of Figure 2.
 *
 * If compaction has deleted the oldest segments, the records start with a checkpoint. The first
 * entry may then have any index up to the checkpoint's last index + 1, because it may overwrite
 * entries of the deleted segments.
 */
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import { type LogBase, logStart } from '../../../machines/state/log.js';
import type { ByteReader } from '../../wire/bytes.js';
import { readEntry } from '../../wire/entryFormat.js';
import { UnknownCode } from '../../wire/wireError.js';
import { type Checkpoint, commitIndexId, recordKinds } from './walRecords.js';

export class WalReplay {
  currentTerm = 0;
  votedFor: ServerId | undefined = undefined;
  /** The consecutive entries after `base`. */
  readonly entries: Entry[] = [];
  /** The entry just before `entries`. Undefined if it was in a deleted segment. */
  base: LogBase | undefined;
  readonly knownStores = new Map<ServerId, string>();
  /** The highest persisted commit index; 0 if there is none. */
  commitIndex = 0;
  /** Number of records replayed since the last call of {@link takeSegmentStats}. */
  #recordCount = 0;
  #indexMax = 0;
  /** The last log entry when the first checkpoint was written. Entries up to it may be missing. */
  #checkpointEntry = { index: 0, term: 0 };
  /** The group number that every record must have. */
  readonly group: number;
  #isInitialized = false;

  /** `isComplete` means that no segment was deleted. If false, a checkpoint must come first. */
  constructor(isComplete = true, group = 0) {
    this.group = group;
    if (isComplete) {
      this.base = logStart;
      this.#isInitialized = true;
    }
  }

  /** Index of the last entry, or of the base if there are no entries. */
  get lastIndex(): number {
    return this.entries.at(-1)?.index ?? this.base?.index ?? this.#checkpointEntry.index;
  }

  get lastTerm(): number {
    return this.entries.at(-1)?.term ?? this.base?.term ?? this.#checkpointEntry.term;
  }

  /** The index just before the first known entry. */
  get baseIndex(): number {
    const first = this.entries[0];
    return (
      this.base?.index ?? (first === undefined ? this.#checkpointEntry.index : first.index - 1)
    );
  }

  /** Returns the term of the entry at `index`, if known. `index` may equal `baseIndex`. */
  termAt(index: number): number | undefined {
    if (index === this.base?.index) return this.base.term;
    if (index === this.baseIndex && index === this.#checkpointEntry.index)
      return this.#checkpointEntry.term;
    return this.entries[index - this.baseIndex - 1]?.term;
  }

  /** Returns the record count (without checkpoints) and highest index since the last call. */
  takeSegmentStats(): { readonly recordCount: number; readonly indexMax: number } {
    const stats = { recordCount: this.#recordCount, indexMax: this.#indexMax };
    this.#recordCount = 0;
    this.#indexMax = 0;
    return stats;
  }

  /** Replays all remaining records of `reader`. Throws a RangeError for an invalid record. */
  read(reader: ByteReader): void {
    while (reader.remaining > 0) this.#readRecord(reader);
  }

  #readRecord(reader: ByteReader): void {
    const kind = reader.u8();
    const group = reader.u32();
    if (group !== this.group)
      throw new RangeError(`a record of group ${group} in the log of group ${this.group}`);
    if (kind === recordKinds.checkpoint) return this.#applyCheckpoint(readCheckpoint(reader));
    if (!this.#isInitialized)
      throw new RangeError('older records are missing, and there is no checkpoint');
    this.#recordCount++;
    if (kind === recordKinds.entry) this.#applyEntry(readEntry(reader));
    else if (kind === recordKinds.vote) {
      this.currentTerm = reader.u53();
      this.votedFor = readVotedFor(reader);
    } else if (kind === recordKinds.knownStore) this.#applyKnownStore(reader.text(), reader.text());
    else if (kind === recordKinds.base) this.#applyBase(reader);
    else throw new (kind === 0 ? RangeError : UnknownCode)(`unknown record code ${kind}`);
  }

  /** Adds an entry, replacing all entries from its index on (Figure 2, AppendEntries step 3). */
  #applyEntry(entry: Entry): void {
    const { entries, lastIndex } = this;
    const { index } = entry;
    const firstIndex = (this.base?.index ?? 0) + 1;
    if (index < firstIndex || index > lastIndex + 1)
      throw new RangeError(`entry ${index} cannot follow entry ${lastIndex}`);
    if (index <= lastIndex) entries.length = Math.max(0, index - 1 - this.baseIndex);
    entries.push(entry);
    this.#indexMax = Math.max(this.#indexMax, index);
  }

  #applyBase(reader: ByteReader): void {
    this.base = { index: reader.u53(), term: reader.u53(), stampMs: reader.u53() };
    this.entries.length = 0;
    this.#indexMax = Math.max(this.#indexMax, this.base.index);
  }

  /** The first checkpoint initializes the state. Later ones must match the replayed state. */
  #applyCheckpoint(checkpoint: Checkpoint): void {
    const { currentTerm, votedFor, lastIndex, lastTerm, knownStores } = checkpoint;
    if (this.#isInitialized) {
      const matchesReplay =
        currentTerm === this.currentTerm &&
        votedFor === this.votedFor &&
        lastIndex === this.lastIndex &&
        lastTerm === this.lastTerm;
      if (!matchesReplay) throw new RangeError('the checkpoint differs from the records before it');
      return;
    }
    this.#isInitialized = true;
    this.currentTerm = currentTerm;
    this.votedFor = votedFor;
    this.#checkpointEntry = { index: lastIndex, term: lastTerm };
    for (const [serverId, storeId] of knownStores) this.#applyKnownStore(serverId, storeId);
  }

  #applyKnownStore(serverId: ServerId, storeId: string): void {
    if (serverId !== commitIndexId) this.knownStores.set(serverId, storeId);
    else this.commitIndex = Math.max(this.commitIndex, Number(storeId));
  }
}

function readCheckpoint(reader: ByteReader): Checkpoint {
  const currentTerm = reader.u53();
  const votedFor = readVotedFor(reader);
  const lastIndex = reader.u53();
  const lastTerm = reader.u53();
  const knownStores = new Map<ServerId, string>();
  for (let count = reader.u32(); count > 0; count--) knownStores.set(reader.text(), reader.text());
  return { currentTerm, votedFor, lastIndex, lastTerm, knownStores };
}

function readVotedFor(reader: ByteReader): ServerId | undefined {
  return reader.u8() === 0 ? undefined : reader.text();
}

export interface ReconciledLog {
  /** The entry just before `entries`. The snapshot includes this entry. */
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  /** Whether the log on disk does not reach or match the snapshot, and must be reset to `base`. */
  readonly needsReset: boolean;
}

/**
 * Reconciles the replayed log with the newest snapshot. A received snapshot is committed before the
 * log is reset, so a crash can separate the two steps. The log is kept if it contains the
 * snapshot's last entry, and discarded otherwise (Figure 13, steps 6 and 7). Returns undefined if
 * the snapshot does not cover all entries that are missing from the log.
 */
export function reconcileWithSnapshot(
  replay: WalReplay,
  snapshot: LogBase | undefined,
): ReconciledLog | undefined {
  const { base, entries, baseIndex } = replay;
  if (baseIndex > (snapshot?.index ?? 0)) return undefined;
  if (snapshot === undefined) return { base: base ?? logStart, entries, needsReset: false };
  const term = replay.termAt(snapshot.index);
  // The snapshot ends before the first known entry, so a newer snapshot must have been lost.
  if (term === undefined && snapshot.index < replay.lastIndex) return undefined;
  if (term !== snapshot.term) return { base: snapshot, entries: [], needsReset: true };
  if (base !== undefined) return { base, entries, needsReset: false };
  const [first] = entries;
  if (first === undefined || first.index > snapshot.index)
    return { base: snapshot, entries, needsReset: false };
  // Compaction deleted the entry before `entries`, so use the first entry as the base. Unlike using
  // the snapshot as the base, this keeps older entries available for lagging followers.
  return { base: baseOf(first), entries: entries.slice(1), needsReset: false };
}

function baseOf({ index, term, stampMs }: Entry): LogBase {
  return { index, term, stampMs };
}
