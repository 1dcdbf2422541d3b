/** Tests that faults hit their target, have their documented effect, and have no other. */
import { describe, expect, it } from 'vitest';
import { busySchedule, load, play, start, windows } from '../testSupport/runs/busyRun.js';
import type { Fault, FaultWindow } from './faults/fault.js';
import { benign } from './schedule.js';
import type { Simulation } from './simulation.js';

/** Runs until some server leads. */
function runUntilElected(simulation: Simulation<number, number>): number {
  const leaderNumber = () =>
    simulation.view().findIndex(({ snapshot }) => isLeader(snapshot?.value));
  while (leaderNumber() < 0) expect(simulation.step()).toBe(true);
  return leaderNumber();
}

function isLeader(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'leader' in value;
}

describe('a fault without effect', () => {
  const always = { at: 0, dur: busySchedule.forMs };
  const harmlessFaults: readonly Fault[] = [
    { kind: 'partition', side: [5] },
    { kind: 'partition', side: [0, 1, 2] },
    { kind: 'loss', percent: 0 },
    { kind: 'duplication', percent: 0 },
    { kind: 'delay', percent: 0, maxMs: 500 },
    { kind: 'delay', percent: 100, maxMs: 0 },
    { kind: 'slowDisk', server: 0, extraMs: 0 },
  ];

  for (const fault of harmlessFaults) {
    it(`changes nothing: ${JSON.stringify(fault)}`, () => {
      const baseline = { ...busySchedule, windows: windows.slice(0, 2) };
      const changed = play({ ...baseline, windows: [{ ...always, fault }, ...baseline.windows] });
      expect(changed.digest).toBe(play(baseline).digest);
      expect(changed.faults[fault.kind]!.fired).toBeGreaterThan(0);
    });
  }

  it('changes nothing if it starts too late or its trigger never occurs', () => {
    const late: FaultWindow = { at: 1_999, dur: 1, fault: { kind: 'mute', server: 'voter' } };
    const later: FaultWindow = { at: 2_001, dur: 9, fault: { kind: 'crash', server: 0 } };
    const run = play({ ...busySchedule, windows: [...windows, late, later] });
    expect(run).toEqual(play(busySchedule));
  });

  it('changes nothing if it deviates a message that is never sent, or delays by 0 ms', () => {
    const deviations = [
      { from: 0, to: 1, message: 1_000_000, drop: true },
      { from: 0, to: 1, message: 3, extraMs: 0 },
    ] as const;
    expect(play({ ...busySchedule, deviations }).digest).toBe(play(busySchedule).digest);
  });
});

