import { execFileSync } from 'node:child_process';
import { Session } from 'node:inspector';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { benign } from '../../../sim/schedule.js';
import { AsyncRaft, type Mistake } from '../../evidence/ownRaft/asyncRaft.js';
import { drawn } from '../../search/campaign.js';
import { assertRaftAsync } from './assertRaft.js';
import { Raft } from './exampleRaft.fixture.js';
import { type PaperRule, paperRules } from './paperRules.js';
import { peerSchedules } from './peerSchedules.js';
import type { AsyncRaftHost, MakePeer } from './raftPeer.js';

const makeWith = (mistake?: Mistake) => (host: AsyncRaftHost) => new AsyncRaft(host, mistake);

/** The schedules of the default search, for the election time that it measures for this Raft. */
const schedules = peerSchedules('2D', 355.75);

// After a change of the schedules, take the number of the first run that fails with the mistake.
it.each<[Mistake, run: number, PaperRule]>([
  ['trustsHeartbeats', 1, 'previousEntry'],
  ['alwaysTruncates', 2, 'conflictsOnly'],
  ['campaignsOnce', 4, 'electionTimeout'],
  ['keepsOldVote', 0, 'freshVote'],
  ['continuesAfterRejection', 1, 'staleLeader'],
  ['acceptsGap', 3, 'previousEntry'],
  ['commitsWholeLog', 1, 'followerCommit'],
  ['comparesLengths', 1, 'upToDate'],
  ['hasSeveralAppliers', 0, 'applyOrder'],
  ['commitsOldTerm', 29, 'commitTerm'],
  ['hasNoMatchIndex', 0, 'commitMajority'],
  ['countsOldVote', 310, 'voteMajority'],
  ['countsOldAppend', 1, 'commitMajority'],
  ['matchesCurrentLog', 0, 'commitMajority'],
  ['snapshotsAtWrongIndex', 0, 'snapshot'],
  ['savesSnapshotSeparately', 13, 'applyOrder'],
  ['forgetsVote', 57, 'persistence'],
  ['savesAfterResponse', 481, 'persistence'],
])('the mistake %s fails run %i, which names the rule %s', async (mistake, run, rule) => {
  const replay = drawn(schedules, 1, run);
  await expect(assertRaftAsync({ make: makeWith(mistake), replay })).rejects.toThrow(
    paperRules[rule],
  );
  await assertRaftAsync({ make: makeWith(), replay });
});

it('the mistake appliesLate fails a scenario', async () => {
  await expect(assertRaftAsync({ make: makeWith('appliesLate'), runs: 0 })).rejects.toThrow(
    /^BasicAgree: This scenario of the labs failed/u,
  );
});

it('a failure of a random schedule shrinks, and repeats exactly', async () => {
  // The mistake begins after the directed schedules, which would find it first.
  let mistake: Mistake | undefined;
  const onProgress = (line: string): void => {
    if (line.includes('random')) mistake = 'commitsOldTerm';
  };
  const make: MakePeer = (host) => new AsyncRaft(host, mistake);
  const { found, message } = await assertRaftAsync({ make, onProgress }).catch((error) => error);
  const { windows, load } = drawn(schedules, 1, found.run).schedule;
  expect(found.case.schedule.windows.length).toBeLessThanOrEqual(Math.min(4, windows.length - 1));
  expect(found.case.schedule.load.length).toBeLessThan(load.length);
  await expect(assertRaftAsync({ make, replay: found.case })).rejects.toMatchObject({ message });
});

/** Each method waits first, as if for a lock or a disk. */
const slowRaft =
  (startMs: number): MakePeer =>
  async (host) => {
    const raft = new AsyncRaft(await sleep(5, host));
    return {
      getState: () => raft.getState(),
      getLog: () => raft.getLog(),
      receive: async (request, from) => raft.receive(await sleep(1, request), from),
      start: async (command) => raft.start(await sleep(startMs, command)),
      snapshot: async (index, data) => raft.snapshot(await sleep(1, index), data),
    };
  };

it('a correct Raft passes, even if each of its methods takes time', async () => {
  const scenarios = ['ConcurrentStarts', 'Count', 'Figure8', 'UnreliableAgree', 'SnapshotInstall'];
  const make = slowRaft(1);
  expect(await assertRaftAsync({ make, scenarios, runs: 40, strict: true })).toMatchObject({
    scenarios,
  });
  // Here, a command is applied before the last server has returned from `start`.
  await assertRaftAsync({ make: slowRaft(5), scenarios: ['ReliableChurn'], runs: 0, rounds: [] });
});

it('a start that does not return fails a scenario', async () => {
  await expect(assertRaftAsync({ make: slowRaft(60_000), runs: 0 })).rejects.toThrow(
    'start did not return',
  );
});

it('a leader that never backs up is blamed for its stuck follower', async () => {
  const make: MakePeer = (host) => {
    const call: AsyncRaftHost['call'] = (to, request) =>
      host.call(to, request).then((response) => response && { ...response, retryFrom: undefined });
    return new AsyncRaft({ ...host, call });
  };
  const { message, found } = await assertRaftAsync({ make, lab: '2B' }).catch((error) => error);
  expect(message).toContain(paperRules.retry);
  expect(Number(/wrong step, at (\d+)/u.exec(message)![1])).toBeLessThan(found.violation.at / 3);
  expect(message).toMatch(new RegExp(`${found.violation.server}: sends .*"success":false`, 'u'));
});

