import { describe, expect, it } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import { slow } from '../../testSupport/sampling.js';
import type { Fault } from '../faults/fault.js';
import { benignGroups, type GroupsSchedule } from '../groups/groupsSchedule.js';
import { Simulation } from '../simulation.js';

const counter = fromReducer({
  initial: 0,
  apply: (count: number) => ({ state: count + 1, result: count + 1 }),
});

/** Runs a counter on two servers, with a request every millisecond around one fault. */
function run(seed: number, fault: Fault) {
  const schedule: GroupsSchedule<number> = {
    ...benignGroups(['g'], 2, 2_000),
    abstractLog: true,
    settings: { snapshotAfterEntries: 4, trailingEntriesMax: 0 },
    windows: [{ at: 210, dur: 300, group: 'g', fault }],
    load: Array.from({ length: 20 }, (_, n) => ({ at: 200 + n, client: n, command: 1 })),
  };
  const simulation = new Simulation({ schedule, seed, stateMachine: counter });
  simulation.runUntil(100);
  const events: string[] = [];
  for (const { actor } of simulation.servers)
    actor!.events$.subscribe(({ type }) => events.push(type));
  simulation.finish();
  const { history, digest, violations } = simulation.result();
  expect(violations).toEqual([]);
  expect(simulation.sent.messages).toBe(0);
  expect(new Set(simulation.view().map(({ lastApplied }) => lastApplied)).size).toBe(1);
  const counts = history.filter(({ outcome }) => outcome === 'done').map(({ output }) => output);
  expect(new Set(counts).size).toBe(counts.length);
  return { digest, seen: [...events, ...history.map(({ outcome }) => outcome)] };
}

describe('the abstract log', () => {
  it.each<[Fault, string[]]>([
    [{ kind: 'isolate', server: 'leader' }, ['electionWon', 'leadershipLost', 'unknown']],
    [{ kind: 'crash', server: 'leader' }, ['electionWon', 'unknown']],
    [{ kind: 'isolate', server: 'follower' }, ['snapshotInstalled']],
    [{ kind: 'transfer', server: 'leader' }, ['electionWon', 'transferAborted']],
  ])('answers %j with %j, and its replicas agree', slow, (fault, expected) => {
    const seen = Array.from({ length: 24 }, (_, seed) => run(seed, fault).seen).flat();
    expect([...new Set(seen)]).toEqual(expect.arrayContaining(expected));
  });

  it('repeats a run from its seed', () => {
    const fault = { kind: 'crash', server: 'leader' } as const;
    expect(run(1, fault)).toEqual(run(1, fault));
  });
});
