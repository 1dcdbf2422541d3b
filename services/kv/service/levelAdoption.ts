/** Moves a group's store to feature level 6, once every member has announced that level. */
import { supports } from '../../../actors/capabilities.js';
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
    lead(leaderContext) {
      const { clock } = leaderContext;
      let cancel: Cancel | undefined;
      let isProposed = false;
      // The leader polls, because a member may connect later, or restart with another release.
      const poll = (count: number): void => {
        if (store.settings() !== undefined) return;
        if (!isProposed && supports(leaderContext.level?.(), 'level6Store'))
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
