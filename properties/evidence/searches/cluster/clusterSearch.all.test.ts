/** For a longer search, run `npm run search -- --only cluster`. */

import { expect, it } from 'vitest';
import { benignGroups } from '../../../../sim/groups/groupsSchedule.js';
import { actorLaws } from '../../../../testSupport/actorProbes/peers/actorLaws.js';
import { PeerObserver } from '../../../../testSupport/actorProbes/peers/peerObserver.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { minimizeAsync } from '../minimizeAsync.js';
import type { ClusterSchedule } from './clusterRun.js';
import { clusterSearch, drawClusterSchedule } from './clusterSearch.js';
import { hostedFaults } from './faults.js';
import { defaultsSituations } from './workloads/calls/defaults.js';
import { idSituations } from './workloads/calls/ids.js';
import { askSituations } from './workloads/messages/asks.js';
import { creditSituations } from './workloads/messages/credits.js';
import { restartEndings } from './workloads/operations/restarts.js';
import { feedSituations } from './workloads/reading/feeds.js';
import { type WorkloadName, workloadTable } from './workloads/workloadTable.js';
import { faultPhaseMs } from './world.js';

const search = clusterSearch();

it('keeps its invariants until it has met each workload, fault and situation', async () => {
  const names = Object.keys(workloadTable) as WorkloadName[];
  const payloads = [
    'event',
    'start input',
    'message',
    'bounce',
    'timer',
    'child',
    'child event',
    'activity input',
    'activity output',
    'activity error',
  ];
  const deploys = [
    'the check has refused an edit',
    'a rollback has finished',
    'an unknown event was sent again',
    'all work has ended',
  ];
  const outcomes = ['output', 'cancelled', 'timely', 'INSTANCE_EXISTS', 'INSTANCE_FAILED'];
  const ofPeers = actorLaws(new PeerObserver(), []).flatMap((law) =>
    Object.keys(law.watch().sometimes),
  );
  const wanted: (readonly [WorkloadName, readonly string[]])[] = [
    ['desks', [...payloads.map((it) => `converted: ${it}`), ...deploys]],
    ['peers', ofPeers],
    ['feeds', feedSituations],
    ['defaults', defaultsSituations],
    ['ids', idSituations],
    ['feedReaders', ['a feed: a stuck reader was given up']],
    ['children', outcomes.map((it) => `a child: ${it}`)],
    ['children', creditSituations],
    ['children', askSituations],
    [
      'replies',
      [
        'an id served a start and an event',
        'an unhandled event was rejected',
        'a waiting call got its reply',
        'a waiting call was replaced',
      ],
    ],
    ['calls', [...Object.keys(hostedFaults), 'a call was unknown', 'calls after idle hours']],
    [
      'recipeEvents',
      ['lock: a lease expired', 'queue: an item was requeued', 'cron: a tick was claimed'],
    ],
    ['failover', ['a leader failed', 'a follower failed']],
    ['restarts', restartEndings.map((it) => `a drain ends by ${it}`)],
    ['timers', ['timers after idle hours']],
    ['queues', ['a history was strictly serializable', 'every key was read after the faults']],
    ['strings', ['strings after idle hours', 'a write was rejected for lack of memory']],
    ['pubSub', ['a message followed the confirmation of its subscription']],
    ...names.map((name) => [name, [name]] as const),
  ];
  const reached = new Set<string>();
  for (const [name, situations] of wanted) {
    const missed = () => situations.filter((it) => !reached.has(it));
    for (let seed = 1; seed <= 60 && missed().length > 0; seed++) {
      const schedule = drawClusterSchedule(new Dice(seed), name);
      const { violations, sometimes } = await search.play({ schedule, seed });
      expect(violations, `${name} with seed ${seed}`).toEqual([]);
      for (const [situation, count] of Object.entries(sometimes))
        if (count > 0) reached.add(situation);
    }
    expect(missed()).toEqual([]);
  }
});

const busy: ClusterSchedule = {
  ...benignGroups(['main'], 1, faultPhaseMs),
  abstractLog: true,
  windows: [{ at: 100, dur: 50, group: 'main', fault: { kind: 'crash', server: 'leader' } }],
  load: [
    { at: 0, client: 0, command: { workload: 'calls', seed: 1 } },
    { at: 0, client: 0, command: { fault: 'slowSteps', ms: 100, seed: 1 } },
    { at: 300, client: 0, command: { workload: 'ledgers', seed: 1 } },
  ],
};

it('replays a run exactly', async () => {
  // The steps of `values` store random values of the platform.
  const load = [...busy.load, { at: 0, client: 0, command: { workload: 'values', seed: 1 } }];
  const schedule = { ...busy, load } as typeof busy;
  const play = async () => (await search.play({ schedule, seed: 1 })).digest;
  expect(await play()).toBe(await play());
});

it('shrinks a failure to the workload that it needs', async () => {
  // Each ledger invokes a callback, which this limit refuses.
  const failing = { ...busy, budgets: { activitiesPerInstanceMax: 0 } };
  const { windows, load } = await minimizeAsync(
    failing,
    async (schedule) => (await search.play({ schedule, seed: 1 })).violations[0],
    20,
  );
  expect([...windows, ...load]).toEqual([busy.load[2]]);
});
