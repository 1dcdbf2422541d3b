import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { parseSchedule, scheduleText } from '../../../sim/format/scheduleFormat.js';
import { AsyncRaft } from '../../evidence/ownRaft/asyncRaft.js';
import { exampleRaft, type Omission, omissions } from '../../evidence/ownRaft/omissions.js';
import { tickRaft } from '../../evidence/ownRaft/tickRaft.js';
import { assertRaftAsync } from './assertRaft.js';
import { directedCases } from './directedCases.js';
import { Raft } from './exampleRaft.fixture.js';
import { runAsynchronously } from './nodeEventLoop.js';
import { paperRules } from './paperRules.js';
import { playPeers } from './peerCluster.js';
import type { MakePeer, RaftHost, RaftPeer } from './raftPeer.js';

function* firstViolatedLaw(make: MakePeer) {
  for (const testCase of directedCases(make, '2D', 400, 1)) {
    const [violation] = playPeers(make, '2D', testCase).violations;
    if (violation !== undefined) return violation.law;
    yield;
  }
  return 'none';
}

/** These omissions cause needless elections, which the scenarios detect without any fault. */
const unstable: Omission[] = ['keepsTimer', 'sendsNoHeartbeats'];

describe.each<[string, (omitted?: Omission) => MakePeer, harmless: Omission[]]>([
  // A nextIndex beyond the log sends the snapshot, and each request reaches the end of the log.
  ['the example', exampleRaft, ['keepsNextIndex', 'commitsWholeLog']],
  // The same holds for nextIndex, and a call has only one response.
  [
    'a Raft with calls',
    (omitted) => (host) => new AsyncRaft(host, omitted),
    ['keepsNextIndex', 'countsVoteTwice'],
  ],
  ['a Raft with ticks', (omitted) => (host) => tickRaft(host, omitted), []],
])('%s', (_, without, harmless) => {
  it('passes with all rules', async () => {
    expect(await runAsynchronously(firstViolatedLaw(without()))).toBe('none');
    await assertRaftAsync({ make: without(), runs: 20, lab: '2B' });
  });

  it('receives the same messages in a replay as under the director', async () => {
    const received: string[] = [];
    const create = without();
    const make: MakePeer = async (host) => {
      const peer = await create(host);
      const receive = peer.receive.bind(peer);
      peer.receive = (message, from) => {
        received.push(JSON.stringify([host.me, message]));
        return receive(message, from);
      };
      return peer;
    };
    function* compare() {
      for (const testCase of directedCases(make, '2D', 400, 1)) {
        const directed = received.splice(0);
        playPeers(make, '2D', testCase);
        expect(received.splice(0).slice(0, directed.length)).toEqual(directed);
        yield;
      }
    }
    await runAsynchronously(compare());
  });

  it.each(omissions.filter((rule) => ![...harmless, ...unstable].includes(rule)))(
    'fails a directed schedule if it %s',
    async (rule) => {
      const law = await runAsynchronously(firstViolatedLaw(without(rule)));
      expect(law).not.toMatch(/none|Storm|Livelock/u);
    },
  );

  it.each(unstable)('fails a scenario if it %s', async (rule) => {
    await expect(assertRaftAsync({ make: without(rule), runs: 0, lab: '2B' })).rejects.toThrow(
      'This scenario of the labs failed',
    );
  });
});

it.each([
  ['countsOldAppend', paperRules.commitMajority],
  ['forgetsOwnVote', paperRules.persistence],
] as const)(
  'the failure of %s names its rule, and replays from its text',
  async (omitted, rule) => {
    const make = exampleRaft(omitted);
    const { found, message } = await assertRaftAsync({ make, runs: 1 }).catch((error) => error);
    expect(message).toContain(rule);
    const replay = parseSchedule(scheduleText(found.case), 'schedule');
    await expect(assertRaftAsync({ make, replay })).rejects.toMatchObject({ message });
    await assertRaftAsync({ make: exampleRaft(), replay });
  },
);

it.each(['RequestVote', 'AppendEntries'])(
  'a save after the response to %s is too late',
  async (type) => {
    const make = (host: RaftHost): RaftPeer => {
      const raft: any = new Raft(host);
      const [handle, { persist }] = [raft[`on${type}`].bind(raft), raft];
      raft[`on${type}`] = (message: object, from: number) => {
        raft.persist = () => {};
        handle(message, from);
        Object.assign(raft, { persist }).persist();
      };
      return raft;
    };
    await expect(assertRaftAsync({ make, runs: 1, scenarios: [] })).rejects.toThrow(
      paperRules.persistence,
    );
  },
);

it('a snapshot must be newer than the applied state, not only than the own snapshot', async () => {
  const make = (host: RaftHost): RaftPeer => {
    const raft: any = new Raft(host);
    const install = raft.onInstallSnapshot.bind(raft);
    raft.onInstallSnapshot = (message: any, from: number) => {
      raft.bug = message.base.index > raft.log[0].index && 'installsOldSnapshot';
      install(message, from);
    };
    return raft;
  };
  await expect(assertRaftAsync({ make, runs: 1, scenarios: [] })).rejects.toThrow(
    paperRules.snapshot,
  );
});

it('a correct Raft passes, although it handles only one request in 60 ms', async () => {
  const make: MakePeer = (host) => {
    const raft = new AsyncRaft(host);
    const receive = raft.receive.bind(raft);
    let queue: Promise<any> = Promise.resolve();
    raft.receive = (request, from) =>
      (queue = queue.then(() => sleep(60)).then(() => receive(request, from)));
    return raft;
  };
  const { runs } = await assertRaftAsync({ make, runs: 1, scenarios: [], waive: ['unreached'] });
  expect(runs).toBe(1);
});
