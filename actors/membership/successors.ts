/**
 * Ranks the servers to which a leader of replicated machines may hand over.
 *
 * A leader hands over if it lacks the active charts, has interrupted a step, or leads too many
 * groups. A successor with one of the first two faults would hand back, so all three use this rule.
 */
import type { ServerId } from '../../machines/state/entry.js';
import type { ServerVersions, VersionsByServer } from '../versionStatus.js';

export interface Successors {
  /** The servers that have the code, and would keep the leadership. */
  readonly willing: readonly ServerId[];
  /** All servers that have the code, the willing ones first. */
  readonly able: readonly ServerId[];
}

export function rankSuccessors(
  servers: VersionsByServer,
  hasCode: (versions: ServerVersions | undefined) => boolean,
): Successors {
  const holders = [...servers.keys()].filter((id) => hasCode(servers.get(id)));
  const willing = holders.filter((id) => servers.get(id)?.wantsToLead !== false);
  return { willing, able: [...new Set([...willing, ...holders])] };
}
