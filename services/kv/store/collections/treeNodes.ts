/**
 * The nodes of a counted B-tree of byte strings, which are called entries. A block holds entries as
 * consecutive fields in one buffer. A branch holds nodes of equal height, and their totals.
 *
 * A node is modified in place only by the `Editor` that created it. Any other editor copies it
 * first. So a method that modifies a node returns the node or nodes that take its place.
 *
 * No node is empty, except a root block. Two adjacent nodes are merged when both fit into three
 * quarters of one, so memory stays proportional to the content.
 */

import {
  fieldEnd,
  fieldSize,
  putBytes,
  putField,
  varintEnd,
} from '../../../platform/redis/protocol/fields.js';
import { temporaryBytes } from '../../../platform/redis/protocol/slab.js';
import { type ByteSpan, compareBytes } from '../byteSpan.js';
import { structureLimits } from '../structureLimits.js';

/** The size limit for a block, in bytes. Only a block with a single entry may exceed it. */
export const blockBytesMax = 2048;
/** The most entries that the search in a block skips between two comparisons. */
const searchDistance = 8;
const mergedFractionMax = 3 / 4;
/** Approximate size of a node's objects on the JavaScript heap, in bytes. */
const nodeOverheadBytes = 256;

/** A copy-on-write token. A version of a tree may modify only the nodes that its editor created. */
export interface Editor {
  /** The size of the nodes that this version has dropped but older versions retain, in bytes. */
  releasedBytes: number;
}

export type TreeNode = Block | Branch;

export class Block {
  readonly editor: Editor | undefined;
  /** The entries are `bytes[start, end)`. `start` is 0 unless the buffer belongs to a record. */
  bytes: Uint8Array;
  readonly start: number;
  end: number;
  /** Whether `bytes` belongs to a record or a slab, which a stored tree must not keep alive. */
  #isBorrowed: boolean;
  /** The number of entries in this block. */
  size: number;
  /** The entry that was located last. A command usually finds an entry and then accesses it. */
  #cachedRank = 0;
  #cachedOffset: number;

  constructor(editor: Editor | undefined, { bytes, start, end }: ByteSpan, size: number) {
    this.editor = editor;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.size = size;
    this.#cachedOffset = start;
    this.#isBorrowed = editor === undefined;
  }

  /** Returns a block with a copy of `size` encoded entries, and `spareBytes` of free capacity. */
  static copyOf(editor: Editor, entries: ByteSpan, size: number, spareBytes = 0): Block {
    const end = entries.end - entries.start;
    const bytes = new Uint8Array(end + spareBytes);
    if (end > 0) bytes.set(entries.bytes.subarray(entries.start, entries.end));
    return new Block(editor, { bytes, start: 0, end }, size);
  }

  get contentBytes(): number {
    return this.end - this.start;
  }

  get heldBytes(): number {
    return this.bytes.length + nodeOverheadBytes;
  }

