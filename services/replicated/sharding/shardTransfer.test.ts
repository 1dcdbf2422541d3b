import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import type { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { attachSearch } from '../searchHooks.js';
import { newestRules } from '../semanticsVersions.js';
import { StoredCharts } from '../state/storedCharts.js';
import { releaseOf } from '../testSupport/drafts.fixture.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { chartSetOf } from '../upgrades/skeleton.js';
import { importShards } from './shardTransfer.js';

it('keeps fencing tokens rising if a group passes shards on as soon as they arrive', () => {
  const create = replicate({ idle: createMachine({}) });
  const [first, second, third] = [1, 2, 3].map(() => create() as unknown as Instances);
  const chunkOf = (group: Instances) => group.give({ first: 0, last: 0 }, undefined, 1_000).piece;
  first!.tick(0, 100);
  second!.take(chunkOf(first!), 20);
  third!.take(chunkOf(second!), 5);
  const nextToken = 6 + third![attachSearch]().store.tokenOffset;
  expect(nextToken).toBe(101);
});

it('a group that gets its first charts with a shard adapts its own instances', () => {
  const [source, target] = [1, 2].map(() => {
    const log = new InstancesLog(createMachine({}));
    log.send({ type: 'look' });
    return log.instances;
  });
  const [from, to] = [source![attachSearch]().store, target![attachSearch]().store];
  from.rules = to.rules = newestRules;
  from.charts = StoredCharts.first(chartSetOf(releaseOf(createMachine({}))), true);
  expect([to.charts, to.upgradedFrom]).toEqual([undefined, 0]);
  importShards(to, source!.give({ first: 0, last: 0 }, undefined, 1_000).piece, 5);
  expect(to.upgradedFrom).toBe(1);
});
