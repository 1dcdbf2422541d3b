/**
 * Raises the log of a new or old store to the floor. The entry names level 6, since no later level
 * changes the store. The commands of clients wait until it is applied (`./entryLimiter.ts`).
 */
import type { Cancel } from '../../../actors/time/clock.js';
import { backoffMs } from '../../../actors/time/retry.js';
import { type ProposedEntry, proposal } from '../../../machines/state/entry.js';
import type { GroupHooks } from '../../platform/host/group/groupStateMachine.js';
import { encodeAdoption } from '../store/groupState/groupSettings.js';
import type { LimitedStore } from '../store/kvStore.js';

/** `propose` returns false, without calling `onSettled`, if it has not appended the entry. */
export function levelAdoptionHooks(
  store: Pick<LimitedStore, 'settings'>,
  propose: (entry: ProposedEntry, onSettled: () => void) => boolean,
): GroupHooks {
  return {
    lead({ clock }) {
      let cancel: Cancel | undefined;
      let isProposed = false;
      // The leader polls, because its log may refuse the entry, for example while the disk is full.
      const poll = (count: number): void => {
        if (store.settings() !== undefined) return;
        if (!isProposed)
          isProposed = propose(proposal('level4Command', encodeAdoption()), () => {
            isProposed = false;
          });
        cancel = clock.schedule(backoffMs('featureLevel', count), () => poll(count + 1));
      };
      poll(0);
      return () => cancel?.();
    },
  };
}
