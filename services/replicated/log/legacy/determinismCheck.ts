/** Detects nondeterministic machines in the entries for which every server runs them. */
import { type Packed, pack } from '../../model/packing/pack.js';
import type { Delivery, StepBase, StepResult } from '../../model/stepResult.js';
import { NotDeterministic } from './nondeterminismGuards.js';

/** Returns the key by which the determinism check groups steps: event type and receiver state. */
export function stepKindOf(
  { state }: StepBase,
  { event, to }: Delivery,
  isActorSystem: boolean,
): string {
  const { type } = event as { readonly type: string };
  const receiver = to === undefined ? undefined : state.actors?.find(({ number }) => number === to);
  const value: Packed = receiver?.state?.value ?? state.value;
  const states = typeof value === 'string' ? value : JSON.stringify(value);
  // Strip the actor id from the type of an activity's event, because it may differ for each actor.
  const name = receiver?.snapshot === undefined ? type : type.replace(/\.actor\..*/su, '');
  return `${isActorSystem} ${receiver?.src ?? ''} ${name} ${states}`;
}

/** Bounds the set of step kinds that were checked, because clients can invent new event types. */
const checkedKindsMax = 1_000;

type Step = () => StepResult;

/**
 * Runs the first step of each kind twice and compares the results. This catches nondeterminism that
 * `nondeterminismGuards.ts` cannot, such as an imported random generator or a variable outside the
 * machine.
 */
export class DeterminismCheck {
  readonly #checkedKinds = new Set<string>();

  /** Runs `step`. The first step of a `kind` runs twice, and throws if the results differ. */
  run(kind: string, step: Step, prepareRepeat: () => Step): StepResult {
    if (this.#checkedKinds.has(kind) || this.#checkedKinds.size >= checkedKindsMax) return step();
    // Copy the input for the second run first, because the first run may mutate it.
    const repeatStep = prepareRepeat();
    const first = step();
    const secondResult = repeatStep();
    if (serializeResult(first) !== serializeResult(secondResult))
      throw new NotDeterministic(describeDifference(first, secondResult), determinismRemedy);
    this.#checkedKinds.add(kind);
    return first;
  }
}

const determinismRemedy = 'the global Date, Math.random() and crypto, and no outside state';

function serializeResult(result: StepResult): string {
  return JSON.stringify({
    ...result,
    effects: result.effects.length,
    activityEvents: result.activityEvents.map(({ actor, event }) => [actor, event.type]),
    emitted: result.emitted.map((event) => pack(event, 'event')),
  });
}

function describeDifference(first: StepResult, second: StepResult): string {
  const [left, right] = [first, second].map((result) => Object(result.state.context) as object);
  const differs = (name: string) =>
    JSON.stringify(Reflect.get(left!, name)) !== JSON.stringify(Reflect.get(right!, name));
  const name = Object.keys(left!).find(differs);
  const subject = name === undefined ? 'the result' : `context.${name}`;
  return `${subject} differs when the same step is repeated, so servers would diverge`;
}
