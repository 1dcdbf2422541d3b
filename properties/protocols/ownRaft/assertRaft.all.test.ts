import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { parseSchedule } from '../../../sim/format/scheduleFormat.js';
import type { PageRun } from '../../../ui/runPage/runViewModel.js';
import { LawBroken } from '../../search/assertLaws.js';
import { raftScenarios } from '../labScenarios/raft/raftScenarios.js';
import { assertRaftAsync, type RaftTestOptions } from './assertRaft.js';
import { bugs, Raft } from './exampleRaft.fixture.js';
import { raftchartPeer } from './raftchartPeer.fixture.js';
import type { RaftHost } from './raftPeer.js';

const example = (bug?: string) => (host: RaftHost) => new Raft(host, bug);
const changed = (methods: object) => (host: RaftHost) => Object.assign(new Raft(host), methods);

async function failureOf(options: RaftTestOptions): Promise<LawBroken> {
  try {
    await assertRaftAsync(options);
  } catch (error) {
    if (error instanceof LawBroken) return error;
    throw error;
  }
  throw new Error('the test passed');
}

function temporaryFolder(): string {
  const folder = mkdtempSync(`${tmpdir()}/own-raft-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('raftchart passes the search and all scenarios through the adapter', async () => {
  expect(
    (await assertRaftAsync({ make: raftchartPeer, runs: 30, strict: true })).scenarios,
  ).toHaveLength(28);
});

it('reports its progress, and begins with the directed schedules', async () => {
  const lines: string[] = [];
  const onProgress = (line: string) => lines.push(line);
  await assertRaftAsync({ make: example(), lab: '2A', runs: 500, strict: true, onProgress });
  expect(lines.splice(0)).toEqual([
    'running the directed schedules',
    'running the random schedules',
    '500 of 500 random schedules passed',
    'running the scenarios',
  ]);
  await failureOf({ make: example('figure8'), onProgress });
  expect(lines).toEqual(['running the directed schedules']);
});

describe('a failure', () => {
  it.each(Object.keys(bugs))('is found and shrunk for the bug %s', async (bug) => {
    const { schedule } = (await failureOf({ make: example(bug) })).found.case;
    expect(schedule.windows.length).toBeLessThanOrEqual(7);
  });

  it('has a page with the messages, and a schedule that only the faulty Raft fails', async () => {
    const make = example('figure8');
    const { report, found } = await failureOf({ make, reportDirectory: temporaryFolder() });
    expect(found.violation.law).toBe('Leader Completeness');
    const replay = parseSchedule(readFileSync(`${report}/schedule.json`, 'utf8'), 'schedule');
    expect((await failureOf({ make, replay })).found.violation).toEqual(found.violation);
    expect((await assertRaftAsync({ make: example(), replay })).runs).toBe(1);
    const html = readFileSync(`${report}/page.html`, 'utf8');
    const { events, arrows } = JSON.parse(/id="run">(.*)<\/script>/u.exec(html)![1]!) as PageRun;
    expect(arrows.some(({ isLost }) => isLost)).toBe(true);
    for (const { title, message } of arrows.map(({ event }) => events[event]!))
      expect(JSON.parse(message!).type).toBe(title.split(' ')[0]);
  });

  it.each([
    ['campaign', 'votes', 'Figure 2, Candidates'],
    ['broadcast', 'matchIndex', 'Figure 2, Leaders'],
  ])('is found if half of the servers suffice after %s', async (method, list, rule) => {
    const make = (host: RaftHost) => {
      const raft: any = new Raft(host);
      const original = raft[method].bind(raft);
      raft[method] = () => {
        original();
        if (host.peers.length === 4 && !raft[list].includes(1e9)) raft[list].push(1e9);
      };
      return raft;
    };
    expect((await failureOf({ make })).message).toContain(rule);
  });

  it('is found from the applied entries alone', async () => {
    const make = changed({ bug: 'figure8', getLog: undefined });
    expect((await failureOf({ make })).found.violation.law).toBe('State Machine Safety');
  });

  it('of an invariant in a scenario becomes a short schedule', async () => {
    const make = example('forgetsEntries');
    const { found } = await failureOf({ make, runs: 0 });
    expect(found.case.schedule.windows.length).toBeLessThanOrEqual(7);
    expect((await failureOf({ make, replay: found.case })).found.violation).toEqual(
      found.violation,
    );
  });

  it("of a scenario's own assertion names the scenario and the seed", async () => {
    const options = { make: changed({ snapshot() {} }), runs: 0, scenarios: ['SnapshotBasic'] };
    const { message, report } = await failureOf({ ...options, reportDirectory: temporaryFolder() });
    expect(message).toMatch(/has \d+ bytes[^]*scenarios: \['SnapshotBasic'\], runs: 0, seed: \d/u);
    expect(readdirSync(report!)).toEqual(['page.html']);
  });

  it("of a scenario's own assertion keeps only the rounds that cause it", async () => {
    const deafAfterRestart = (host: RaftHost) =>
      host.persister.readRaftState() ? changed({ receive() {} })(host) : new Raft(host);
    const options = { make: deafAfterRestart, runs: 0, scenarios: ['Figure8'] };
    const { message, found } = await failureOf(options);
    const rounds = JSON.parse(/rounds: (\[.*\])/u.exec(message)![1]!);
    expect(rounds).toHaveLength(1);
    const replay = { ...options, seed: found.case.seed, rounds };
    expect((await failureOf(replay)).message).toContain('5 servers did not agree');
    expect((await assertRaftAsync({ ...replay, make: example() })).scenarios).toEqual(['Figure8']);
  });

  it('is never caused by leaving out rounds', async () => {
    for (const { name } of raftScenarios)
      for (const rounds of [[], [1, 4, 60, 200]])
        expect(
          (await assertRaftAsync({ make: example(), runs: 0, scenarios: [name], rounds }))
            .scenarios,
        ).toEqual([name]);
  });
});

describe('the adapter', () => {
  it("runs a statechart's delays in virtual time, and reports its errors", async () => {
    const makeOf = (actions: () => void) => () => {
      const states = { follower: { after: { 500: { target: 'leader', actions } } }, leader: {} };
      const actor = createActor(createMachine({ initial: 'follower', states })).start();
      return {
        getState: () => ({ term: 1, isLeader: actor.getSnapshot().matches('leader') }),
        receive() {},
      };
    };
    const violationOf = async (actions: () => void) =>
      (await failureOf({ make: makeOf(actions), lab: '2A' })).found.violation;
    expect(await violationOf(() => {})).toMatchObject({ law: 'Election Safety', at: 510 });
    expect((await violationOf(() => JSON.parse(''))).detail).toContain('SyntaxError');
  });

  it('ends a message storm, and blames the servers only if they need no duplicates', async () => {
    const echoing = (copies: number) => (host: RaftHost) => {
      const raft = new Raft(host);
      const echo = (hops: number) => host.send(1 - host.me, { type: 'Echo', hops });
      if (host.me === 0) setTimeout(() => echo(80), 300);
      const receive = (message: any, from: number) => {
        if (message.type !== 'Echo') return raft.receive(message, from);
        for (let copy = 0; copy < copies && message.hops > 0; copy++) echo(message.hops - 1);
      };
      return { getState: () => raft.getState(), receive };
    };
    const options = { lab: '2A', runs: 15, scenarios: [] } as const;
    expect((await assertRaftAsync({ ...options, make: echoing(1) })).runs).toBe(15);
    expect((await failureOf({ ...options, make: echoing(2) })).found.violation.law).toBe(
      'No Message Storm',
    );
  });

  it('needs only elections for lab 2A, and no persister for lab 2B', async () => {
    const make = changed({ start: undefined, snapshot: undefined, persist() {} });
    expect(
      (await assertRaftAsync({ make, lab: '2A', runs: 20, strict: true })).scenarios,
    ).toHaveLength(3);
    expect(
      (await assertRaftAsync({ make: changed({ persist() {} }), lab: '2B', runs: 20 })).runs,
    ).toBe(20);
  });

  it.each([
    [{ make: changed({ receive() {} }) }, 'Progress'],
    [{ make: changed({ commit() {} }) }, 'Progress'],
    [{ make: changed({ snapshot: undefined }) }, "no method snapshot; add it, or set lab: '2C'"],
    [{ make: changed({ getState: () => [1, false] }) }, 'getState must return'],
    [
      { make: changed({ getLog: undefined }) },
      'log matching and leader completeness were not checked',
    ],
    [{ scenarios: ['Figure9'] }, 'did you mean Figure8?'],
    [{ runs: 0 }, 'nothing to test'],
    [{ lab: '3A' }, 'not one of 2A'],
    [{ run: 5 }, 'did you mean runs?'],
  ])('gives no empty pass (%#)', async (options, message) => {
    const globals = () => [setTimeout, Date, Math.random];
    const before = globals();
    const test = { make: example(), runs: 10, scenarios: [], strict: true, ...options };
    await expect(assertRaftAsync(test as never)).rejects.toThrow(message);
    expect(globals()).toEqual(before);
  });
});
