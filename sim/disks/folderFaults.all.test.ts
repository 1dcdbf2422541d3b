/** Tests of data folders that are wiped, swapped, opened twice, or restored from an old copy. */
import { describe, expect, it } from 'vitest';
import { clientLaws } from '../../properties/laws/clients/clientLaws.js';
import { raftLaws } from '../../properties/laws/raft/raftLaws.js';
import { load, stateMachine } from '../../testSupport/runs/busyRun.js';
import type { Fault, FaultWindow } from '../faults/fault.js';
import type { Law, Violation } from '../law.js';
import type { Run, ServerView } from '../run.js';
import { benign, type LoadItem, type Schedule } from '../schedule.js';
import { Simulation, simulate } from '../simulation.js';

const laws = [...raftLaws, ...clientLaws];

/** Commands that are sent after all faults have ended. */
const lateCommands: readonly LoadItem<number>[] = [2_500, 2_600, 2_700].map((at) => ({
  at,
  client: 0,
  command: 1,
}));

/** Three servers for three seconds. s1 leads unless a fault starts before 800 ms. */
function scheduleOf(...windows: readonly FaultWindow[]): Schedule<number> {
  return { ...benign(3, 3_000), load: [...load, ...lateCommands], windows };
}

/** Like `scheduleOf`, with five servers. */
function fiveServerSchedule(...windows: readonly FaultWindow[]): Schedule<number> {
  return { ...scheduleOf(...windows), servers: 5 };
}

function createSimulation(schedule: Schedule<number>): Simulation<number, number> {
  return new Simulation({ schedule, seed: 1, stateMachine, laws });
}

interface PlayResult {
  readonly run: Run;
  readonly servers: readonly ServerView[];
  /** The outcomes of the late commands. */
  readonly lateOutcomes: readonly string[];
}

function play(...windows: readonly FaultWindow[]): PlayResult {
  return playOn(scheduleOf(...windows));
}

function playFive(...windows: readonly FaultWindow[]): PlayResult {
  return playOn(fiveServerSchedule(...windows));
}

function playOn(schedule: Schedule<number>): PlayResult {
  const simulation = createSimulation(schedule);
  simulation.runUntil(3_000);
  const run = simulation.result();
  expect(run.violations).toEqual([]);
  const outcomes = run.history.filter(({ called }) => called >= 2_500);
  return { run, servers: simulation.view(), lateOutcomes: outcomes.map(({ outcome }) => outcome) };
}

const allDone = ['done', 'done', 'done'];

function faultWindow(at: number, until: number, fault: Fault): FaultWindow {
  return { at, dur: until - at, fault };
}

function lastIndex({ snapshot }: ServerView): number {
  return snapshot!.context.log.lastIndex;
}

function runningIds(servers: readonly ServerView[]): string[] {
  return servers.flatMap(({ id, isUp }) => (isUp ? id : []));
}

describe('a folder that was wiped', () => {
  it('makes its server refuse to start, while the others continue', () => {
    for (const server of [0, 1, 2]) {
      const id = `s${server + 1}`;
      const {
        run,
        servers,
        lateOutcomes: late,
      } = play(faultWindow(800, 900, { kind: 'wipe', server }));
      expect(run.detected).toMatchObject([{ server: id, code: 'RAFT_NOT_FOUNDED', at: 900 }]);
      expect(run.detected[0]!.message).toContain(`server ${id} was never bootstrapped`);
      expect(runningIds(servers)).toEqual(['s1', 's2', 's3'].filter((other) => other !== id));
      expect(late).toEqual(allDone);
    }
  });

  it('kills its process at once, and a swap kills both', () => {
    const upAt850 = (fault: Fault): string[] => {
      const simulation = createSimulation(fiveServerSchedule(faultWindow(800, 900, fault)));
      simulation.runUntil(850);
      return runningIds(simulation.view());
    };
    expect(upAt850({ kind: 'wipe', server: 1 })).toEqual(['s1', 's3', 's4', 's5']);
    expect(upAt850({ kind: 'swap', server: 1 })).toEqual(['s1', 's4', 's5']);
  });

  it('leaves a majority intact: a third of five is not wiped', () => {
    const wipe = (server: number) => faultWindow(800 + server, 900, { kind: 'wipe', server });
    const { run, servers, lateOutcomes: late } = playFive(wipe(1), wipe(2), wipe(1), wipe(3));
    expect(run.detected.map(({ server }) => server)).toEqual(['s2', 's3']);
    expect(run.faults['wipe']).toEqual({ fired: 3, mattered: 3 });
    expect(runningIds(servers)).toEqual(['s1', 's4', 's5']);
    expect(late).toEqual(allDone);
  });

  it('is detected at the next start, even if another fault delays that', () => {
    const crash = faultWindow(800, 1_000, { kind: 'crash', server: 1 });
    const { run, servers } = play(crash, faultWindow(850, 900, { kind: 'wipe', server: 1 }));
    expect(run.detected).toMatchObject([{ server: 's2', at: 1_000 }]);
    expect(runningIds(servers)).toEqual(['s1', 's3']);
  });

  it('is detected by a server that had stopped because of a disk error', () => {
    const fail = faultWindow(700, 1_000, { kind: 'failSync', server: 1 });
    const { run, servers } = play(fail, faultWindow(800, 900, { kind: 'wipe', server: 1 }));
    expect(run.detected).toMatchObject([{ server: 's2', code: 'RAFT_NOT_FOUNDED', at: 900 }]);
    expect(runningIds(servers)).toEqual(['s1', 's3']);
  });
});

