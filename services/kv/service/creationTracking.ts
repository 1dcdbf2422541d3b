/**
 * Turns on a group's tracking of key creations (`../store/keyCreations.ts`) when a client first
 * watches a missing key.
 *
 * Servers below feature level 4 do not track creations, and would disagree on the result of EXEC.
 * So the leader enables tracking with a log entry that such servers refuse to read, unless it knows
 * of such a server. Until the entry is applied, WATCH gets a `busy` redirect, which the
 * front ends of all releases retry. If no client ever watches a missing key, the group writes
 * nothing that prevents a downgrade.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { capabilities } from '../../../actors/capabilities.js';
import { type ProposedEntry, proposal } from '../../../machines/state/entry.js';
import type { GroupHooks } from '../../platform/host/group/groupStateMachine.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { watchOutlook } from '../redis/watchPlacement.js';
import { operation, versionsFlag } from '../store/kvCommand.js';
import type { KvStateMachine } from '../store/kvStore.js';
import { encodeRedirect, slotsOf } from '../store/slots.js';

export interface CreationTrackingOptions {
  readonly group: string;
  readonly store: Pick<KvStateMachine, 'needsCreationTracking' | 'recordsCreations'>;
  /** Proposes a log entry. Returns false, without calling `onSettled`, if it was not appended. */
  readonly propose: (entry: ProposedEntry, onSettled: () => void) => boolean;
}

/** Returns the hooks with which the first WATCH of a missing key enables tracking. */
export function creationTrackingHooks({
  group,
  store,
  propose,
}: CreationTrackingOptions): GroupHooks {
  let leaderContext: LeaderContext<Uint8Array> | undefined;
  let isProposed = false;
  const hasOlderServer = (): boolean => {
    const level = leaderContext?.level?.() ?? 0;
    // The level is 0 while a server has not connected. That must not weaken WATCH.
    return level > 0 && level < capabilities.creationTracking;
  };
  return {
    lead(context: LeaderContext<Uint8Array>) {
      leaderContext = context;
      return () => {
        leaderContext = undefined;
      };
    },
    answerQuery(query) {
      if (query[0] === operation.versions && query[1] === versionsFlag.outlook) {
        if (store.recordsCreations()) return watchOutlook.creationsRecorded;
        return store.needsCreationTracking(query)
          ? watchOutlook.keyMissing
          : watchOutlook.keysExist;
      }
      if (!store.needsCreationTracking(query) || hasOlderServer()) return undefined;
      if (leaderContext !== undefined && !isProposed) {
        const entry = proposal('level4Command', encodeCommand(operation.trackCreations, 0));
        isProposed = propose(entry, () => {
          isProposed = false;
        });
      }
      const [slot = 0] = slotsOf(query) as readonly number[];
      return encodeRedirect('busy', slot, group);
    },
  };
}
