/**
 * A last safeguard against overwriting committed entries. If another server was restored from an
 * old backup or lost synced writes, a majority can elect a leader that lacks committed entries. The
 * statechart only knows of commits since startup, so this check uses the store's commit index.
 */
import type { Persist } from '../../machines/effects.js';
import type { ServerId } from '../../machines/entry.js';
import { RaftError } from '../raftError.js';
import { replacement } from '../store/remedy.js';

/** Throws RAFT_COMMITTED_LOST if a write would replace an entry at or below `commitIndex`. */
export function assertKeepsCommitted(
  { base, entries, currentTerm }: Persist,
  commitIndex: number,
  id: ServerId,
  leaderId: ServerId | undefined,
): void {
  const isBaseSafe = base === undefined || base.index >= commitIndex;
  const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
  if (isBaseSafe && first > commitIndex) return;
  const from = Math.min(first, base?.index ?? first);
  throw new RaftError(
    'RAFT_COMMITTED_LOST',
    'unknown',
    `${leaderId ?? 'the leader'}, elected in term ${currentTerm}, has lost committed entries: it ` +
      `would replace those from ${from} to ${commitIndex} here. Another server has lost what it ` +
      'acknowledged, as with an older copy of its folder. ' +
      `Server ${id} stopped, and keeps its log. To keep these entries, stop all servers, and let ` +
      `${id} go on alone with "raftchart recover"; to give them up, ${replacement}`,
  );
}
