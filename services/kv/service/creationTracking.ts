/**
 * Turns on a group's tracking of key creations (`../store/keyCreations.ts`) when a client first
 * watches a missing key.
 *
 * The leader enables tracking with a log entry. Until that entry is applied, WATCH gets a `busy`
 * redirect, which the front end retries. So a group whose clients never watch a missing key does
 * not pay for the tracking.
 */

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
  let isLeading = false;
  let isProposed = false;
  return {
    lead() {
      isLeading = true;
      return () => {
        isLeading = false;
      };
    },
    answerQuery(query) {
      if (query[0] === operation.versions && query[1] === versionsFlag.outlook) {
        if (store.recordsCreations()) return watchOutlook.creationsRecorded;
        return store.needsCreationTracking(query)
          ? watchOutlook.keyMissing
          : watchOutlook.keysExist;
      }
      if (!store.needsCreationTracking(query)) return undefined;
      if (isLeading && !isProposed) {
        const entry = proposal('command', encodeCommand(operation.trackCreations, 0));
        isProposed = propose(entry, () => {
          isProposed = false;
        });
      }
      const [slot = 0] = slotsOf(query) as readonly number[];
      return encodeRedirect('busy', slot, group);
    },
  };
}
