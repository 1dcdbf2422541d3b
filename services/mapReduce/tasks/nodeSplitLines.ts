/**
 * The lines that begin in a piece of a file, read while they are asked for: so a piece may be
 * larger than memory.
 *
 * Reading waits for the disk. A worker has nothing else to do meanwhile, and a map that reads lines
 * in a plain loop is simpler, and several times as fast, as one that awaits each of them.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { withoutMark } from '../input/nodeUtf8.js';
import type { ByteRange, Split } from '../job/jobPlan.js';
import type { RecordAtHand } from './currentRecord.js';
import { LineCutter } from './nodeLineCutter.js';
import type { TitledSplit } from './nodeSplit.js';

/** So much is read at a time, bytes. */
const chunkBytes = 256 * 1024;

const lineEnd = 10;

export interface SplitLinesOptions {
  /** The name is a path here. */
  readonly split: TitledSplit;
  readonly leftOut: readonly ByteRange[];
  /** Knows which line was handed out last, as long as there is another one. */
  readonly record: RecordAtHand;
  /** Where the file begins among those of its task, bytes (0). */
  readonly offset?: number | undefined;
}

export class SplitLines implements Iterable<string> {
  /** Where the first line begins; undefined for a piece in which none does. */
  readonly #first: number | undefined;
  readonly #options: SplitLinesOptions;
  readonly #leftOut: ReadonlySet<number>;
  readonly #descriptor: number;
  #isOpen = true;
  #failure: { readonly error: unknown } | undefined;

  /** Opens the file. Throws where that fails. */
  constructor(options: SplitLinesOptions) {
    this.#options = options;
    this.#leftOut = new Set(options.leftOut.map(({ from }) => from));
    this.#descriptor = openSync(options.split.name, 'r');
    try {
      this.#first = firstLine(this.#descriptor, options.split);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** No line begins in it. So it is with an empty file, but that is a piece all the same. */
  get isInsideLine(): boolean {
    return this.#first === undefined;
  }

  *[Symbol.iterator](): Generator<string> {
    const { split, record, offset = 0 } = this.#options;
    const cutter = new LineCutter({
      name: split.title ?? split.name,
      from: this.#first ?? split.to,
    });
    const chunk = Buffer.allocUnsafe(chunkBytes);
    try {
      while (cutter.to < split.to) {
        const line = this.#next(cutter, chunk);
        if (line === undefined) break;
        if (this.#leftOut.has(offset + cutter.from)) continue;
        record.take(offset + cutter.from, offset + cutter.to);
        cutter.assertText();
        yield cutter.from === 0 ? withoutMark(line) : line;
      }
      record.letGo();
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    }
  }

  /** The next line, or undefined at the end of the file. */
  #next(cutter: LineCutter, chunk: Buffer): string | undefined {
    for (;;) {
      const line = cutter.next();
      if (line !== undefined) return line;
      this.#options.record.letGo();
      if (!this.#isOpen) throw new Error('lines are to be read while their map is under way');
      const count = readSync(this.#descriptor, chunk, 0, chunk.length, cutter.end);
      if (count === 0) return cutter.last();
      cutter.push(chunk.subarray(0, count));
    }
  }

  /** Throws what went wrong with the reading, in case that the map has caught it. */
  assertRead(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  close(): void {
    if (this.#isOpen) closeSync(this.#descriptor);
    this.#isOpen = false;
  }
}

/** Where the first line of a piece begins, or undefined for a piece in which none does. */
function firstLine(descriptor: number, { from, to }: Split): number | undefined {
  if (from === 0) return 0;
  const chunk = Buffer.allocUnsafe(chunkBytes);
  // A line begins at `from` if the byte before it ends another one.
  for (let position = from - 1; position < to - 1; ) {
    const wanted = Math.min(chunk.length, to - 1 - position);
    const count = readSync(descriptor, chunk, 0, wanted, position);
    if (count === 0) break;
    const end = chunk.subarray(0, count).indexOf(lineEnd);
    if (end >= 0) return position + end + 1;
    position += count;
  }
  return undefined;
}