describe('folders that were swapped', () => {
  const swap = (at: number): FaultWindow => faultWindow(at, at + 100, { kind: 'swap', server: 1 });

  it('are refused by both servers, which name the real owner', () => {
    const { run, servers, lateOutcomes: late } = playFive(swap(800));
    const messages = new Map(run.detected.map(({ server, message }) => [server, message]));
    expect(messages.get('s2')).toContain('belongs to server s3, not to s2');
    expect(messages.get('s3')).toContain('belongs to server s2, not to s3');
    expect(run.detected.map(({ code }) => code)).toEqual(Array(2).fill('RAFT_WRONG_CLUSTER'));
    expect(runningIds(servers)).toEqual(['s1', 's4', 's5']);
    expect(late).toEqual(allDone);
  });

  it('can belong to any two servers', () => {
    const { run, servers } = playFive(faultWindow(800, 900, { kind: 'swap', server: 2, with: 0 }));
    expect(run.detected.map(({ server }) => server).sort()).toEqual(['s1', 's3']);
    expect(runningIds(servers)).toEqual(['s2', 's4', 's5']);
  });

  it('are not swapped if no intact majority would remain', () => {
    const { run } = play(swap(800));
    expect(run.detected).toEqual([]);
    expect(run.faults).toEqual({});
  });

  it('work again after they are swapped back', () => {
    const { run, servers, lateOutcomes: late } = playFive(swap(1_000), swap(1_500));
    expect(run.detected).toHaveLength(2);
    expect(runningIds(servers)).toEqual(['s1', 's2', 's3', 's4', 's5']);
    expect(late).toEqual(allDone);
    const [, ...swapped] = servers.slice(0, 3).map(lastIndex);
    expect(swapped).toEqual([lastIndex(servers[0]!), lastIndex(servers[0]!)]);
  });

  it('are refused only after the repair if the disk fails to sync', () => {
    const { run } = playFive(faultWindow(700, 1_200, { kind: 'failSync', server: 1 }), swap(800));
    expect(run.detected.map(({ server }) => server)).toEqual(['s3', 's2']);
    expect(run.detected[1]!.at).toBeGreaterThanOrEqual(1_200);
  });
});

