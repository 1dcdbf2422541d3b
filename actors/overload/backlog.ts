/**
 * Estimates how long a leader needs for the requests that it has admitted, from the time that its
 * state machine took for the latest ones. Round trips and disks do not count, so a slow network
 * never narrows the pipeline. The work of timers and other accepted work does, so that it leaves
 * less room for new requests.
 */

/** A sample is complete once it has this much work, in ms. */
const sampleMs = 50;
/** A sample counts as at most this much work, so that one pause is soon forgotten. */
const sampleMsMax = 200;
/** A batch may count as this much work for each unit of its weight, if that is more. */
const msPerWeightMax = 40;
/** The work of a request until one has finished. A new leader gets all retries at once. */
const assumedMs = 10;

/** A larger request is probably a batch. The cap is for large values, which are cheap. */
const weightOf = (bytes: number): number => 1 + Math.min(63, bytes >> 7);

const emptySample = () => ({ ms: 0, count: 0, weight: 0 });

export class Backlog {
  readonly #server: { readonly workMs: number };
  #count = 0;
  #weight = 0;
  #countedWorkMs = 0;
  #previous = emptySample();
  #current = emptySample();

  constructor(server: { readonly workMs: number }) {
    this.#server = server;
  }

  /** The expected work of the unfinished requests, in ms. */
  get ms(): number {
    const previous = this.#previous;
    const current = this.#current;
    const workMs = previous.ms + current.ms;
    if (previous.count + current.count === 0) return this.#count * assumedMs;
    const byCount = this.#count / (previous.count + current.count);
    return workMs * Math.max(byCount, this.#weight / (previous.weight + current.weight));
  }

  /** Returns the expected work of one request, in ms. */
  msOf(bytes: number): number {
    const weight = Math.max(1, this.#previous.weight + this.#current.weight);
    return ((this.#previous.ms + this.#current.ms) * weightOf(bytes)) / weight;
  }

  onAdmitted(bytes: number): void {
    if (this.#count++ === 0) this.#countedWorkMs = this.#server.workMs;
    this.#weight += weightOf(bytes);
  }

  /** Returns the work of an applied request, in ms. */
  onFinished(bytes: number, wasApplied: boolean): number | undefined {
    this.#count--;
    this.#weight -= weightOf(bytes);
    if (!wasApplied) return undefined;
    const { workMs } = this.#server;
    const spentMs = workMs - this.#countedWorkMs;
    const current = this.#current;
    const msMax = Math.max(sampleMsMax, msPerWeightMax * weightOf(bytes));
    current.ms = Math.min(msMax, current.ms + spentMs);
    current.count++;
    current.weight += weightOf(bytes);
    this.#countedWorkMs = workMs;
    if (current.ms >= sampleMs) [this.#previous, this.#current] = [current, emptySample()];
    return spentMs;
  }
}
