/** Suggests a replacement for an invoked actor that is not an activity. */
import { isPromiseLogic } from '../../../machines/xstateInternals.js';

/** Suggests a replacement for an invoked actor that is not an activity. */
export function remedyFor(logic: unknown): string {
  if (isPromiseLogic(logic)) return 'wrap it in activity(), which runs only on the leader';
  if (Object(logic).root !== undefined) {
    return 'replicate it as a machine of its own, and send it events from outside';
  }
  return 'use `after` for timers, and send external events with execute()';
}