  /** Returns the byte offset at which the length prefix of the entry at `rank` starts. */
  offsetOf(rank: number): number {
    if (rank === this.size) this.#cachedOffset = this.end;
    else if (rank < this.#cachedRank) this.#cachedOffset = skipFields(this.bytes, this.start, rank);
    else this.#cachedOffset = skipFields(this.bytes, this.#cachedOffset, rank - this.#cachedRank);
    this.#cachedRank = rank;
    return this.#cachedOffset;
  }

  /** The first six bytes of the first entry, as a number; see `prefixOf`. */
  get prefix(): number {
    const { bytes, start } = this;
    return prefixOf(bytes, varintEnd(bytes, start), fieldEnd(bytes, start));
  }

  startsBefore(key: ByteSpan): boolean {
    const { bytes, start } = this;
    return compareBytes(bytes, varintEnd(bytes, start), fieldEnd(bytes, start), key) < 0;
  }

  countBefore(key: ByteSpan): number {
    const { bytes } = this;
    if (this.size > searchDistance) prefetch(bytes, this.start, this.end);
    // Reaching an entry takes linear time, but is cheaper than comparing. So the search compares
    // at regular distances, and then bisects the last of them.
    let low = 0;
    let lowOffset = this.start;
    for (let high = this.size; low < high;) {
      const middle = Math.min(low + searchDistance, (low + high) >>> 1);
      const offset = skipFields(bytes, lowOffset, middle - low);
      const end = fieldEnd(bytes, offset);
      if (compareBytes(bytes, varintEnd(bytes, offset), end, key) < 0) {
        low = middle + 1;
        lowOffset = end;
      } else high = middle;
    }
    this.#cachedRank = low;
    this.#cachedOffset = lowOffset;
    return low;
  }

  insert(editor: Editor, rank: number, entry: ByteSpan): TreeNode | TreeNode[] {
    const length = fieldSize(entry.end - entry.start);
    if (this.size > 0 && this.contentBytes + length > blockBytesMax)
      return this.#splitAndInsert(editor, rank, entry);
    const offset = this.offsetOf(rank) - this.start;
    const block = this.#writable(editor, length);
    if (offset < block.end) block.bytes.copyWithin(offset + length, offset, block.end);
    putField(block.bytes, offset, entry.bytes, entry.start, entry.end);
    block.end += length;
    block.size++;
    return block;
  }

  remove(editor: Editor, from: number, to: number): Block {
    const offset = this.offsetOf(from);
    const begin = offset - this.start;
    const end =
      (to === this.size ? this.end : skipFields(this.bytes, offset, to - from)) - this.start;
    const block = this.#writable(editor, 0);
    block.bytes.copyWithin(begin, end, block.end);
    block.end -= end - begin;
    block.size -= to - from;
    return block;
  }

  /** Overwrites an entry in place. Returns false if its length differs or the block is shared. */
  tryOverwrite(editor: Editor, rank: number, entry: ByteSpan): boolean {
    const offset = this.offsetOf(rank);
    const end = offset + fieldSize(entry.end - entry.start);
    if (this.editor !== editor || fieldEnd(this.bytes, offset) !== end) return false;
    // The parent caches the prefix of the first entry.
    if (rank === 0 && prefixOf(entry.bytes, entry.start, entry.end) !== this.prefix) return false;
    putField(this.bytes, offset, entry.bytes, entry.start, entry.end);
    return true;
  }

  append(_editor: Editor, block: Block): TreeNode | TreeNode[] {
    return this.size === 0 ? block : [this, block];
  }

  /** Merges this block with its right neighbour. Returns undefined if the result is too large. */
  merge(editor: Editor, node: TreeNode): Block | undefined {
    const right = node as Block;
    if (this.contentBytes + right.contentBytes > blockBytesMax * mergedFractionMax)
      return undefined;
    const block = this.#writable(editor, right.contentBytes);
    block.bytes.set(right.bytes.subarray(right.start, right.end), block.end);
    block.end += right.contentBytes;
    block.size += right.size;
    right.release(editor);
    return block;
  }

  /** Notes that `editor`'s version of the tree no longer contains this node. */
  release(editor: Editor): void {
    if (this.editor !== editor && this.editor !== undefined) editor.releasedBytes += this.heldBytes;
  }

  /**
   * Inserts into a full block by splitting it. An entry at either end gets a new block instead, so
   * that a list used as a queue keeps its blocks full.
   */
  #splitAndInsert(editor: Editor, rank: number, entry: ByteSpan): TreeNode[] {
    if (rank === 0 || rank === this.size) {
      const existingBlock = this.#isBorrowed ? Block.copyOf(editor, this, this.size) : this;
      const newBlock = Block.copyOf(editor, emptyBlock, 0).insert(editor, 0, entry) as Block;
      return rank === 0 ? [newBlock, existingBlock] : [existingBlock, newBlock];
    }
    const isLong = entry.end - entry.start > blockBytesMax / 2;
    const splitRank = isLong ? rank : this.size >>> 1;
    const { bytes, start, end } = this;
    const middle = this.offsetOf(splitRank);
    const left = Block.copyOf(editor, { bytes, start, end: middle }, splitRank);
    const right = Block.copyOf(editor, { bytes, start: middle, end }, this.size - splitRank);
    this.release(editor);
    if (rank <= splitRank) return [left.insert(editor, rank, entry), right].flat();
    return [left, right.insert(editor, rank - splitRank, entry)].flat();
  }

