import { describe, expect, it } from 'vitest';
import { LabCluster } from '../../../evidence/labs/lab/labCluster.js';
import type { Scenario } from './scenario.js';
import { ScenarioFailed } from './scenarioAssertions.js';

function labOf(overrides: Partial<Scenario<LabCluster>> = {}): LabCluster {
  const scenario: Scenario<LabCluster> = {
    row: 'X',
    name: 'None',
    servers: 3,
    run: () => {},
    ...overrides,
  };
  return new LabCluster({ scenario, seed: 1, laws: [] });
}

describe('the indexes of a lab', () => {
  it('count only commands', () => {
    const lab = labOf();
    expect(lab.agreeOn('a', 3)).toBe(1);
    lab.crash(...lab.numbers);
    lab.restart(...lab.numbers);
    expect(lab.agreeOn('b', 3, true)).toBe(2);
    expect(lab.applied.commands).toEqual(['a', 'b']);
    const { lastIndex } = lab.actor(lab.leaders[0]!)!.snapshot!.context.log;
    expect(lastIndex).toBeGreaterThan(2);
  });

  it('include commands that a leader has accepted but not yet written', () => {
    const lab = labOf();
    const leader = lab.checkOneLeader();
    const indexes = ['a', 'b', 'c'].map((command) => lab.startOrFail(leader, command).index);
    expect(indexes).toEqual([1, 2, 3]);
    expect(lab.applied.serversAt(1)).toBe(0);
    expect(lab.waitUntilApplied(3, 3)).toBe('c');
  });

  it('continue after a snapshot', () => {
    const lab = labOf({ snapshotEvery: 10, settings: { trailingEntriesMax: 0 } });
    for (let index = 1; index <= 25; index++) expect(lab.agreeOn(index, 3, true)).toBe(index);
    const [leader] = lab.leaders;
    expect(lab.actor(leader!)!.snapshot!.context.log.base.index).toBeGreaterThan(10);
    lab.crash(leader!);
    expect(lab.agreeOn(26, 2, true)).toBe(26);
    lab.restart(leader!);
    expect(lab.agreeOn(27, 3, true)).toBe(27);
  });
});

describe('the assertions of a lab', () => {
  it('fail if too few servers agree', () => {
    const lab = labOf();
    lab.disconnect(lab.checkOneLeader());
    expect(() => lab.agreeOn('a', 3)).toThrow(ScenarioFailed);
    expect(() => lab.agreeOn('b', 2)).not.toThrow();
  });

  it('fail if a leader is expected but cannot be elected', () => {
    const lab = labOf();
    lab.disconnect(0, 1);
    expect(() => lab.checkOneLeader()).toThrow('no leader was elected');
    lab.checkNoLeader();
    lab.connect(0);
    const leader = lab.checkOneLeader();
    expect([0, 2]).toContain(leader);
    expect(() => lab.checkNoLeader()).toThrow(ScenarioFailed);
  });

  it('track which servers are connected and running', () => {
    const lab = labOf();
    lab.sleep(100);
    lab.disconnect(0);
    lab.crash(1);
    const states = lab.numbers.map((server) => [lab.isConnected(server), lab.isUp(server)]);
    expect(states).toEqual([
      [false, true],
      [false, false],
      [true, true],
    ]);
    lab.connect(0);
    lab.restart(1);
    expect(lab.numbers.every((server) => lab.isConnected(server))).toBe(true);
  });

  it('measure the Raft state as its size on disk', () => {
    const lab = labOf();
    const leader = lab.checkOneLeader();
    lab.agreeOn('a', 3);
    const before = lab.raftStateBytes(leader);
    lab.agreeOn('b'.repeat(100), 3);
    // The quoted string, a 53-byte entry header, and 5 bytes of record framing.
    expect(lab.raftStateBytes(leader) - before).toBe(102 + 53 + 5);
    lab.crash(leader);
    expect(lab.raftStateBytes(leader)).toBe(0);
  });
});

describe('tasks', () => {
  it('run concurrently with a scenario, in virtual time', () => {
    const lab = labOf();
    const wakeTimes: number[] = [];
    const running = lab.spawn(
      (function* () {
        for (const ms of [10, 20, 30]) {
          wakeTimes.push(lab.nowMs);
          yield ms;
        }
      })(),
    );
    lab.sleep(40);
    expect([wakeTimes, running.isOver]).toEqual([[0, 10, 30], false]);
    lab.join([running], 100);
    expect(lab.nowMs).toBe(60);
  });

  it('fail the scenario if they throw or time out', () => {
    const lab = labOf();
    const failing = function* () {
      yield 5;
      throw new ScenarioFailed('task error');
    };
    lab.spawn(failing());
    expect(() => lab.sleep(10)).toThrow('task error');
    const endless = function* () {
      for (;;) yield 10;
    };
    expect(() => lab.join([lab.spawn(endless())], 100)).toThrow(/did not finish within 100 ms/u);
  });
});
