/**
 * Adds a long outage to some schedules. Ordinary faults end within 3 s, so no request of theirs
 * reaches the timeouts of a process, at which it must decide between not done and unknown.
 */
import * as fc from 'fast-check';
import type { GroupWindow } from '../../../../sim/groups/groupsSchedule.js';
import type { KvSchedule } from '../../../services/kv/kvSchedules.js';
import { pickGroup } from '../../../services/shards/clusterFaults.js';
import { hasPermanentFault } from '../../../services/shards/groupSituations.js';

/** A write to a remote group takes two timeouts of 6 s to fail. */
const outageMs = 13_000;
/** An outage begins just after one of this many last requests. */
const lastRequestCount = 25;
const flushingClient = 100;

export function withOutages<S extends KvSchedule>(schedules: fc.Arbitrary<S>): fc.Arbitrary<S> {
  const outage = fc.record({
    isUsed: fc.nat(11).map((roll) => roll === 0),
    request: fc.nat(lastRequestCount - 1),
    delayMs: fc.nat(3),
    group: fc.nat(99),
  });
  return fc.tuple(schedules, fc.noBias(outage)).map(([schedule, drawn]) => {
    const { load, servers, windows, losses = [], forMs } = schedule;
    if (!drawn.isUsed || losses.length > 0 || hasPermanentFault(schedule)) return schedule;
    const at = Math.min(forMs, (load.at(-1 - drawn.request) ?? load[0]!).at + drawn.delayMs);
    const group = pickGroup(schedule.groups, drawn.group);
    const added = Array.from(
      { length: servers },
      (_, server): GroupWindow => ({
        at,
        dur: outageMs,
        group,
        fault: { kind: 'isolate', server },
      }),
    );
    const allWindows = [...windows, ...added].sort((a, b) => a.at - b.at);
    // The other groups execute their part of this command.
    const flush = { at: at + 1, client: flushingClient, command: ['FLUSHALL'] };
    const allLoad = [...load, flush].sort((a, b) => a.at - b.at);
    return { ...schedule, windows: allWindows, load: allLoad, forMs: at + outageMs };
  });
}
