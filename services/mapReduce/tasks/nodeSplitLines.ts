/**
 * Streams the lines that start within an input split, so that a split need not fit in memory.
 *
 * Reads are synchronous. A worker has nothing else to do meanwhile, and a plain loop over lines is
 * simpler and several times faster than awaiting each.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { stripBom } from '../input/nodeUtf8.js';
import type { ByteRange, Split } from '../job/jobPlan.js';
import type { CurrentRecord } from './currentRecord.js';
import { LineSplitter } from './nodeLineSplitter.js';
import type { TitledSplit } from './nodeSplitReader.js';

const chunkBytes = 256 * 1024;

const newlineByte = 10;

export interface SplitLinesOptions {
  /** The byte range to read. Its `name` field holds the file's path. */
  readonly split: TitledSplit;
  readonly leftOut: readonly ByteRange[];
  /** Tracks which input record is being processed. It is updated before each line is yielded. */
  readonly record: CurrentRecord;
  /** This file's byte offset in the concatenation of all the task's input files. Default: 0. */
  readonly offset?: number | undefined;
}

export class SplitLines implements Iterable<string> {
  /** The offset of the first line, or undefined if no line starts in the split. */
  readonly #firstLineOffset: number | undefined;
  readonly #options: SplitLinesOptions;
  readonly #skippedOffsets: ReadonlySet<number>;
  readonly #descriptor: number;
  #isOpen = true;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: SplitLinesOptions) {
    this.#options = options;
    this.#skippedOffsets = new Set(options.leftOut.map(({ from }) => from));
    this.#descriptor = openSync(options.split.name, 'r');
    try {
      this.#firstLineOffset = findFirstLine(this.#descriptor, options.split);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Whether the whole split lies inside one line that started earlier. False for an empty file. */
  get isInsideLine(): boolean {
    return this.#firstLineOffset === undefined;
  }

  *[Symbol.iterator](): Generator<string> {
    const { split, record, offset = 0 } = this.#options;
    const splitter = new LineSplitter({
      name: split.title ?? split.name,
      from: this.#firstLineOffset ?? split.to,
    });
    const chunk = Buffer.allocUnsafe(chunkBytes);
    try {
      while (splitter.to < split.to) {
        const line = this.#next(splitter, chunk);
        if (line === undefined) break;
        if (this.#skippedOffsets.has(offset + splitter.from)) continue;
        record.set(offset + splitter.from, offset + splitter.to);
        splitter.assertValidUtf8();
        yield splitter.from === 0 ? stripBom(line) : line;
      }
      record.clear();
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }

  /** Returns the next line, or undefined at the end of the file. */
  #next(splitter: LineSplitter, chunk: Buffer): string | undefined {
    for (;;) {
      const line = splitter.next();
      if (line !== undefined) return line;
      this.#options.record.clear();
      if (!this.#isOpen) throw new Error('lines can only be read during the map call');
      const count = readSync(this.#descriptor, chunk, 0, chunk.length, splitter.end);
      if (count === 0) return splitter.last();
      splitter.push(chunk.subarray(0, count));
    }
  }

  /** Rethrows a read error, in case the map function caught it. */
  assertNoReadError(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  close(): void {
    if (this.#isOpen) closeSync(this.#descriptor);
    this.#isOpen = false;
  }
}

/** Returns the offset of a split's first line, or undefined if no line starts in it. */
function findFirstLine(descriptor: number, { from, to }: Split): number | undefined {
  if (from === 0) return 0;
  const chunk = Buffer.allocUnsafe(chunkBytes);
  // A line starts at `from` if the previous byte is a newline.
  for (let position = from - 1; position < to - 1;) {
    const length = Math.min(chunk.length, to - 1 - position);
    const count = readSync(descriptor, chunk, 0, length, position);
    if (count === 0) break;
    const end = chunk.subarray(0, count).indexOf(newlineByte);
    if (end >= 0) return position + end + 1;
    position += count;
  }
  return undefined;
}
