import { describe, expect, it } from 'vitest';
import { ClusterRun } from '../../../../properties/evidence/searches/cluster/clusterRun.js';
import { benignGroups } from '../../../../sim/groups/groupsSchedule.js';
import { slow } from '../../../../testSupport/sampling.js';

async function playTurns(options: { readonly groupCount: number; [name: string]: unknown }) {
  const groups = ['main', 'main/2'].slice(0, options.groupCount);
  const command = {
    workload: 'backlogs',
    seed: 1,
    options: { forwards: false, ...options },
  } as const;
  const schedule = { ...benignGroups(groups, 1, 0), load: [{ at: 0, client: 0, command }] };
  return (await new ClusterRun({ schedule, seed: 1 }).play()).violations[0];
}

describe.each(['timers', 'messages', 'children'] as const)('a backlog of %s', (work) => {
  it.each([1, 2])(
    'delays no call, read or repair for long, with %i groups',
    slow,
    async (groupCount) => {
      expect(await playTurns({ work, groupCount, stepMs: 15, isBusy: false })).toBeUndefined();
    },
  );

  it('advances beside busy clients whose events send messages', slow, async () => {
    const options = { work, groupCount: 1, stepMs: 8, isBusy: true, forwards: true };
    expect(await playTurns(options)).toBeUndefined();
  });

  it('advances beside busy clients', slow, async () => {
    expect(await playTurns({ work, groupCount: 2, stepMs: 15, isBusy: true })).toBeUndefined();
  });
});
