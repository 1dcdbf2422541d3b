/**
 * Does twice what a machine does for the first time, and compares: so is found what no trap can be
 * set for, as chance out of a module, or a variable beside the machine.
 */

import { pack } from '../packing/pack.js';
import type { Stepped } from '../stepped.js';
import { NotDeterministic } from './platformTraps.js';

/** Machines have fewer steps; but anybody may send events of ever new types. */
const namesMax = 1_000;

type Step = () => Stepped | undefined;

export class FirstSteps {
  readonly #names = new Set<string>();

  /** Both begin from the same. Throws where they end otherwise, and then does so the next time. */
  compare(name: string, step: Step, again: () => Step): Stepped | undefined {
    if (this.#names.has(name) || this.#names.size >= namesMax) return step();
    // Made before the first, which may change what it is given.
    const second = again();
    const one = step();
    const other = second();
    if (textOf(one) !== textOf(other)) throw new NotDeterministic(reasonOf(one, other), remedy);
    this.#names.add(name);
    return one;
  }
}

const remedy = 'now() and random() of raftchart, and nothing from outside';

function textOf(stepped: Stepped | undefined): string {
  if (stepped === undefined) return '';
  return JSON.stringify({ ...stepped, emitted: stepped.emitted.map((one) => pack(one, 'event')) });
}

function reasonOf(one: Stepped | undefined, other: Stepped | undefined): string {
  const [left, right] = [one, other].map((stepped) => Object(stepped?.state.context) as object);
  const differs = (name: string) =>
    JSON.stringify(Reflect.get(left!, name)) !== JSON.stringify(Reflect.get(right!, name));
  const name = Object.keys(left!).find(differs);
  const what = name === undefined ? 'what it does' : `context.${name}`;
  return `${what} is something else when the same step is taken again, as on other servers`;
}
