/**
 * State Machine Safety: no two servers apply different entries at the same index (Raft paper,
 * §5.4.3). It holds because an entry is committed only once a majority has it, and that majority
 * refuses to vote for a candidate without it.
 *
 * fast-check generates schedules of crashes, partitions and lost messages. `play` runs real servers
 * through a schedule in virtual time, and checks the invariant after every step of every server.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { clientRequest } from '../machines/rules/leading.js';
import { server } from '../machines/server.js';
import { rule } from '../machines/xstate/rule.js';
import { faultSchedules, printShrunk, printTried, runs, seeds } from './faultSchedules.fixture.js';
import { stateMachineSafety } from './laws/raft/stateMachineSafety.js';
import { runProperty } from './search/fastCheckRuns.js';
import { play } from './search/play.js';

const isSafe = (machine: typeof server) =>
  fc.property(faultSchedules, seeds, (schedule, seed) => {
    const [violation] = play(
      { schedule, seed },
      { machine, laws: [stateMachineSafety] },
    ).violations;
    if (violation === undefined) return;
    // A broken server may stop earlier, at an assertion of its own. Such a run is discarded.
    if (machine !== server) fc.pre(violation.law === stateMachineSafety.name);
    throw new Error(`${violation.law}: ${violation.detail}`);
  });

describe('State Machine Safety', () => {
  it('holds under random faults', async () => {
    await fc.assert(isSafe(server), runs);
    printTried();
  });

  it('is violated if a leader commits without a majority', async () => {
    const commitAtOnce: typeof clientRequest = (context, request) => {
      const { patch, effects } = clientRequest(context, request);
      const commitIndex = patch.log!.lastIndex;
      return {
        patch: { ...patch, commitIndex },
        effects: [...effects, { type: 'apply', commitIndex }],
      };
    };
    const broken = server.provide({ actions: { clientRequest: rule(commitAtOnce) } });
    const result = await runProperty(isSafe(broken as typeof server), { seed: 1 });
    printShrunk(result);

    expect(String(result.errorInstance)).toContain('State Machine Safety: ');
    const [shrunk] = result.counterexample!;
    expect(shrunk.windows.length).toBeLessThanOrEqual(3);
  });
});
