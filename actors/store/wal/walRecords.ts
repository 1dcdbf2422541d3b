/**
 * Encodes the records inside a batch. `walReplay.ts` decodes them.
 *
 * Each record starts with its kind (u8) and a group number (u32), followed by:
 *
 * | kind       | fields                                                                      |
 * | ---------- | --------------------------------------------------------------------------- |
 * | vote       | term, has-vote flag, candidate id                                           |
 * | entry      | see `entryFormat.ts`; overwrites the log from the entry's index on          |
 * | knownStore | a peer's server id and store id; with an empty server id, the commit index  |
 * | base       | index, term, stampMs: resets the log to start after this entry              |
 * | checkpoint | the fields of a vote, index and term of the last entry, the number of known |
 * |            | stores, and the two ids of each                                             |
 */
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import type { ByteWriter } from '../../wire/bytes.js';
import { entryHeaderBytes, writeEntry } from '../../wire/entryFormat.js';

/** Record kind codes. Codes are never reused, and zero is invalid. */
export const recordKinds = { vote: 1, entry: 2, knownStore: 3, base: 4, checkpoint: 5 } as const;
/** Maximum size of a record other than an entry or checkpoint. An id has at most 200 bytes. */
export const smallRecordBytesMax = 512;
const recordHeaderBytes = 5;

/** A summary of the log's state. It opens each segment, so that older segments can be deleted. */
export interface Checkpoint {
  currentTerm: number;
  votedFor: ServerId | undefined;
  /** Index of the last entry, or of the base if the log is empty. `lastTerm` is its term. */
  lastIndex: number;
  lastTerm: number;
  knownStores: ReadonlyMap<ServerId, string>;
  /** The persisted commit index; 0 or absent if unknown. */
  commitIndex?: number;
}

/**
 * The pseudo server id under which the commit index is stored in a `knownStore` record. Reusing
 * that record kind lets the first release still read the log. That release ignores the record,
 * since no real server has this id.
 */
export const commitIndexId = '';
/** Size of a commit index record; also an upper bound for its size inside a checkpoint. */
export const commitRecordBytes = 5 + 4 + 4 + 16;

function commitIndexText(index: number): string {
  return String(index).padStart(16, '0');
}

export function writeCommitRecord(writer: ByteWriter, group: number, index: number): void {
  writeKnownStoreRecord(writer, group, commitIndexId, commitIndexText(index));
}

export function writeVoteRecord(
  writer: ByteWriter,
  group: number,
  currentTerm: number,
  votedFor: ServerId | undefined,
): void {
  writeRecordHeader(writer, recordKinds.vote, group);
  writeVote(writer, currentTerm, votedFor);
}

export function writeEntryRecord(writer: ByteWriter, group: number, entry: Entry): void {
  writeRecordHeader(writer, recordKinds.entry, group);
  writeEntry(writer, entry);
}

export function entryRecordBytes(entry: Entry): number {
  return recordHeaderBytes + entryHeaderBytes + entry.bytes.length;
}

export function writeKnownStoreRecord(
  writer: ByteWriter,
  group: number,
  serverId: ServerId,
  storeId: string,
): void {
  writeRecordHeader(writer, recordKinds.knownStore, group);
  writer.text(serverId);
  writer.text(storeId);
}

export function writeBaseRecord(writer: ByteWriter, group: number, base: LogBase): void {
  writeRecordHeader(writer, recordKinds.base, group);
  writer.u53(base.index);
  writer.u53(base.term);
  writer.u53(base.stampMs);
}

export function writeCheckpointRecord(
  writer: ByteWriter,
  group: number,
  checkpoint: Checkpoint,
): void {
  writeRecordHeader(writer, recordKinds.checkpoint, group);
  writeVote(writer, checkpoint.currentTerm, checkpoint.votedFor);
  writer.u53(checkpoint.lastIndex);
  writer.u53(checkpoint.lastTerm);
  const { commitIndex = 0 } = checkpoint;
  writer.u32(checkpoint.knownStores.size + (commitIndex > 0 ? 1 : 0));
  if (commitIndex > 0) {
    writer.text(commitIndexId);
    writer.text(commitIndexText(commitIndex));
  }
  for (const [serverId, storeId] of checkpoint.knownStores) {
    writer.text(serverId);
    writer.text(storeId);
  }
}

function writeRecordHeader(writer: ByteWriter, kind: number, group: number): void {
  writer.u8(kind);
  writer.u32(group);
}

function writeVote(writer: ByteWriter, currentTerm: number, votedFor: ServerId | undefined): void {
  writer.u53(currentTerm);
  writer.u8(votedFor === undefined ? 0 : 1);
  if (votedFor !== undefined) writer.text(votedFor);
}
