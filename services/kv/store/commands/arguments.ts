/** The raw arguments of a command, as its implementation reads them. */

import { FieldReader, MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import { parseInteger } from '../../../platform/redis/protocol/integer.js';
import { latin1, putLatin1 } from '../../../platform/redis/protocol/latin1.js';
import type { Request } from '../../../platform/redis/protocol/request.js';
import { temporaryBytes } from '../../../platform/redis/protocol/slab.js';
import { charge, chargeScan } from '../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../record.js';

/** Bytes left free before each argument, where `commandFromRequest` can write its length prefix. */
const gapBytes = 6;

/**
 * Arguments are numbered as in Redis: 1 is the first after the command's name. The log does not
 * hold the name, so argument 0 may be empty. Spans and views point into the log entry.
 */
export class Arguments implements Request {
  readonly bytes: Uint8Array;
  /** The number of arguments, including the name. */
  readonly count: number;
  readonly starts: readonly number[];
  readonly ends: readonly number[];

  constructor(bytes: Uint8Array, starts: readonly number[], ends: readonly number[]) {
    this.bytes = bytes;
    this.count = starts.length;
    this.starts = starts;
    this.ends = ends;
  }

  /** Parses length-prefixed arguments, and omits the last `skippedCount`. Throws if malformed. */
  static fromFields(bytes: Uint8Array, offset: number, skippedCount = 0): Arguments {
    const [starts, ends] = [[0], [0]];
    for (const reader = new FieldReader(bytes, offset); reader.hasMore;) {
      reader.next();
      starts.push(reader.start);
      ends.push(reader.end);
    }
    if (skippedCount >= starts.length) throw new MalformedDataError('a field is missing');
    if (skippedCount > 0) starts.length = ends.length -= skippedCount;
    return new Arguments(bytes, starts, ends);
  }

  /** Builds arguments from strings with one character per byte. The first is the command's name. */
  static fromWords(words: readonly string[]): Arguments {
    let length = 0;
    for (const word of words) length += gapBytes + word.length;
    chargeScan(length);
    const bytes = temporaryBytes.allocate(length);
    let offset = 0;
    const ends = words.map((word) => (offset = putLatin1(bytes, offset + gapBytes, word)));
    const starts = words.map((word, index) => ends[index]! - word.length);
    return new Arguments(bytes, starts, ends);
  }

  span(index: number): ByteSpan {
    return { bytes: this.bytes, start: this.starts[index]!, end: this.ends[index]! };
  }

  view(index: number): Uint8Array {
    return this.bytes.subarray(this.starts[index], this.ends[index]);
  }

  /** The argument as a Latin-1 string, which has one character for each byte. */
  text(index: number): string {
    // A text is decoded, and then usually converted or matched with a regular expression.
    charge(8);
    chargeScan(8 * (this.ends[index]! - this.starts[index]!));
    return latin1(this.bytes, this.starts[index], this.ends[index]);
  }

  /** The argument in lower case, for comparison with keywords. */
  keyword(index: number): string {
    return this.text(index).toLowerCase();
  }

  /** The argument as a 64-bit integer, or undefined if it is not one. */
  integer(index: number): number | bigint | undefined {
    return parseInteger(this.bytes, this.starts[index], this.ends[index]);
  }
}