describe('a folder that was restored from an old copy', () => {
  const restore = faultWindow(700, 1_200, { kind: 'restoreCopy', server: 1 });

  it('catches up, and is harmless while a majority has the data', () => {
    const simulation = createSimulation(
      scheduleOf(restore, faultWindow(1_700, 2_000, { kind: 'crash', server: 'leader' })),
    );
    simulation.runUntil(1_190);
    const before = simulation.view().map(lastIndex);
    let ms = 1_200;
    do simulation.runUntil(ms++);
    while (simulation.view()[1]!.snapshot === undefined);
    expect(lastIndex(simulation.view()[1]!)).toBeLessThan(before[1]!);
    // The leader is unchanged, and s2 had acknowledged more entries to it than s2 still has.
    simulation.runUntil(1_690);
    expect(new Set(simulation.view().map(lastIndex)).size).toBe(1);
    simulation.runUntil(3_000);
    const { violations, detected, history } = simulation.result();
    expect([violations, detected]).toEqual([[], []]);
    expect(new Set(history.map(({ outcome }) => outcome))).toEqual(new Set(['done']));
    expect(new Set(simulation.view().map(lastIndex)).size).toBe(1);
  });

  it('can replace a wiped folder: the server starts and catches up', () => {
    const copy = faultWindow(700, 1_500, { kind: 'restoreCopy', server: 1 });
    const {
      run,
      servers,
      lateOutcomes: late,
    } = play(copy, faultWindow(900, 1_000, { kind: 'wipe', server: 1 }));
    expect(run.detected).toHaveLength(1);
    expect(runningIds(servers)).toEqual(['s1', 's2', 's3']);
    expect(late).toEqual(allDone);
  });

  describe('when its data was needed for a majority', () => {
    /**
     * Until 1,200 ms only the leader and s2 have the acknowledged entries. Then s3 returns, the
     * leader crashes, and s2 has whatever `last` leaves it.
     */
    const losingQuorumData = (last: FaultWindow): Schedule<number> =>
      scheduleOf(
        faultWindow(690, 1_200, { kind: 'crash', server: 2 }),
        last,
        faultWindow(1_199, 3_000, { kind: 'crash', server: 'leader' }),
      );

    function violationsOf(
      schedule: Schedule<number>,
      checkedLaws: readonly Law[],
    ): readonly Violation[] {
      return simulate({ schedule, seed: 1, stateMachine, laws: checkedLaws }).violations;
    }

    it('loses acknowledged entries, which every relevant invariant detects', () => {
      const broken = new Map<string, string>();
      for (const law of laws) {
        for (const { detail } of violationsOf(losingQuorumData(restore), [law]))
          broken.set(law.name, detail);
      }
      expect(Object.fromEntries(broken)).toMatchObject({
        'Leader Completeness': 's2 leads term 3 without entry 14 of term 2',
        'State Machine Safety': 's2 applied entry 5 of term 3, not 2 as s1 did',
        'Nothing Acknowledged Is Lost': 's2 leads term 3 without acknowledged entry 14',
      });
    });

    it('loses nothing if the server is only killed', () => {
      const schedule = losingQuorumData(faultWindow(1_199, 1_200, { kind: 'kill', server: 1 }));
      expect(violationsOf(schedule, laws)).toEqual([]);
    });
  });
});

describe('a second process on the folder of a running server', () => {
  const secondProcessAt = (at: number, server: number | 'leader' = 0): FaultWindow =>
    faultWindow(at, at, { kind: 'secondProcess', server });

  it('is refused, and has no other effect', () => {
    for (const server of ['leader', 0, 1, 2] as const) {
      const { run } = play(secondProcessAt(800, server));
      const [{ code, message } = { code: '', message: '' }, ...more] = run.detected;
      expect([code, more]).toEqual(['RAFT_STORE_LOCKED', []]);
      expect(message).toMatch(/a server is running on disk of s[123] already/u);
      const { detected, faults } = run;
      expect(run).toEqual({ ...play().run, detected, faults });
    }
  });

  it('leaves no lock behind, and neither does a crashed first process', () => {
    const crash = faultWindow(900, 1_000, { kind: 'crash', server: 0 });
    const {
      run,
      servers,
      lateOutcomes: late,
    } = play(secondProcessAt(800), crash, secondProcessAt(1_100));
    expect(run.detected.map(({ at }) => at)).toEqual([800, 1_100]);
    expect(runningIds(servers)).toEqual(['s1', 's2', 's3']);
    expect(late).toEqual(allDone);
  });

  it('is refused even while the first process is paused', () => {
    const { run } = play(faultWindow(790, 900, { kind: 'pause', server: 0 }), secondProcessAt(800));
    expect(run.detected).toMatchObject([{ server: 's1', code: 'RAFT_STORE_LOCKED', at: 900 }]);
  });

  it('is not started if no first process is running', () => {
    const { run, servers } = play(
      faultWindow(750, 900, { kind: 'crash', server: 0 }),
      secondProcessAt(800),
      faultWindow(1_000, 1_300, { kind: 'failSync', server: 1 }),
      secondProcessAt(1_250, 1),
    );
    expect(run.detected).toEqual([]);
    expect(runningIds(servers)).toEqual(['s1', 's2', 's3']);
  });
});
