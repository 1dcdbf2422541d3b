/** Builds an array, set or map reply in steps, so that a long reply does not stall the server. */
import { aggregate, array, type Reply, replyType } from './reply.js';
import { charge, chargeCopy } from './workMeter.js';

const elementsPerSegment = 256;
const elementSteps = 12;

export class ArrayBuilder {
  /** The encoded elements that precede `#elements`. The reply's type byte is not included. */
  readonly #segments: Uint8Array[] = [];
  #elements: Reply[] = [];
  readonly #type: number;

  /** `type` is the `replyType` of an aggregate, such as an array, set or map. */
  constructor(type: number = replyType.array) {
    this.#type = type;
  }

  push(element: Reply): void {
    charge(elementSteps);
    chargeCopy(2 * element.length);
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
