/**
 * A follower answers a heartbeat with `savedIndex`, and a new leader counts its own log from it. A
 * wrong value loses a write only after several further faults, so this invariant checks the value.
 */
import type { Law } from '../../../../sim/law.js';
import { DurableDisks } from '../../../laws/disks/diskModel.js';

export const savedEntries: Law = {
  name: 'Saved Entries',
  sentence: 'The entries that a server considers saved are on its disk.',
  watch() {
    const disks = new DurableDisks();
    const sometimes = { 'a server considered fewer entries saved than before': 0 };
    return {
      sometimes,
      started: (server, step) => void disks.started(server, step),
      folderReplaced: (server) => disks.markDamaged(server),
      step(server, step) {
        disks.step(server, step);
        const { savedIndex, log } = step.after.context;
        const previous = step.before!.context;
        if (savedIndex === previous.savedIndex && log === previous.log) return undefined;
        if (savedIndex < previous.savedIndex)
          sometimes['a server considered fewer entries saved than before']++;
        if (savedIndex <= log.base.index || disks.everDamaged.has(server)) return undefined;
        const term = log.termAt(savedIndex);
        if (term !== undefined && disks.of(server)?.holds(savedIndex, term) !== false)
          return undefined;
        return `${server} considers entry ${savedIndex} saved, which its disk does not have`;
      },
    };
  },
};
