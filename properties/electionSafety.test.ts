/**
 * Election Safety: at most one leader is elected in a term (Raft paper, §5.2). It holds because a
 * leader needs the votes of a majority, and each server votes only once in a term.
 *
 * fast-check generates schedules of crashes, partitions and lost messages. `play` runs real servers
 * through a schedule in virtual time, and checks the invariant after every step of every server.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { server } from '../machines/server.js';
import { faultSchedules, printShrunk, printTried, runs, seeds } from './faultSchedules.fixture.js';
import { electionSafety } from './laws/raft/electionSafety.js';
import { runProperty } from './search/fastCheckRuns.js';
import { play } from './search/play.js';

const isSafe = (machine: typeof server) =>
  fc.property(faultSchedules, seeds, (schedule, seed) => {
    const [violation] = play({ schedule, seed }, { machine, laws: [electionSafety] }).violations;
    if (violation === undefined) return;
    // A broken server may stop earlier, at an assertion of its own. Such a run is discarded.
    if (machine !== server) fc.pre(violation.law === electionSafety.name);
    throw new Error(`${violation.law}: ${violation.detail}`);
  });

describe('Election Safety', () => {
  it('holds under random faults', async () => {
    await fc.assert(isSafe(server), runs);
    printTried();
  });

  it('is violated if a candidate wins without a majority', async () => {
    const broken = server.provide({ guards: { hasMajority: () => true } });
    const result = await runProperty(isSafe(broken as typeof server), { seed: 1 });
    printShrunk(result);

    expect(String(result.errorInstance)).toContain('were both elected in term');
    const [shrunk] = result.counterexample!;
    expect(shrunk.windows.length).toBeLessThanOrEqual(3);
  });
});
