/** The input of a new instance, which is decoded when it is first read. */
import { copyPacked, type Packed, unpack } from './pack.js';

export class PackedInput {
  /** The version of the machines that has made the input. */
  readonly from: number;
  readonly #packed: Packed;
  #decoded: { readonly value: unknown } | undefined;

  constructor(packed: Packed, from: number) {
    this.#packed = packed;
    this.from = from;
  }

  /** A copy, since the machine may change it. Throws if the input is not packed data. */
  get value(): unknown {
    return (this.#decoded ??= { value: unpack(copyPacked(this.#packed), 'input') }).value;
  }

  /** Every server gets the same text, because each has decoded the same command. */
  jsonText(): string {
    return JSON.stringify(this.#packed);
  }
}
