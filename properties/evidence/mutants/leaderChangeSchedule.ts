/** A schedule in which every process has writes in flight when a leader fails. */
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import type { KvSchedule } from '../../services/kv/kvSchedules.js';

const faultAtMs = 2_000;
/** With two groups, the keys `b` and `{b}n` are in the first, and `a` and `n` in the second. */
const requests = ['INCR n', 'INCR {b}n', 'APPEND a x.', 'MULTI; INCR n; INCR {b}n; EXEC'];

/** The fault hits the leader of the last group. Client number n uses process number n. */
export function leaderChangeSchedule(
  sites: readonly (readonly string[])[],
  kind: 'kill' | 'isolate',
): KvSchedule {
  const groups = sites.flat();
  const clientCount = 3 * sites.length;
  return {
    ...benignGroups(groups, 3, 3_500),
    sites,
    windows: [
      { at: faultAtMs, dur: 1_000, group: groups.at(-1)!, fault: { kind, server: 'leader' } },
    ],
    load: Array.from({ length: 12 * clientCount }, (_, number) => {
      const round = Math.floor(number / clientCount);
      const request = requests[(round + number) % requests.length]!.replace('x.', `v${number}.`);
      return { at: faultAtMs - 16 + 2 * round, client: number % clientCount, command: [request] };
    }),
  };
}