it.each<[PaperRule, change: (raft: any) => void]>([
  [
    'leadersOnly',
    (raft) => {
      const broadcast = raft.broadcast.bind(raft);
      raft.broadcast = async () => {
        broadcast();
        await sleep(100);
        if (raft.role !== 'leader') for (const peer of raft.others) raft.replicate(peer);
      };
    },
  ],
  [
    'upToDate',
    (raft) => {
      const vote = raft.onRequestVote.bind(raft);
      raft.onRequestVote = (request: object, from: number) =>
        vote({ ...request, ...(raft.log.length === 1 && { lastTerm: Infinity }) }, from);
    },
  ],
  [
    'snapshotSuffix',
    (raft) => {
      const compact = raft.compact.bind(raft);
      raft.compact = (base: { index: number }, snapshot: string) =>
        compact(Object.assign(raft.entryAt(base.index) ?? {}, base), snapshot);
    },
  ],
])('a change of the example breaks the rule %s', async (rule, change) => {
  const make: MakePeer = (host) => {
    const raft = new Raft(host);
    change(raft);
    return raft;
  };
  await expect(assertRaftAsync({ make })).rejects.toThrow(paperRules[rule]);
});

const CopiedDate = Date;
const idle = { getState: () => ({ term: 0, isLeader: false }), receive() {} };

it.each([
  { waitsMs: 900, greets: true, note: 'depends on the real clock' },
  { waitsMs: 1e6, greets: false, note: 'waiting for the real clock' },
  { waitsMs: 1e6, greets: true, note: undefined },
])('a failure with a copy of Date has the note $note', async ({ waitsMs, greets, note }) => {
  const make: MakePeer = ({ me, send }) => {
    const greet = () => send((me + 1) % 3, { type: 'Hello' });
    const dueMs = CopiedDate.now() + waitsMs;
    if (greets) greet();
    setInterval(() => Number(new CopiedDate()) > dueMs && greet(), 100);
    return idle;
  };
  const replay = { schedule: { ...benign(3, 100), quietMs: 1_000 }, seed: 1 };
  const { found, message } = await assertRaftAsync({ make, replay }).catch((error) => error);
  expect(found.violation.law).toBe('Progress');
  expect(/\w+ \w+ the real clock/u.exec(message)?.[0]).toBe(note);
});

it('a failure attaches no debugger, which erases the coverage of the test runner', async () => {
  const connect = vi.spyOn(Session.prototype, 'connect');
  onTestFinished(() => connect.mockRestore());
  await expect(assertRaftAsync({ make: () => idle, runs: 0 })).rejects.toThrow('InitialElection');
  expect(connect).not.toHaveBeenCalled();
});

it('a failure that does not repeat is still named', async () => {
  let count = 0;
  const make = () => ({ ...idle, getState: () => ({ term: 0, isLeader: ++count <= 2 }) });
  const replay = { schedule: { ...benign(3, 100), quietMs: 0 }, seed: 1 };
  await expect(assertRaftAsync({ make, replay })).rejects.toThrow('failure was Election Safety');
});

it.each(['Leader Completeness', 'State Machine Safety'])(
  '%s tells equal commands of different terms apart',
  async (law) => {
    const make: MakePeer = ({ me, apply }) => {
      const state = { term: me === 2 ? 2 : 1, isLeader: false };
      setTimeout(() => {
        state.isLeader = me === 2 && law === 'Leader Completeness';
        if (!state.isLeader) apply({ index: 1 });
      }, 10 + me);
      return {
        getState: () => state,
        getLog: () => [{ index: 1, term: state.term }],
        receive() {},
      };
    };
    const replay = { schedule: benign(3, 100), seed: 1 };
    await expect(assertRaftAsync({ make, replay })).rejects.toThrow(law);
  },
);

const settled = Promise.resolve();
const tick = (): void => process.nextTick(tick);
const chain = (): unknown => settled.then(chain);
const spin = async () => {
  for (;;) await settled;
};

it.each<() => unknown>([tick, chain, spin])(
  'an endless loop of jobs is refused (%#)',
  async (loop) => {
    const make: MakePeer = (host) => {
      loop();
      return new Raft(host);
    };
    await expect(assertRaftAsync({ make })).rejects.toThrow('loops without letting time pass');
  },
);

it("a rejection is a server's failure under Node's strictest flags", () => {
  const flags = ['--pending-deprecation', '--throw-deprecation', '--unhandled-rejections=strict'];
  const program = `import { assertRaftAsync } from 'raftchart/properties';
    const make = () => Promise.reject(new Error('boom'));
    await assertRaftAsync({ make }).catch(({ message }) => console.log(message));`;
  const output = execFileSync(process.execPath, [...flags, '--input-type=module', '-e', program]);
  expect(String(output)).toMatch(/No Exception[^]*boom/u);
});
