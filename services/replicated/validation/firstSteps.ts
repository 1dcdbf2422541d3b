/** Runs the first step of each kind twice, and compares the results. */

import { pack } from '../packing/pack.js';
import type { Stepped } from '../stepped.js';
import { NotDeterministic } from './platformTraps.js';

/** Bounds the memory of the check: clients may send arbitrarily many event types. */
const namesMax = 1_000;

type Step = () => Stepped | undefined;

/**
 * Runs the first step of each kind twice and compares the results. This catches nondeterminism that
 * traps cannot, such as an imported random generator or a variable outside the machine.
 */
export class FirstSteps {
  readonly #names = new Set<string>();

  /**
   * Runs `step`, and repeats it from the same state if `kind` is new. Throws if the results differ;
   * that kind is then checked again next time.
   */
  compare(name: string, step: Step, again: () => Step): Stepped | undefined {
    if (this.#names.has(name) || this.#names.size >= namesMax) return step();
    // Prepare the repeat first, because the step may mutate its input.
    const second = again();
    const one = step();
    const other = second();
    if (textOf(one) !== textOf(other)) throw new NotDeterministic(reasonOf(one, other), remedy);
    this.#names.add(name);
    return one;
  }
}

const remedy = 'now() and random() from raftchart, and no outside state';

function textOf(stepped: Stepped | undefined): string {
  if (stepped === undefined) return '';
  return JSON.stringify({ ...stepped, emitted: stepped.emitted.map((one) => pack(one, 'event')) });
}

function reasonOf(one: Stepped | undefined, other: Stepped | undefined): string {
  const [left, right] = [one, other].map((stepped) => Object(stepped?.state.context) as object);
  const differs = (name: string) =>
    JSON.stringify(Reflect.get(left!, name)) !== JSON.stringify(Reflect.get(right!, name));
  const name = Object.keys(left!).find(differs);
  const what = name === undefined ? 'the result' : `context.${name}`;
  return `${what} differs when the same step is repeated, so servers would diverge`;
}
