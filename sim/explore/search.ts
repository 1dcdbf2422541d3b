/**
 * Breadth-first search of the state space, which finds a shortest counterexample. States get ids in
 * the order of discovery. States that differ only by a permutation of the servers are checked once.
 */

import type { Bounds } from './bounds.js';
import type { StateInvariant } from './safetyProperties.js';
import type { ClusterState, PruningBound, StateSpace } from './stateSpace.js';
import type { BrokenInvariant } from './stepCache.js';

/** The id for "no state": the initial state's parent, or the result of adding a duplicate. */
export const noState = -1;

/**
 * The visited set: the fingerprint, parent and incoming action of each state. Each state takes 16
 * bytes, plus 8 to 16 in the open-addressing index. Just after the arrays have grown, memory use is
 * up to twice that.
 */
export class StateTable {
  /** Four integers per state: two fingerprint halves, the parent, and the incoming action. */
  #states: Int32Array = new Int32Array(4 * 1_024);
  /** The hash index, at most half full. Each slot holds a state id plus one, or 0 if it is free. */
  #slots: Int32Array = new Int32Array(4 * 1_024);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#states.byteLength + this.#slots.byteLength;
  }

  /** Adds a state and returns its id, from 0. Returns `noState` if it was already visited. */
  add(high: number, low: number, parent: number, action: number): number {
    const mask = this.#slots.length - 1;
    let slot = (high ^ (low >>> 7)) & mask;
    for (let entry = this.#slots[slot]!; entry !== 0; entry = this.#slots[slot]!) {
      const offset = 4 * (entry - 1);
      if (this.#states[offset] === high && this.#states[offset + 1] === low) return noState;
      slot = (slot + 1) & mask;
    }
    const stateId = this.#size++;
    if (4 * this.#size > this.#states.length) this.#states = grown(this.#states);
    this.#states.set([high, low, parent, action], 4 * stateId);
    this.#slots[slot] = stateId + 1;
    if (2 * this.#size > this.#slots.length) this.#rehash();
    return stateId;
  }

  parentOf(stateId: number): number {
    return this.#states[4 * stateId + 2]!;
  }

  /** Returns the actions that lead from the initial state to this one. */
  pathTo(stateId: number): number[] {
    const actions: number[] = [];
    for (
      let ancestor = stateId;
      this.parentOf(ancestor) !== noState;
      ancestor = this.parentOf(ancestor)
    ) {
      actions.push(this.#states[4 * ancestor + 3]!);
    }
    return actions.toReversed();
  }

  #rehash(): void {
    const slots = new Int32Array(2 * this.#slots.length);
    const mask = slots.length - 1;
    for (let stateId = 0; stateId < this.#size; stateId++) {
      const [high, low] = [this.#states[4 * stateId]!, this.#states[4 * stateId + 1]!];
      let slot = (high ^ (low >>> 7)) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = stateId + 1;
    }
    this.#slots = slots;
  }
}

/** Returns a copy of `array` that is twice as long, and at least `lengthMin` long. */
function grown(array: Int32Array, lengthMin = 0): Int32Array {
  const grownArray = new Int32Array(Math.max(lengthMin, 2 * array.length));
  grownArray.set(array);
  return grownArray;
}

/** The search frontier: the states at one depth, in order of discovery. Each takes ~50 bytes. */
class Frontier {
  #words: Int32Array = new Int32Array(1_024);
  #end = 0;
  #size = 0;
  readonly #serverCount: number;

  constructor(servers: number) {
    this.#serverCount = servers;
  }

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#words.byteLength;
  }

  push(stateId: number, { servers, messages, history }: ClusterState): void {
    const end = this.#end + 3 + servers.length + messages.length;
    if (end > this.#words.length) this.#words = grown(this.#words, end);
    let offset = this.#end;
    this.#words[offset++] = stateId;
    this.#words[offset++] = history;
    this.#words[offset++] = messages.length;
    for (const server of servers) this.#words[offset++] = server;
    for (const envelopeId of messages) this.#words[offset++] = envelopeId;
    this.#end = end;
    this.#size++;
  }

  *entries(): Generator<{ readonly stateId: number; readonly state: ClusterState }> {
    const words = this.#words;
    for (let offset = 0; offset < this.#end;) {
      const stateId = words[offset]!;
      const history = words[offset + 1]!;
      const serversStart = offset + 3;
      const messagesStart = serversStart + this.#serverCount;
      offset = messagesStart + words[serversStart - 1]!;
      const servers = [...words.subarray(serversStart, messagesStart)];
      yield {
        stateId,
        state: { servers, messages: [...words.subarray(messagesStart, offset)], history },
      };
    }
  }
}

/** Why a search ended: it exhausted the states, found a violation, or reached the named bound. */
export type SearchEnd = 'exhausted' | 'broken' | 'depth' | 'states' | 'milliseconds';

/** A violated invariant, and the actions that lead to it from the initial state. */
export interface Counterexample extends BrokenInvariant {
  readonly path: readonly number[];
}

export interface SearchOptions {
  readonly stateSpace: StateSpace;
  readonly bounds: Bounds;
  readonly laws: readonly StateInvariant[];
  /** Returns the current time, in ms. */
  readonly nowMs: () => number;
  readonly onDepth: (progress: SearchProgress) => void;
}

export interface SearchProgress {
  readonly depth: number;
  readonly states: number;
}

/** The number of states between two checks of the time limit. */
const clockCheckInterval = 256;

export class BreadthFirstSearch {
  /** The number of actions taken. */
  steps = 0;
  /** The greatest depth reached, in actions. */
  depth = 0;
  /** For each bound, how many successor states were skipped because they exceeded it. */
  readonly cuts: Record<PruningBound, number> = { newTerms: 0, newEntries: 0, messages: 0 };
  counterexample: Counterexample | undefined;
  /** The peak memory used by the current and the next search frontier together, in bytes. */
  frontierBytes = 0;
  readonly visited = new StateTable();
  readonly #options: SearchOptions;
  readonly #deadlineMs: number;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#deadlineMs = options.nowMs() + options.bounds.milliseconds;
  }

  run(initial: ClusterState): SearchEnd {
    const { bounds, stateSpace } = this.#options;
    let frontier = new Frontier(stateSpace.ids.length);
    const newId = this.#addVisited(initial, noState, 0);
    this.#checkInvariants(initial, newId);
    frontier.push(newId, initial);
    while (this.counterexample === undefined) {
      if (this.depth >= bounds.depth) return 'depth';
      const nextFrontier = new Frontier(stateSpace.ids.length);
      const end = this.#expand(frontier, nextFrontier);
      this.frontierBytes = Math.max(this.frontierBytes, frontier.bytes + nextFrontier.bytes);
      if (this.counterexample !== undefined) break;
      if (nextFrontier.size === 0) return end ?? 'exhausted';
      this.depth++;
      this.#options.onDepth({ depth: this.depth, states: this.visited.size });
      if (end !== undefined) return end;
      frontier = nextFrontier;
    }
    this.depth = this.counterexample.path.length;
    return 'broken';
  }

  #expand(frontier: Frontier, nextFrontier: Frontier): SearchEnd | undefined {
    const { bounds, nowMs } = this.#options;
    let statesSinceClockCheck = 0;
    for (const { stateId, state } of frontier.entries()) {
      this.#expandState(state, stateId, nextFrontier);
      if (this.counterexample !== undefined) return undefined;
      if (this.visited.size >= bounds.states) return 'states';
      if (++statesSinceClockCheck < clockCheckInterval) continue;
      statesSinceClockCheck = 0;
      if (nowMs() > this.#deadlineMs) return 'milliseconds';
    }
    return undefined;
  }

  /** Takes every enabled action of `state`, and adds the new successors to `nextFrontier`. */
  #expandState(state: ClusterState, stateId: number, nextFrontier: Frontier): void {
    const { stateSpace } = this.#options;
    for (const action of stateSpace.actionsOf(state)) {
      this.steps++;
      const successor = stateSpace.successor(state, action);
      if ('cut' in successor) {
        this.cuts[successor.cut]++;
        continue;
      }
      if ('broken' in successor) {
        this.counterexample = {
          ...successor.broken,
          path: [...this.visited.pathTo(stateId), action],
        };
        return;
      }
      const { state: nextState } = successor;
      const newId = this.#addVisited(nextState, stateId, action);
      if (newId === noState) continue;
      this.#checkInvariants(nextState, newId);
      if (this.counterexample !== undefined) return;
      nextFrontier.push(newId, nextState);
    }
  }

  #addVisited(state: ClusterState, parent: number, action: number): number {
    const { high, low } = this.#options.stateSpace.fingerprintOf(state);
    return this.visited.add(high, low, parent, action);
  }

  #checkInvariants(state: ClusterState, stateId: number): void {
    const view = this.#options.stateSpace.viewOf(state);
    for (const law of this.#options.laws) {
      const detail = law.broken(view);
      if (detail === undefined) continue;
      this.counterexample = { law: law.name, detail, path: this.visited.pathTo(stateId) };
      return;
    }
  }
}
