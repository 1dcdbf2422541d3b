import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { type ClusterPlan, clusterPlan } from '../config/localClusterLayout.js';
import { bootstrapCluster } from './bootstrapCluster.js';
import {
  bootstrapGroups,
  countExistingGroups,
  planOfGroup,
  resolveGroupCount,
} from './bootstrapGroups.js';

let workspace: TempWorkspace;
let plan: ClusterPlan;

beforeEach(async () => {
  workspace = new TempWorkspace();
  const data = path.join(workspace.folder, 'data');
  plan = clusterPlan({ cluster: 'main', data, port: 7001, servers: 3 });
  await bootstrapCluster(plan);
});

afterEach(() => workspace.remove());

const foldersOf = (number: number) => planOfGroup(plan, number).servers.map(({ folder }) => folder);

describe('additional groups', () => {
  it('are bootstrapped once, and detected afterwards', async () => {
    expect(await countExistingGroups(plan)).toBe(1);
    expect(await bootstrapGroups(plan, 3)).toEqual([]);
    expect(await countExistingGroups(plan)).toBe(3);
    expect(await bootstrapGroups(plan, 3)).toEqual([]);
    expect([resolveGroupCount(3, undefined), resolveGroupCount(3, 4)]).toEqual([3, 4]);
    expect(() => resolveGroupCount(3, 2)).toThrow(
      /has 3 groups, not 2; .*"raftchart shards remove"/u,
    );
  });

  it('are completed after an interrupted bootstrap', async () => {
    await bootstrapGroups(plan, 2);
    for (const folder of foldersOf(2).slice(1)) rmSync(folder, { recursive: true });
    expect(await bootstrapGroups(plan, 2)).toEqual([]);
    expect(await bootstrapGroups(plan, 2)).toEqual([]);
  });

  it('are not bootstrapped again after they have run, and do not prevent a start', async () => {
    await bootstrapGroups(plan, 2);
    const [first, ...others] = foldersOf(2);
    const store = directoryStore(first!);
    await new Promise<void>((resolve) => store.open(() => resolve()));
    store.listen({ persisted: () => {}, failed: () => {}, room: () => {} });
    store.append({ number: 1, currentTerm: 2, votedFor: 's1', isVote: true, entries: [] });
    await new Promise<void>((resolve) => store.close(resolve));
    for (const folder of others) rmSync(folder, { recursive: true });
    expect(await bootstrapGroups(plan, 2)).toEqual([`${others.join(' and ')}: no data of main/2`]);
  });
});
