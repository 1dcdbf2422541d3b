/** What to do instead of invoking an actor that would run on every server. */
import { isPromiseLogic } from '../../../machines/xstateInternals.js';

export function remedyFor(logic: unknown): string {
  if (isPromiseLogic(logic)) return 'make it with activity(), and the leader alone does it';
  if (Object(logic).root !== undefined) {
    return 'replicate it as a machine of its own, and send it events from outside';
  }
  return 'for ticks use `after`; what happens in the world is sent from outside, with execute()';
}
