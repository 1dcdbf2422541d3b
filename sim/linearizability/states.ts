/** Interns the states of a model: equivalent states get the same small integer id. */
import type { Model } from './model.js';

export class StateIds<S, I, O> {
  readonly #model: Model<S, I, O>;
  readonly #states: S[] = [];
  readonly #ids = new Map<unknown, number>();

  constructor(model: Model<S, I, O>) {
    this.#model = model;
  }

  /** Returns the id of a state. */
  idOf(state: S): number {
    const canonical = this.#model.canonical === undefined ? state : this.#model.canonical(state);
    const existing = this.#ids.get(canonical);
    if (existing !== undefined) return existing;
    this.#ids.set(canonical, this.#states.length);
    return this.#states.push(state) - 1;
  }

  stateOf(id: number): S {
    return this.#states[id]!;
  }

  /** Returns the id of the state after an operation, or -1 if its result is impossible. */
  after(id: number, input: I, output: O | undefined): number {
    const next = this.#model.step(this.#states[id]!, input, output);
    return next === false ? -1 : this.idOf(next);
  }
}
