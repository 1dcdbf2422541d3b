/** Lets a repair wait until its instance has handled its inbox; see `applying/inbox.ts`. */
import type { Backlog, InstanceResult } from '../model/state/instanceCommand.js';

/**
 * Calls `catchUp` while the backlog shrinks, and returns its last result. A failed call ends the
 * wait without an error, since the repair has succeeded, and the leader continues by itself.
 */
export async function awaitCatchUp(
  { backlog }: Backlog,
  catchUp: () => Promise<InstanceResult>,
): Promise<InstanceResult | undefined> {
  let latest: InstanceResult | undefined;
  for (let before = Number.POSITIVE_INFINITY; backlog !== undefined && backlog < before;) {
    before = backlog;
    latest = await catchUp().catch(() => latest);
    backlog = latest?.backlog;
  }
  return latest;
}
