/** An actor scope that denies a machine's code access to `self`. */
import type { AnyActorScope, AnyStateMachine } from 'xstate';
import { inertScope, type Performed } from '../../../machines/xstateInternals.js';

/** Returns an inert actor scope whose `self.send` and `self.getSnapshot` throw. */
export function restrictedScope(
  machine: AnyStateMachine,
  perform: (action: Performed) => void,
): AnyActorScope {
  const scope = inertScope(machine, undefined, perform);
  const forbid = (name: string) => (): never => {
    throw new Error(
      `self.${name}() is not allowed in a replicated machine; use raise() or the arguments`,
    );
  };
  Object.assign(scope.self, { send: forbid('send'), getSnapshot: forbid('getSnapshot') });
  return scope;
}