  /** Returns a block that `editor` may modify and grow by `addedBytes`: this block, or a copy. */
  #writable(editor: Editor, addedBytes: number): Block {
    if (this.editor === editor && this.end + addedBytes <= this.bytes.length) return this;
    this.release(editor);
    const neededBytes = this.contentBytes + addedBytes;
    const spareBytes = Math.max(0, Math.min(neededBytes >>> 1, blockBytesMax - neededBytes));
    if (!this.#isBorrowed || neededBytes > blockBytesMax)
      return Block.copyOf(editor, this, this.size, addedBytes + spareBytes);
    // A packed collection is usually packed again, so a cheap temporary buffer suffices.
    const bytes = temporaryBytes.allocate(neededBytes + spareBytes);
    const end = putBytes(bytes, 0, this.bytes, this.start, this.end);
    const block = new Block(editor, { bytes, start: 0, end }, this.size);
    block.#isBorrowed = true;
    return block;
  }
}

/** Returns an entry's first six bytes as a number, zero-padded. A lower prefix sorts first. */
function prefixOf(bytes: Uint8Array, start: number, end: number): number {
  let prefix = 0;
  for (let offset = start; offset < start + 6; offset++)
    prefix = prefix * 256 + (offset < end ? bytes[offset]! : 0);
  return prefix;
}

const cacheLineBytes = 64;
/** Receives what `prefetch` reads, so that the compiler cannot remove the reads. */
const prefetchSink = new Uint8Array(1);

/**
 * Loads bytes into the processor's cache. These reads overlap, whereas each step from one entry to
 * the next would wait for memory. In a large sorted set, this saves a quarter of an update's time.
 */
function prefetch(bytes: Uint8Array, start: number, end: number): void {
  let bits = 0;
  for (let offset = start; offset < end; offset += cacheLineBytes) bits |= bytes[offset]!;
  prefetchSink[0] = bits;
}

function skipFields(bytes: Uint8Array, start: number, count: number): number {
  let offset = start;
  for (let index = 0; index < count; index++) offset = fieldEnd(bytes, offset);
  return offset;
}

export const emptyBlock = new Block(undefined, { bytes: new Uint8Array(0), start: 0, end: 0 }, 0);

export class Branch {
  readonly editor: Editor;
  children: TreeNode[];
  /** The entry count and the `prefix` of each child, cached so that a search need not load it. */
  sizes: number[] = [];
  prefixes: number[] = [];
  /** Number of entries below this node. */
  size = 0;
  contentBytes = 0;
  heldBytes = 0;

  constructor(editor: Editor, children: TreeNode[]) {
    this.editor = editor;
    this.children = children;
    this.#recount();
  }

  get prefix(): number {
    return this.prefixes[0]!;
  }

  startsBefore(key: ByteSpan): boolean {
    return this.children[0]!.startsBefore(key);
  }

  countBefore(key: ByteSpan): number {
    const { children, prefixes } = this;
    const prefix = prefixOf(key.bytes, key.start, key.end);
    let low = 0;
    for (let high = children.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1;
      const first = prefixes[middle]!;
      if (first < prefix || (first === prefix && children[middle]!.startsBefore(key))) low = middle;
      else high = middle - 1;
    }
    let rank = children[low]!.countBefore(key);
    for (let index = 0; index < low; index++) rank += this.sizes[index]!;
    return rank;
  }

  insert(editor: Editor, rank: number, entry: ByteSpan): TreeNode | TreeNode[] {
    const branch = this.#writable(editor);
    const { children, sizes } = branch;
    let index = 0;
    let childRank = rank;
    while (childRank > sizes[index]!) childRank -= sizes[index++]!;
    const child = children[index]!;
    branch.#addToTotals(child, -1);
    return branch.#replaceChild(index, child.insert(editor, childRank, entry));
  }

