/** Finds the machine behind an actor whose value the loader has not computed. */
import type { AnyStateMachine } from 'xstate';
import { isMachine } from './nodeFindMachines.js';
import { isRestricted } from './nodeRestriction.js';
import { computedValueOf, isPlaceholder, parameterReason, placeholder } from './placeholder.js';

/** Matches an arrow function that returns a variable, or its `withContext` or `withConfig`. */
const returnsMachine = /^(?!async)[^=]*=> ?[\w$]+(?:\.with(?:Context|Config)\(.*\))?$/su;

/**
 * Returns the machine in a field of a class, such as `this.upload.machine`, or the one that a
 * service of XState 4 plainly returns. That runs more of the application's code than a chart needs,
 * so it is done only while side effects are blocked.
 */
export function machineBehind(
  actor: unknown,
  sourceOf: (code: object) => string,
): AnyStateMachine | undefined {
  if (typeof actor !== 'function' || !isRestricted()) return undefined;
  const argument = placeholder('an argument', parameterReason);
  try {
    const value: unknown = isPlaceholder(actor)
      ? computedValueOf(actor)
      : returnsMachine.test(sourceOf(actor)) &&
        Reflect.apply(actor, undefined, [argument, argument]);
    return isMachine(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
