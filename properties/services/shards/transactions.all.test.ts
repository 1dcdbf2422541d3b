/** Checks how long the recovery of a cross-group transaction takes under Raft. */
import { describe, expect, it } from 'vitest';
import { defaultSettings } from '../../../machines/state/settings.js';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { moveCommand } from '../../evidence/searches/layers/moves/runShardSchedule.js';
import {
  allReads,
  transactionsRun,
} from '../../evidence/searches/layers/transactions/runTransactionSchedule.js';

describe('a transaction whose coordinator crashes', () => {
  const groups = ['east', 'north', 'west'];
  const steps = ['0', '3', '6'].map((key) => ({ type: 'append', key, value: '1.0' }) as const);
  const initialMoves = [
    { first: 3, last: 5, to: 'north' },
    { first: 6, last: 7, to: 'west' },
  ].map((move) => ({ at: 500, client: 8, group: 'east', command: moveCommand(move) }));

  /** The number of commands before the crash. The first two are liveness probes. */
  it.each([3, 4, 5, 6])(
    'after %i commands is recovered in time by the next leader',
    (diesAfter) => {
      const diesMs = 1_000;
      const request = { at: diesMs, client: 1, command: { steps, diesAfter } };
      // An earlier read fills the routing table.
      const first = { at: 700, client: 2, command: { steps: allReads } };
      const schedule = {
        ...benignGroups(groups, 3, 3_000),
        load: [...initialMoves, first, request],
      };
      const run = transactionsRun({ schedule, seed: diesAfter });
      run.groups.runUntil(diesMs - 1);
      const commandsBefore = run.askers.sentCommandCount;
      /** Steps the simulation until the condition holds, and fails if the run ends first. */
      const runUntil = (condition: () => boolean) => {
        while (!condition()) {
          expect(run.groups.step() && run.groups.nowMs < 6_000).toBe(true);
        }
      };
      runUntil(() => run.isHeld() && run.askers.sentCommandCount - commandsBefore === diesAfter);
      const crashMs = run.groups.nowMs;
      run.groups.group('east').inject({
        at: crashMs,
        dur: 2_000,
        fault: { kind: 'crash', server: 'leader' },
      });
      runUntil(() => !run.isHeld());
      const tookMs = run.groups.nowMs - crashMs;
      expect(tookMs).toBeLessThan(2 * defaultSettings.electionTimeoutMaxMs);
    },
  );
});
