import { expect, it } from 'vitest';
import { drawn } from '../../search/campaign.js';
import { allSearches, type ScheduleSearch } from './allSearches.js';
import { playMemoryCluster } from './embeddedServers/memoryClusterSearch.js';
import { playRunbook } from './embeddedServers/nodeRunbookSearch.js';
import { playTls } from './embeddedServers/nodeTlsSearch.js';
import { playRestores, restoreSituations } from './embeddedServers/restoreSearch.js';
import { playDevServer } from './nodeHosts/nodeDevSearch.js';
import { playHosts } from './nodeHosts/nodeHostSearch.js';
import { playSessions } from './raft/sessionSearch.js';

it.each([
  ['raft', 'a server considered fewer entries saved than before'],
  ['store', 'a store published a message'],
  ['kv1', 'a message followed the confirmation of its subscription'],
])('in the search %s, %s', (name, situation) => {
  const search = allSearches[name]!.create() as ScheduleSearch;
  let count = 0;
  for (let run = 0; run < 30 && count === 0; run++) {
    const { violations, sometimes } = search.play(drawn(search.schedules, 1, run));
    expect(violations).toEqual([]);
    count = sometimes[situation] ?? 0;
  }
  expect(count).toBeGreaterThan(0);
});

it('clients with a session report true outcomes, however their port fails', async () => {
  for (let seed = 0; seed < 500; seed++)
    expect(await playSessions(seed), `${seed}`).toBeUndefined();
});

it('the remedies of the runbook work', async () => {
  for (let seed = 0; seed < 30; seed++) expect(await playRunbook(seed), `${seed}`).toBeUndefined();
});

it('a restore continues the cluster, in all situations of its workload', async () => {
  const reached = new Set<string>();
  for (let seed = 0; seed < 20; seed++)
    expect(await playRestores(seed, (it) => reached.add(it)), `${seed}`).toBeUndefined();
  expect(restoreSituations.filter((it) => !reached.has(it))).toEqual([]);
});

it('the programs of the search shards keep their invariants', async () => {
  const { programs } = allSearches.shards!.create() as ScheduleSearch;
  for (let seed = 0; seed < 150; seed++) expect(await programs!(seed), `${seed}`).toBeUndefined();
});

it.each(Object.entries({ playHosts, playDevServer, playTls, playMemoryCluster }))(
  'the workload %s keeps its invariants',
  async (_, play) => {
    for (let seed = 0; seed < 4; seed++) expect(await play(seed), `${seed}`).toBeUndefined();
  },
);
