/**
 * The pending RPCs of a run. As in the labs, a call has no timeout: it waits for a late response,
 * and fails soon after its request or response is lost, or its callee crashes.
 */
import { draw } from '../../../sim/random.js';

export interface PendingCall {
  readonly to: string;
  resolve(response: unknown): void;
  /** Fails the call in a later step, unless the caller crashes first. */
  failAfter(ms: number): void;
}

const failureDelayMaxMs = 100;
/** The purpose id of this file's random draws. It differs from those of the simulator and labs. */
const failureDelayPurpose = 110;

/** The calls of one server. Their ids are unique across its restarts. */
export class PeerCalls {
  readonly #seed: number;
  readonly #server: number;
  readonly #pending = new Map<number, PendingCall>();
  /** The pending calls whose response has not been sent. */
  readonly #unanswered = new Set<number>();
  #count = 0;

  constructor(seed: number, server: number) {
    this.#seed = seed;
    this.#server = server;
  }

  /** Returns the id of the new call. */
  add(call: PendingCall): number {
    this.#pending.set(++this.#count, call);
    this.#unanswered.add(this.#count);
    return this.#count;
  }

  onResponseSent(id: number): void {
    this.#unanswered.delete(id);
  }

  /** Ignores a duplicate, and a response to a call from before a crash. */
  resolve(id: number, response: unknown): void {
    this.#take(id)?.resolve(response);
  }

  fail(id: number): void {
    const bits = draw(this.#seed, failureDelayPurpose, this.#server, id);
    this.#take(id)?.failAfter(1 + (bits % failureDelayMaxMs));
  }

  onCalleeCrash(callee: string): void {
    for (const id of this.#unanswered) if (this.#pending.get(id)!.to === callee) this.fail(id);
  }

  clear(): void {
    this.#pending.clear();
    this.#unanswered.clear();
  }

  #take(id: number): PendingCall | undefined {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    this.#unanswered.delete(id);
    return call;
  }
}
