/**
 * Patches between two texts. A patch lists the parts of the new text: a string stands for itself,
 * and two numbers stand for the range of the old text from the first up to the second.
 *
 * The difference is found by divide and conquer. Common ends become ranges. A sample of the rest is
 * looked up in the old text, and both texts are split there. The time is linear, because the
 * lookups have a budget; what remains after it is sent literally.
 *
 * @example
 * createPatch('{"name":"Ann","count":41}', '{"name":"Ann","count":42}'); // [0, 23, '2}']
 */
export type TextPatch = readonly (number | string)[];

/** A shorter range would take more space than its text. */
const rangeLengthMin = 8;
/** The lengths of the samples. Only a long one tells the similar items of a list apart. */
const sampleLengths = [256, 64, 16];
const samplePositions = [0.5, 0.15, 0.85];
/** How much earlier a sample is looked for, because the text after it may have become shorter. */
const shiftMax = 16;
/** The characters that all lookups may read, as a multiple of the old text's length. */
const budgetFactor = 24;
/** A shorter text gets no lookups, which would cost more than the few bytes that they save. */
const searchedLengthMin = 256;

export function applyPatch(before: string, patch: TextPatch): string {
  const parts: string[] = [];
  for (let index = 0; index < patch.length; index++) {
    const part = patch[index]!;
    parts.push(typeof part === 'string' ? part : before.slice(part, patch[++index] as number));
  }
  // Unlike concatenation, `join` copies the text, so the result keeps no older state in memory.
  return parts.join('');
}

export function createPatch(before: string, after: string): TextPatch {
  const builder = new PatchBuilder(
    after.length < searchedLengthMin ? 0 : budgetFactor * before.length,
  );
  builder.add(before, 0, after);
  return builder.patch;
}

class PatchBuilder {
  readonly patch: (number | string)[] = [];
  #budget: number;

  constructor(budget: number) {
    this.#budget = budget;
  }

  /** Adds the parts that make `after`. `before` is the range of the old text from `offset`. */
  add(before: string, offset: number, after: string): void {
    const lengthMax = Math.min(before.length, after.length);
    let head = commonLength(before, after, lengthMax, false);
    if (head > 0 && splitsPair(after, head)) head--;
    let tail = commonLength(before, after, lengthMax - head, true);
    if (tail > 0 && splitsPair(after, after.length - tail)) tail--;
    const [oldEnd, newEnd] = [before.length - tail, after.length - tail];
    this.#addRange(offset, after.slice(0, head));
    this.#addMiddle(before.slice(head, oldEnd), offset + head, after.slice(head, newEnd));
    this.#addRange(offset + oldEnd, after.slice(newEnd));
  }

  #addMiddle(before: string, offset: number, after: string): void {
    for (const length of sampleLengths) {
      if (length + 2 > after.length || length > before.length) continue;
      for (const position of samplePositions) {
        if (this.#budget <= 0) break;
        this.#budget -= before.length;
        let split = Math.ceil(position * (after.length - length - 1));
        // A sample from inside a repetitive string matches anywhere, but one from its end does not.
        const quote = after.indexOf('"', split);
        const isAnchored = quote >= 0 && quote < split + (after.length - length - split) / 2;
        if (isAnchored) split = quote;
        if (splitsPair(after, split)) split++;
        const sample = after.slice(split, split + length);
        // In a repetitive text, the occurrence at about the same position is the right one.
        const expected = split - Math.max(0, after.length - before.length);
        let found = before.indexOf(sample, isAnchored ? expected - shiftMax : expected);
        if (found < 0) found = before.slice(0, split + length).indexOf(sample);
        if (found < 0) continue;
        this.add(before.slice(0, found), offset, after.slice(0, split));
        return this.add(before.slice(found), offset + found, after.slice(split));
      }
    }
    this.#addLiteral(after);
  }

  #addRange(from: number, text: string): void {
    const { patch } = this;
    if (patch.at(-1) === from) patch[patch.length - 1] = from + text.length;
    else if (text.length < rangeLengthMin) this.#addLiteral(text);
    else patch.push(from, from + text.length);
  }

  #addLiteral(text: string): void {
    const last = this.patch.at(-1);
    if (typeof last === 'string') this.patch[this.patch.length - 1] = last + text;
    else if (text !== '') this.patch.push(text);
  }
}

/** Whether a cut at this position would divide a surrogate pair, which a codec may not preserve. */
function splitsPair(text: string, position: number): boolean {
  return position < text.length && (text.charCodeAt(position) & 0xfc00) === 0xdc00;
}

/** Returns the length of the common prefix or suffix. Comparing blocks is many times faster. */
function commonLength(a: string, b: string, lengthMax: number, isSuffix: boolean): number {
  let length = 0;
  for (let size = 4_096; size >= 64; size /= 8) {
    for (; length + size <= lengthMax; length += size) {
      const inA = isSuffix ? a.length - length - size : length;
      const inB = isSuffix ? b.length - length - size : length;
      if (a.slice(inA, inA + size) !== b.slice(inB, inB + size)) break;
    }
  }
  for (; length < lengthMax; length++) {
    const inA = isSuffix ? a.length - length - 1 : length;
    if (a.charCodeAt(inA) !== b.charCodeAt(isSuffix ? b.length - length - 1 : length)) break;
  }
  return length;
}
