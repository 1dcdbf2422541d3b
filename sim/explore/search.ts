/**
 * Breadth-first search of the state space, which finds a shortest counterexample. States get ids in
 * the order of discovery, and each symmetry class is checked once.
 */
import type { Bounds, PruningBound } from './bounds.js';
import type { StateInvariant } from './figureThree.js';
import { Frontier } from './frontier.js';
import { noState, StateTable } from './stateTable.js';
import type { ClusterState, StateSpace } from './worlds.js';

/** Why a search ended: it exhausted the states, found a violation, or reached the named bound. */
export type SearchEnd = 'exhausted' | 'broken' | 'depth' | 'states' | 'milliseconds';

/** A violated invariant, and the actions that lead to it from the initial state. */
export interface Counterexample {
  readonly law: string;
  readonly detail: string;
  readonly path: readonly number[];
}

export interface SearchOptions {
  readonly stateSpace: StateSpace;
  readonly bounds: Bounds;
  readonly laws: readonly StateInvariant[];
  /** A clock, in ms. */
  readonly nowMs: () => number;
  readonly onDepth: (progress: SearchProgress) => void;
}

/** The progress of a search. */
export interface SearchProgress {
  readonly depth: number;
  readonly states: number;
}

/** The time limit is checked after every this many states. */
const clockCheckInterval = 256;

export class BreadthFirstSearch {
  readonly #options: SearchOptions;
  readonly #visited = new StateTable();
  readonly #cuts: Record<PruningBound, number> = { newTerms: 0, newEntries: 0, messages: 0 };
  readonly #deadlineMs: number;
  #counterexample: Counterexample | undefined;
  #steps = 0;
  #depth = 0;
  #frontierBytes = 0;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#deadlineMs = options.nowMs() + options.bounds.milliseconds;
  }

  /** The number of distinct states visited. */
  get states(): number {
    return this.#visited.size;
  }

  /** The number of actions taken. */
  get steps(): number {
    return this.#steps;
  }

  /** The greatest depth reached, in actions. */
  get depth(): number {
    return this.#depth;
  }

  /** The number of successors that each bound pruned. */
  get cuts(): Readonly<Record<PruningBound, number>> {
    return this.#cuts;
  }

  get counterexample(): Counterexample | undefined {
    return this.#counterexample;
  }

  /** Memory of the visited set, in bytes. */
  get tableBytes(): number {
    return this.#visited.bytes;
  }

  /** Peak memory of two consecutive frontiers, in bytes. */
  get frontierBytes(): number {
    return this.#frontierBytes;
  }

  run(initial: ClusterState): SearchEnd {
    const { bounds, stateSpace } = this.#options;
    let frontier = new Frontier(stateSpace.ids.length);
    const newId = this.#add(initial, noState, 0);
    this.#checkInvariants(initial, newId);
    frontier.push(newId, initial);
    while (this.#counterexample === undefined) {
      if (this.#depth >= bounds.depth) return 'depth';
      const next = new Frontier(stateSpace.ids.length);
      const end = this.#expand(frontier, next);
      this.#frontierBytes = Math.max(this.#frontierBytes, frontier.bytes + next.bytes);
      if (this.#counterexample !== undefined) break;
      if (next.size === 0) return end ?? 'exhausted';
      this.#depth++;
      this.#options.onDepth({ depth: this.#depth, states: this.#visited.size });
      if (end !== undefined) return end;
      frontier = next;
    }
    this.#depth = this.#counterexample.path.length;
    return 'broken';
  }

  #expand(frontier: Frontier, next: Frontier): SearchEnd | undefined {
    const { bounds, nowMs } = this.#options;
    let sinceClockCheck = 0;
    for (const { stateId, state } of frontier.entries()) {
      this.#expandState(state, stateId, next);
      if (this.#counterexample !== undefined) return undefined;
      if (this.#visited.size >= bounds.states) return 'states';
      if (++sinceClockCheck < clockCheckInterval) continue;
      sinceClockCheck = 0;
      if (nowMs() > this.#deadlineMs) return 'milliseconds';
    }
    return undefined;
  }

  /** Takes every enabled action of `state`, and adds the new successors to `next`. */
  #expandState(state: ClusterState, stateId: number, next: Frontier): void {
    const { stateSpace } = this.#options;
    for (const action of stateSpace.actionsOf(state)) {
      this.#steps++;
      const successor = stateSpace.successor(state, action);
      if ('cut' in successor) {
        this.#cuts[successor.cut]++;
        continue;
      }
      if ('broken' in successor) {
        this.#counterexample = {
          ...successor.broken,
          path: [...this.#visited.pathTo(stateId), action],
        };
        return;
      }
      const { state: after } = successor;
      const newId = this.#add(after, stateId, action);
      if (newId === noState) continue;
      this.#checkInvariants(after, newId);
      if (this.#counterexample !== undefined) return;
      next.push(newId, after);
    }
  }

  #add(state: ClusterState, parent: number, action: number): number {
    const { high, low } = this.#options.stateSpace.fingerprintOf(state);
    return this.#visited.add(high, low, parent, action);
  }

  #checkInvariants(state: ClusterState, stateId: number): void {
    const view = this.#options.stateSpace.viewOf(state);
    for (const law of this.#options.laws) {
      const detail = law.broken(view);
      if (detail === undefined) continue;
      this.#counterexample = { law: law.name, detail, path: this.#visited.pathTo(stateId) };
      return;
    }
  }
}
