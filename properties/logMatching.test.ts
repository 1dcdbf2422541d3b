/**
 * Log Matching: if two logs have an entry with the same index and term, they are identical up to
 * that entry (Raft paper, §5.3). It holds because a follower accepts entries only if the entry
 * before them has the same term in its log as in the leader's.
 *
 * fast-check generates schedules of crashes, partitions and lost messages. `play` runs real servers
 * through a schedule in virtual time, and checks the invariant after every step of every server.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { server } from '../machines/server.js';
import { faultSchedules, printShrunk, printTried, runs, seeds } from './faultSchedules.fixture.js';
import { logMatching } from './laws/raft/logMatching.js';
import { runProperty } from './search/fastCheckRuns.js';
import { play } from './search/play.js';

const isSafe = (machine: typeof server) =>
  fc.property(faultSchedules, seeds, (schedule, seed) => {
    const [violation] = play({ schedule, seed }, { machine, laws: [logMatching] }).violations;
    if (violation === undefined) return;
    // A broken server may stop earlier, at an assertion of its own. Such a run is discarded.
    if (machine !== server) fc.pre(violation.law === logMatching.name);
    throw new Error(`${violation.law}: ${violation.detail}`);
  });

describe('Log Matching', () => {
  it('holds under random faults', async () => {
    await fc.assert(isSafe(server), runs);
    printTried();
  });

  it('is violated if a follower skips the consistency check', async () => {
    // The real guard also compares the term at that index with `prevLogTerm`.
    const broken = server.provide({
      guards: {
        logOk: ({ context, event }) =>
          event.type === 'AppendEntriesRequest' && event.prevLogIndex <= context.log.lastIndex,
      },
    });
    const result = await runProperty(isSafe(broken as typeof server), { seed: 5 });
    printShrunk(result);

    expect(String(result.errorInstance)).toContain('Log Matching: ');
    const [shrunk] = result.counterexample!;
    expect(shrunk.windows.length).toBeLessThanOrEqual(3);
  });
});
