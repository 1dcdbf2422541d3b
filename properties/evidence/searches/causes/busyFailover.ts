/** A change of leader under load, and no other fault. It may only delay the writes. */
import * as fc from 'fast-check';
import { groupName } from '../../../../services/platform/sharding/admin/groupName.js';
import { benignGroups } from '../../../../sim/groups/groupsSchedule.js';
import type { KvSchedule } from '../../../services/kv/kvSchedules.js';

const servers = 3;
/** By this time the groups have joined the plan, in ms. */
const faultAtMs = 1_500;
const writeCount = 60;

export function busyFailovers(groupCount: number): fc.Arbitrary<KvSchedule> {
  const groups = [1, 2].slice(0, groupCount).map((number) => groupName('main', number));
  const choices = fc.record({
    kind: fc.constantFrom(...(['kill', 'kill', 'crash', 'transfer'] as const)),
    leadMs: fc.integer({ min: 15, max: 25 }),
    dur: fc.constantFrom(20, 600),
  });
  return fc.noBias(choices).map(({ kind, leadMs, dur }) => ({
    ...benignGroups(groups, servers, faultAtMs + 1_000),
    losses: [],
    settings: {},
    quietMs: 15_000,
    sites: groups.map((group) => [group]),
    windows: [{ at: faultAtMs, dur, group: groups.at(-1)!, fault: { kind, server: 'leader' } }],
    // Each write has its own slot, and its own connection to a process of the first group.
    load: Array.from({ length: writeCount }, (_, n) => ({
      at: faultAtMs - leadMs + Math.floor(n / 2),
      client: servers * groups.length * (n + 10) + (n % servers),
      command: [`INCR key${n}`],
    })),
  }));
}
