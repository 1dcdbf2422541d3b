/** An immutable, well-formed text as UTF-8, which is addressed by the positions of its string. */
import { strictDecoder } from '../../../../actors/wire/utf8.js';

const markDistance = 128;

export class Utf8Base {
  readonly bytes: Uint8Array;
  /** The length of the string. */
  readonly length: number;
  /** A cache of `pickFields.ts`, with one number for each block of the bytes. */
  blockSummaries: number[] | undefined;
  /** A cache of `patchedText.ts`: the lengths of a few arrays and records, by their positions. */
  valueLengths: Map<number, number> | undefined;
  /** The cursor at each 128th position. Undefined if the text is ASCII. */
  readonly #marks: number[] | undefined;

  /** Takes ownership of `bytes`. */
  constructor(bytes: Uint8Array, length: number) {
    this.bytes = bytes;
    this.length = length;
    if (bytes.length === length) return;
    let cursor = 0;
    this.#marks = Array.from({ length: Math.floor(length / markDistance) + 1 }, (_, mark) =>
      mark === 0 ? 0 : (cursor = advance(bytes, cursor, markDistance)),
    );
  }

  /** The memory of the marks and the summaries, at eight bytes for a number. */
  get tableBytes(): number {
    return 8 * (this.#marks?.length ?? 0) + (this.bytes.length >>> 6);
  }

  /** Returns the offset of the character that contains a position. */
  offsetOf(position: number): number {
    return this.#cursorAt(position) >>> 1;
  }

  /** Whether a cut at this position would divide a surrogate pair. */
  splitsPair(position: number): boolean {
    return (this.#cursorAt(position) & 1) === 1;
  }

  slice(from: number, to: number): string {
    const [start, end] = [this.#cursorAt(from), this.#cursorAt(to)];
    const bytes = this.bytes.subarray(start >>> 1, (end >>> 1) + 4 * (end & 1));
    return strictDecoder.decode(bytes).slice(start & 1, (start & 1) + to - from);
  }

  /** A cursor is twice the offset of a character, plus 1 between the halves of a surrogate pair. */
  #cursorAt(position: number): number {
    if (this.#marks === undefined) return 2 * position;
    const [mark, rest] = [Math.floor(position / markDistance), position % markDistance];
    const cursor = this.#marks[mark]!;
    const isAscii = (cursor & 1) === 0 && this.#marks[mark + 1] === cursor + 2 * markDistance;
    return isAscii ? cursor + 2 * rest : advance(this.bytes, cursor, rest);
  }
}

function advance(bytes: Uint8Array, cursor: number, distance: number): number {
  let offset = cursor >>> 1;
  let rest = distance + (cursor & 1);
  for (; rest > 0; rest--) {
    const byte = bytes[offset]!;
    if (byte < 0xf0) offset += byte < 0x80 ? 1 : byte < 0xe0 ? 2 : 3;
    else if (--rest === 0) return 2 * offset + 1;
    else offset += 4;
  }
  return 2 * offset;
}
