/** Runs the first step of each kind twice, and compares the results. */

import { pack } from '../packing/pack.js';
import type { StepResult } from '../stepped.js';
import { NotDeterministic } from './platformTraps.js';

/** Bounds the memory of the check: clients may send arbitrarily many event types. */
const checkedKindsMax = 1_000;

type Step = () => StepResult | undefined;

/**
 * Runs the first step of each kind twice and compares the results. This catches nondeterminism that
 * traps cannot, such as an imported random generator or a variable outside the machine.
 */
export class DeterminismCheck {
  readonly #checkedKinds = new Set<string>();

  /**
   * Runs `step`, and repeats it from the same state if `kind` is new. Throws if the results differ;
   * that kind is then checked again next time.
   */
  run(kind: string, step: Step, prepareRepeat: () => Step): StepResult | undefined {
    if (this.#checkedKinds.has(kind) || this.#checkedKinds.size >= checkedKindsMax) return step();
    // Prepare the repeat first, because the step may mutate its input.
    const repeat = prepareRepeat();
    const first = step();
    const repeated = repeat();
    if (serializeResult(first) !== serializeResult(repeated))
      throw new NotDeterministic(describeDifference(first, repeated), determinismRemedy);
    this.#checkedKinds.add(kind);
    return first;
  }
}

const determinismRemedy = 'now() and random() from raftchart, and no outside state';

function serializeResult(result: StepResult | undefined): string {
  if (result === undefined) return '';
  return JSON.stringify({
    ...result,
    emitted: result.emitted.map((event) => pack(event, 'event')),
  });
}

function describeDifference(first: StepResult | undefined, second: StepResult | undefined): string {
  const [left, right] = [first, second].map((result) => Object(result?.state.context) as object);
  const differs = (name: string) =>
    JSON.stringify(Reflect.get(left!, name)) !== JSON.stringify(Reflect.get(right!, name));
  const name = Object.keys(left!).find(differs);
  const subject = name === undefined ? 'the result' : `context.${name}`;
  return `${subject} differs when the same step is repeated, so servers would diverge`;
}
