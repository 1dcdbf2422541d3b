/** Builds an array, set or map reply incrementally, so that a long reply needs no long pause. */
import { aggregate, array, type Reply, replyType } from './reply.js';

const elementsPerSegment = 256;

export class ArrayBuilder {
  /** The earlier elements, already encoded. They precede `#elements`, and omit the type byte. */
  readonly #segments: Uint8Array[] = [];
  #elements: Reply[] = [];
  readonly #type: number;

  /** `type` is one of those that `aggregate` accepts. */
  constructor(type: number = replyType.array) {
    this.#type = type;
  }

  push(element: Reply): void {
    if (this.#elements.push(element) < elementsPerSegment) return;
    this.#segments.push(array(this.#elements).subarray(1));
    this.#elements = [];
  }

  finish(): Reply {
    const last = aggregate(this.#type, this.#elements);
    if (this.#segments.length === 0) return last;
    const segments = [...this.#segments, last.subarray(1)];
    const reply = new Uint8Array(segments.reduce((sum, { length }) => sum + length, 1));
    reply[0] = this.#type;
    let offset = 1;
    for (const segment of segments) {
      reply.set(segment, offset);
      offset += segment.length;
    }
    return reply;
  }
}
