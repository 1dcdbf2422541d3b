/**
 * Collections: hashes, lists, sets, sorted sets and streams.
 *
 * Every collection is one `Sequence` of byte strings, which are called entries. A sequence is a
 * counted B-tree (`treeNodes.ts`), so access by rank, insertion, and the removal of any range take
 * O(log n) time. If the entries are sorted, a search by their bytes takes O(log n) too. Each type
 * encodes its elements so that the order of the bytes is the order that it needs:
 *
 * - list: the elements themselves, unsorted.
 * - hash and set (`memberTable.ts`): by a hash of the member, which is also the cursor of a scan.
 * - sorted set (`sortedSet.ts`): by score and member, followed by an index by member.
 * - stream (`stream.ts`): its counters, followed by the entries by id.
 *
 * Storage does not know these encodings. `collection.ts` opens and saves the sequence of a key. Up
 * to 2 KiB of entries are packed into the key's record, and need no objects. A larger tree is held
 * beside the record. `fragments.ts` splits it into several records for snapshots and moves.
 *
 * Trees are copied on write by the keyspace's generation, like its leaves. The first write after a
 * snapshot copies one path of the tree. COPY shares the whole tree in the same way.
 *
 * Invariants:
 * - No reply and no snapshot byte depends on the shape of a tree, because a restored server has
 *   another shape. Only `heldBytes` does.
 * - A write changes a tree in place, so a command validates everything before its first change.
 * - A key never holds an empty sequence.
 */

import {
  fieldEnd,
  MalformedDataError,
  putBytes,
  varintEnd,
} from '../../../platform/redis/protocol/fields.js';
import {
  charge,
  chargeAllocation,
  chargeScan,
} from '../../../platform/redis/protocol/workMeter.js';
import { type ByteSpan, spanOf } from '../byteSpan.js';
import type { UndoLog } from '../undoLog.js';
import {
  Block,
  Branch,
  blockBytesMax,
  type Editor,
  emptyBlock,
  type TreeNode,
} from './treeNodes.js';

/** The metered cost of a search, of a change, of positioning a cursor, and of moving it. */
const searchSteps = 32;
const changeSteps = 32;
const seekSteps = 8;
const cursorSteps = 2;
/** The memory of an entry besides its bytes. */
const entryOverheadBytes = 4;
/** The approximate memory of the nodes that the first change of a frozen tree copies. */
const pathBytes = 4 * 1024;

export class Sequence {
  /** The copy-on-write generation that owns this sequence. Later generations must copy it first. */
  readonly generation: number;
  /** An object that all copy-on-write versions of one key's sequence share, to identify them. */
  readonly lineage: object;
  /** If set, receives a reversal for each change. It is unset once one restores the whole tree. */
  undoLog: UndoLog | undefined = undefined;
  #root: TreeNode;
  #editor: Editor = { releasedBytes: 0 };
  /** The number of bytes that this version shared with the previous version when it was created. */
  #inheritedBytes = 0;
  #reportedBytes = 0;

  constructor(generation: number, root: TreeNode = emptyBlock, lineage?: object) {
    this.generation = generation;
    this.#root = root;
    this.lineage = lineage ?? this.#editor;
  }

  /** Returns a sequence that reads encoded entries in place. They must never change. */
  static ofPacked(generation: number, entries: ByteSpan): Sequence {
    const { bytes, end } = entries;
    let size = 0;
    for (let offset = entries.start; offset < end; offset = fieldEnd(bytes, offset)) size++;
    charge(size >>> 2);
    return new Sequence(generation, new Block(undefined, entries, size));
  }

  get size(): number {
    return this.#root.size;
  }

  /** The size of the entries with their length prefixes, in bytes. */
  get contentBytes(): number {
    return this.#root.contentBytes;
  }

  /** Memory used, in bytes. */
  get heldBytes(): number {
    return this.#root.heldBytes;
  }

