import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { Workplace } from '../../commandRun.fixture.js';
import { type ClusterPlan, clusterPlan } from '../clusterPlan.js';
import { foundCluster } from '../foundCluster.js';
import { foundGroups, groupCount, groupsIn, planOfGroup } from './foundGroups.js';

let place: Workplace;
let plan: ClusterPlan;

beforeEach(async () => {
  place = new Workplace();
  const data = path.join(place.folder, 'data');
  plan = clusterPlan({ cluster: 'main', data, port: 7001, servers: 3 });
  await foundCluster(plan);
});

afterEach(() => place.remove());

const foldersOf = (number: number) => planOfGroup(plan, number).servers.map(({ folder }) => folder);

describe('additional groups', () => {
  it('are bootstrapped once, and detected afterwards', async () => {
    expect(await groupsIn(plan)).toBe(1);
    expect(await foundGroups(plan, 3)).toEqual([]);
    expect(await groupsIn(plan)).toBe(3);
    expect(await foundGroups(plan, 3)).toEqual([]);
    expect([groupCount(3, undefined), groupCount(3, 4)]).toEqual([3, 4]);
    expect(() => groupCount(3, 2)).toThrow(/has 3 groups, not 2; .*"raftchart shards remove"/u);
  });

  it('are completed after an interrupted bootstrap', async () => {
    await foundGroups(plan, 2);
    for (const folder of foldersOf(2).slice(1)) rmSync(folder, { recursive: true });
    expect(await foundGroups(plan, 2)).toEqual([]);
    expect(await foundGroups(plan, 2)).toEqual([]);
  });

  it('are not bootstrapped again after they have run, and do not prevent a start', async () => {
    await foundGroups(plan, 2);
    const [first, ...others] = foldersOf(2);
    const store = directoryStore(first!);
    await new Promise<void>((resolve) => store.open(() => resolve()));
    store.listen({ persisted: () => {}, failed: () => {}, room: () => {} });
    store.append({ number: 1, currentTerm: 2, votedFor: 's1', isVote: true, entries: [] });
    await new Promise<void>((resolve) => store.close(resolve));
    for (const folder of others) rmSync(folder, { recursive: true });
    expect(await foundGroups(plan, 2)).toEqual([`${others.join(' and ')}: no data of main/2`]);
  });
});