describe('a fault', () => {
  /** Returns the servers that are down 50 ms after the fault. */
  function downAfter(fault: Fault): { down: number[]; leader: number; last: number[] } {
    const simulation = start({ ...benign(3, 3_000), load });
    simulation.runUntil(1_000);
    const before = simulation.view();
    const leader = runUntilElected(simulation);
    simulation.inject({ at: 1_000, dur: 100, fault });
    simulation.runUntil(1_050);
    const down = simulation.view().flatMap(({ isUp }, server) => (isUp ? [] : [server]));
    simulation.runUntil(1_200);
    expect(simulation.view().every(({ isUp }) => isUp)).toBe(true);
    return { down, leader, last: before.map((view) => view.snapshot!.context.log.lastIndex) };
  }

  it('targets a server by its number, modulo the cluster size', () => {
    expect(downAfter({ kind: 'crash', server: 1 }).down).toEqual([1]);
    expect(downAfter({ kind: 'crash', server: 5 }).down).toEqual([2]);
  });

  it('targets the leader, or the most up-to-date follower', () => {
    const { down, leader } = downAfter({ kind: 'crash', server: 'leader' });
    expect(down).toEqual([leader]);
    const other = downAfter({ kind: 'crash', server: 'upToDate' });
    expect(other.down).toHaveLength(1);
    expect(other.down).not.toContain(other.leader);
  });

  it('targets any follower, or the most up-to-date one if that is unique', () => {
    const follower = downAfter({ kind: 'crash', server: 'follower' });
    expect(follower.down).toHaveLength(1);
    expect(follower.down).not.toContain(follower.leader);
    // Both followers have the whole log.
    expect(downAfter({ kind: 'crash', server: 'onlyUpToDate' }).down).toEqual([]);
    const simulation = start({ ...benign(3, 3_000), load });
    simulation.runUntil(800);
    const [isolated, other] = [0, 1, 2].filter((server) => server !== runUntilElected(simulation));
    simulation.inject({ at: 800, dur: 500, fault: { kind: 'isolate', server: isolated! } });
    simulation.inject({ at: 1_000, dur: 50, fault: { kind: 'crash', server: 'onlyUpToDate' } });
    simulation.runUntil(1_010);
    expect(simulation.view().map(({ isUp }) => isUp)[other!]).toBe(false);
  });

  it('targets a candidate, if there is one', () => {
    const simulation = start({ ...benign(3, 3_000), load });
    simulation.runUntil(1_000);
    const lost: Fault = { kind: 'loss', percent: 100 };
    simulation.inject({ at: 1_000, dur: 1_500, fault: lost });
    simulation.inject({ at: 1_450, dur: 100, fault: { kind: 'crash', server: 'candidate' } });
    simulation.runUntil(1_440);
    const roles = simulation.view().map(({ snapshot }) => JSON.stringify(snapshot!.value));
    simulation.runUntil(1_460);
    const down = simulation.view().findIndex(({ isUp }) => !isUp);
    expect(roles[down]).toMatch(/candidate/iu);
    expect(downAfter({ kind: 'crash', server: 'candidate' }).down).toEqual([]);
  });

  it('can be triggered by one server and target another', () => {
    const simulation = start({ ...benign(3, 3_000), load });
    simulation.runUntil(1_000);
    const leader = runUntilElected(simulation);
    const fault: Fault = { kind: 'crash', server: 'leader' };
    simulation.inject({ at: 1_000, when: 'quorum', dur: 50, fault });
    const isDown = () => !simulation.view()[leader]!.isUp;
    while (!isDown()) expect(simulation.step()).toBe(true);
    // An entry that is durable on a majority survives, although no server knew it was committed.
    const others = simulation.view().filter((_, server) => server !== leader);
    const lastIndexes = others.map(({ snapshot }) => snapshot!.context.log.lastIndex);
    expect(Math.max(...lastIndexes)).toBeGreaterThan(others[0]!.snapshot!.context.commitIndex);
    simulation.runUntil(3_000);
    for (const { lastApplied } of simulation.view())
      expect(lastApplied).toBeGreaterThanOrEqual(Math.max(...lastIndexes));
  });

  it('can target the next server that votes, is elected, or commits', () => {
    for (const server of ['voter', 'elected', 'committer'] as const) {
      const simulation = start({
        ...benign(3, 3_000),
        windows: [{ at: 0, dur: 500, fault: { kind: 'crash', server } }],
      });
      const crashed = () => simulation.view().findIndex(({ isUp }) => !isUp);
      // Skip the startup, during which all servers are down.
      simulation.runUntil(100);
      let leader = -1;
      while (crashed() < 0) {
        expect(simulation.step()).toBe(true);
        leader = Math.max(
          leader,
          simulation.view().findIndex((view) => isLeader(view.snapshot?.value)),
        );
      }
      if (server === 'voter') expect(leader).toBe(-1);
      else expect(crashed()).toBe(leader);
    }
  });

  it('that crashes a server loses only unsynced writes', () => {
    const kept = { acknowledged: 0, unsynced: 0 };
    for (let seed = 0; seed < 20; seed++) {
      const simulation = start(
        {
          ...benign(1, 3_000),
          load: [
            { at: 1_000, client: 0, command: 1 },
            { at: 2_000, client: 0, command: 2 },
          ],
          // An fsync takes at least 0.5 ms.
          windows: [{ at: 2_000.25, dur: 100, fault: { kind: 'crash', server: 0 } }],
        },
        seed,
      );
      simulation.runUntil(2_999);
      const { log } = simulation.view()[0]!.snapshot!.context;
      const commands = log.slice(1, 100).filter(({ kind }) => kind === 'command');
      const { history } = simulation.result();
      expect(history.map(({ outcome }) => outcome)).toEqual(['done', 'unknown']);
      if (commands.length > 0) kept.acknowledged++;
      if (commands.length > 1) kept.unsynced++;
    }
    expect(kept.acknowledged).toBe(20);
    expect(kept.unsynced).toBeGreaterThan(0);
    expect(kept.unsynced).toBeLessThan(20);
  });

  it('that slows a disk delays the response by the same amount', () => {
    const latencyMs = (slowDisksMs: readonly number[]) => {
      const schedule = { ...benign(1, 3_000), slowDisksMs };
      const item = { at: 2_000, client: 0, command: 1 };
      const [operation] = play({ ...schedule, load: [item] }).history;
      return operation!.returned! - operation!.called;
    };
    expect(latencyMs([30]) - latencyMs([0])).toBeCloseTo(30);
    expect(latencyMs([0])).toBeLessThan(2);
  });
});