  /** The memory that is still shared with the previous version, in bytes. */
  get sharedBytes(): number {
    return Math.max(0, this.#inheritedBytes - this.#editor.releasedBytes);
  }

  /** Returns the size of the nodes dropped since the last call, which older versions retain. */
  takeReleasedBytes(): number {
    const bytes = this.#editor.releasedBytes - this.#reportedBytes;
    this.#reportedBytes += bytes;
    return bytes;
  }

  /** Returns this sequence, or a new version of it if it belongs to an older generation. */
  writable(generation: number): Sequence {
    if (generation === this.generation) return this;
    const version = new Sequence(generation, this.#root, this.lineage);
    version.#inheritedBytes = this.heldBytes;
    return version;
  }

  /** Returns an independent sequence with the same entries. Takes constant time. */
  copy(): Sequence {
    return new Sequence(-1, this.#freezeRoot());
  }

  /** Returns the root, and takes a new copy-on-write token so that its nodes never change again. */
  #freezeRoot(): TreeNode {
    this.#editor = { releasedBytes: this.#editor.releasedBytes };
    return this.#root;
  }

  /** Returns the entry at `rank`. The view is valid until the sequence changes. */
  at(rank: number): ByteSpan {
    const cursor = this.from(rank);
    cursor.next();
    return cursor;
  }

  /** Returns a cursor that starts at the entry at `rank`. A `step` of -1 moves backwards. */
  from(rank: number, step: 1 | -1 = 1): Cursor {
    charge(seekSteps);
    return new Cursor(this.#root, rank, step);
  }

  /** In a sorted sequence, returns the number of entries that sort before `key`. */
  countBefore(key: ByteSpan): number {
    charge(searchSteps);
    // Entries with a long common prefix are compared almost to their ends.
    chargeScan(8 * (key.end - key.start));
    return this.#root.countBefore(key);
  }

  /** Inserts a copy of `entry`, which must not be a view of this sequence. */
  insert(rank: number, entry: ByteSpan): void {
    chargeEntry(entry);
    if (this.undoLog?.isFull) this.#logRoot();
    this.undoLog?.add(() => this.#remove(rank, rank + 1));
    this.#insert(rank, entry);
  }

  #insert(rank: number, entry: ByteSpan): void {
    this.#setRoot(this.#root.insert(this.#editor, rank, entry));
  }

  replace(rank: number, entry: ByteSpan): void {
    chargeEntry(entry);
    if (this.undoLog !== undefined)
      this.#logEntries(rank, rank + 1, (saved) => this.#replace(rank, saved));
    this.#replace(rank, entry);
  }

  #replace(rank: number, entry: ByteSpan): void {
    const { block, index } = locate(this.#root, rank);
    if (block.tryOverwrite(this.#editor, index, entry)) return;
    this.#remove(rank, rank + 1);
    this.#insert(rank, entry);
  }

  /** Removes the entries `[from, to)`. */
  remove(from: number, to = from + 1): void {
    if (from >= to) return;
    charge(changeSteps + ((to - from) >>> 6));
    if (this.undoLog !== undefined)
      this.#logEntries(from, to, (saved) => this.#insert(from, saved));
    this.#remove(from, to);
  }

  /**
   * Logs how to bring back the entries `[from, to)`. A copy of a single short entry is passed to
   * `restore`. For anything larger, the whole tree is restored. Logging is never charged, because
   * servers differ in what they log.
   */
  #logEntries(from: number, to: number, restore: (entry: ByteSpan) => void): void {
    if (to - from > 1 || this.undoLog!.isFull) return this.#logRoot();
    const { block, index } = locate(this.#root, from);
    const offset = block.offsetOf(index);
    const [start, end] = [varintEnd(block.bytes, offset), fieldEnd(block.bytes, offset)];
    if (end - start > blockBytesMax) return this.#logRoot(end - start);
    const entry = new Uint8Array(end - start);
    putBytes(entry, 0, block.bytes, start, end);
    this.undoLog!.add(() => restore(spanOf(entry)), entry.length);
  }

  /** Logs how to restore the whole tree, which is frozen. Later changes then need no reversals. */
  #logRoot(retainedBytes = 0): void {
    const root = this.#freezeRoot();
    this.undoLog!.add(() => this.#setRoot(root), pathBytes + retainedBytes);
    this.undoLog = undefined;
  }

  #remove(from: number, to: number): void {
    if (to - from === this.size) {
      this.#root.release(this.#editor);
      this.#root = emptyBlock;
      return;
    }
    let root: TreeNode = this.#root.remove(this.#editor, from, to);
    while (root instanceof Branch && root.children.length === 1) root = root.children[0]!;
    this.#root = root;
  }

  /** Appends a copy of length-prefixed entries. Throws `MalformedDataError`. */
  appendPacked({ bytes, start: first, end: last }: ByteSpan): void {
    for (let start = first; start < last;) {
      let end = fieldEnd(bytes, start);
      let size = 1;
      for (; end < last && fieldEnd(bytes, end) - start <= blockBytesMax; size++)
        end = fieldEnd(bytes, end);
      if (!(end <= last)) throw new MalformedDataError('an element is truncated');
      const block = Block.copyOf(this.#editor, { bytes, start, end }, size);
      this.#setRoot(this.#root.append(this.#editor, block));
      start = end;
    }
  }

  /**
   * Returns encoded entries from `rank` on, until they total at least `bytesMin` bytes. Each of the
   * `runs` is a view into one block, and is valid until the sequence changes.
   */
  packedRuns(rank: number, bytesMin: number): { runs: ByteSpan[]; nextRank: number } {
    const runs: ByteSpan[] = [];
    let nextRank = rank;
    for (let missingBytes = bytesMin; missingBytes > 0 && nextRank < this.size;) {
      const { block, index } = locate(this.#root, nextRank);
      const start = block.offsetOf(index);
      let end = start;
      if (block.end - start <= missingBytes) {
        end = block.end;
        nextRank += block.size - index;
      } else {
        for (; end - start < missingBytes; nextRank++) end = fieldEnd(block.bytes, end);
      }
      runs.push({ bytes: block.bytes, start, end });
      missingBytes -= end - start;
    }
    return { runs, nextRank };
  }

  #setRoot(root: TreeNode | TreeNode[]): void {
    this.#root = Array.isArray(root) ? new Branch(this.#editor, root) : root;
  }
}

function chargeEntry({ start, end }: ByteSpan): void {
  charge(changeSteps);
  chargeAllocation(entryOverheadBytes + end - start);
}

/** Returns the block that holds the entry at `rank`, and the entry's index in it. */
function locate(root: TreeNode, rank: number): { block: Block; index: number } {
  let node = root;
  let index = rank;
  while (node instanceof Branch) {
    const { children, sizes } = node;
    let child = 0;
    while (index >= sizes[child]!) index -= sizes[child++]!;
    node = children[child]!;
  }
  return { block: node, index };
}

/** An iterator that is also a view of its current entry. Changing the sequence invalidates it. */
export class Cursor implements ByteSpan {
  bytes: Uint8Array = emptyBlock.bytes;
  start = 0;
  end = 0;
  /** The rank of the current entry. */
  rank: number;
  readonly #root: TreeNode;
  readonly #step: 1 | -1;
  /** When moving forwards: the end offset of the current block. */
  #blockEnd = 0;
  /** When moving backwards: the offsets of the current block's remaining entries. */
  #offsets: number[] | undefined;

  constructor(root: TreeNode, rank: number, step: 1 | -1) {
    this.#root = root;
    this.#step = step;
    this.rank = rank - step;
  }

  /** Moves to the next entry. Returns false if there is none. */
  next(): boolean {
    charge(cursorSteps);
    this.rank += this.#step;
    if (this.rank < 0 || this.rank >= this.#root.size) return false;
    const offset = this.#step === 1 ? this.#nextOffset() : this.#previousOffset();
    this.start = varintEnd(this.bytes, offset);
    this.end = fieldEnd(this.bytes, offset);
    return true;
  }

  #nextOffset(): number {
    if (this.end < this.#blockEnd) return this.end;
    const { block, index } = locate(this.#root, this.rank);
    this.bytes = block.bytes;
    this.#blockEnd = block.end;
    return block.offsetOf(index);
  }

  #previousOffset(): number {
    const offsets = (this.#offsets ??= []);
    if (offsets.length > 0) return offsets.pop()!;
    const { block, index } = locate(this.#root, this.rank);
    this.bytes = block.bytes;
    let offset = block.start;
    for (; offsets.length < index; offset = fieldEnd(block.bytes, offset)) offsets.push(offset);
    return offset;
  }
}