  append(editor: Editor, block: Block): TreeNode | TreeNode[] {
    const branch = this.#writable(editor);
    const index = branch.children.length - 1;
    const child = branch.children[index]!;
    branch.#addToTotals(child, -1);
    return branch.#replaceChild(index, child.append(editor, block));
  }

  /** Removes the entries `[from, to)`; at least one must remain. Visits at most two children. */
  remove(editor: Editor, from: number, to: number): Branch {
    const branch = this.#writable(editor);
    const { children, sizes } = branch;
    let index = 0;
    let first = 0;
    while (first + sizes[index]! <= from) first += sizes[index++]!;
    const firstIndex = index;
    while (first < to) {
      const child = children[index]!;
      const { size } = child;
      branch.#addToTotals(child, -1);
      if (from <= first && first + size <= to) {
        child.release(editor);
        children.splice(index, 1);
        sizes.splice(index, 1);
        branch.prefixes.splice(index, 1);
      } else {
        const rest = child.remove(editor, Math.max(0, from - first), Math.min(size, to - first));
        branch.#setChild(index++, rest);
      }
      first += size;
    }
    branch.#mergeChildren(firstIndex, index);
    return branch;
  }

  merge(editor: Editor, node: TreeNode): Branch | undefined {
    const right = node as Branch;
    const { length } = this.children;
    if (length + right.children.length > structureLimits.childrenMax * mergedFractionMax)
      return undefined;
    const branch = new Branch(editor, this.children.concat(right.children));
    branch.#mergeChildren(length, length);
    return branch;
  }

  release(editor: Editor): void {
    if (this.editor !== editor) editor.releasedBytes += this.heldBytes;
    else for (const child of this.children) child.release(editor);
  }

  /** Replaces a child, and splits this node if needed. First subtract the old child's totals. */
  #replaceChild(index: number, replacement: TreeNode | TreeNode[]): TreeNode | TreeNode[] {
    if (!Array.isArray(replacement)) {
      this.#setChild(index, replacement);
      return this;
    }
    this.children = this.children
      .slice(0, index)
      .concat(replacement, this.children.slice(index + 1));
    this.#recount();
    this.#mergeChildren(index, index + replacement.length);
    if (this.children.length <= structureLimits.childrenMax) return this;
    const right = new Branch(this.editor, this.children.splice(this.children.length >>> 1));
    this.#recount();
    return [this, right];
  }

  /** Merges each of the children from `first` to `last` into its left neighbour, if they fit. */
  #mergeChildren(first: number, last: number): void {
    const { children } = this;
    for (let index = Math.min(last, children.length - 1); index >= Math.max(1, first); index--) {
      const merged = children[index - 1]!.merge(this.editor, children[index]!);
      if (merged === undefined) continue;
      children.splice(index - 1, 2, merged);
      this.#recount();
    }
  }

  #writable(editor: Editor): Branch {
    if (this.editor === editor) return this;
    editor.releasedBytes += nodeOverheadBytes;
    return new Branch(editor, this.children.slice());
  }

  #setChild(index: number, child: TreeNode): void {
    this.children[index] = child;
    this.sizes[index] = child.size;
    this.prefixes[index] = child.prefix;
    this.#addToTotals(child, 1);
  }

  #addToTotals(child: TreeNode, sign: 1 | -1): void {
    this.size += sign * child.size;
    this.contentBytes += sign * child.contentBytes;
    this.heldBytes += sign * child.heldBytes;
  }

  #recount(): void {
    this.sizes = this.children.map(({ size }) => size);
    this.prefixes = this.children.map(({ prefix }) => prefix);
    this.size = 0;
    this.contentBytes = 0;
    this.heldBytes = nodeOverheadBytes;
    for (const child of this.children) this.#addToTotals(child, 1);
  }
}
