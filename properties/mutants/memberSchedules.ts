/** Pinned schedules for membership changes. */
import type { Schedule } from '../../sim/schedule.js';
import { commandsEvery, faultAt, faultFree } from './calmSchedule.js';

/** Three initial members and two spare servers. */
const withSpareServers: Schedule<number> = {
  ...faultFree,
  servers: 5,
  founders: 3,
  quietMs: 4_000,
};

export const memberSchedules: Readonly<Record<string, Schedule<number>>> = {
  /** A newly elected leader with a slow disk is asked to remove a member. */
  B42: {
    ...withSpareServers,
    slowDisksMs: [30, 30, 30],
    windows: [
      faultAt(1_000, 800, { kind: 'isolate', server: 'leader' }),
      { at: 1_001, when: 'elected', dur: 100, fault: { kind: 'change', to: [0, 1] } },
    ],
  },
  /** Two members are replaced, and the old majority is cut off during the change. */
  B43: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 3, 4] }),
      faultAt(1_008, 600, { kind: 'partition', side: [1, 2] }),
    ],
    load: commandsEvery(1_000, 1_400, 10),
  },
  /** The leader is cut off just after a learner has started to catch up. */
  B47: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_012, 800, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /** The leader of two removes itself, and is cut off while only it has the last entry. */
  'members-last-entry': {
    ...withSpareServers,
    servers: 2,
    founders: 2,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [1] }),
      faultAt(1_004, 800, { kind: 'isolate', server: 'committer' }),
    ],
  },
  /** The leader is cut off during a joint configuration. */
  B48: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1] }),
      faultAt(1_004, 60_000, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /** Three changes are requested within 2 ms. */
  B49: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 500, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_001, 500, { kind: 'change', to: [0, 1] }),
      faultAt(1_002, 500, { kind: 'change', to: [1, 2] }),
    ],
  },
  /**
   * One of three servers misses the commits of the others. Then one of those loses its disk, and
   * the other is cut off.
   */
  B50: {
    ...withSpareServers,
    servers: 3,
    windows: [
      faultAt(900, 141, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_039, 5, { kind: 'rejoin', server: 'upToDate' }),
      faultAt(1_040, 1_500, { kind: 'isolate', server: 'leader' }),
    ],
    load: commandsEvery(950, 1_030, 5),
  },
  /** A removed server returns with an empty folder, and is added again under its old id. */
  B23: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1] }),
      faultAt(1_300, 10, { kind: 'rejoin', server: 2 }),
      faultAt(1_400, 300, { kind: 'change', to: [0, 1, 2] }),
    ],
  },
};
