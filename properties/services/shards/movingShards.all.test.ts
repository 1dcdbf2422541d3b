/** Checks the invariants of shard moves with a fault at every step of a move. */
import { describe, expect, it } from 'vitest';
import { jsonShardCodec } from '../../../services/platform/sharding/shards/shardCodec.js';
import type { Fault } from '../../../sim/faults/fault.js';
import { benignGroups, type GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { SimulatedGroups } from '../../../sim/groups/simulatedGroups.js';
import { sampleOf, triesAll } from '../../../testSupport/sampling.js';
import {
  moveCommand,
  playShards,
  shardDirections,
  shardedSums,
  shardView,
} from '../../evidence/searches/layers/moves/runShardSchedule.js';
import { movesFinish } from '../../laws/shards/moveLaws.js';

/** Picks `count` evenly spaced moments. */
function pickEvenly(moments: readonly number[], count: number): readonly number[] {
  const spacing = moments.length / count;
  return Array.from({ length: count }, (_, n) => moments[Math.floor((n + 0.5) * spacing)]!);
}

describe('one move', () => {
  const beginMs = 200;
  const move = { first: 0, last: 3, to: 'east' };
  const adds = Array.from({ length: 16 }, (_, n) => {
    const item = { at: 115 + n * 8, client: n % 2 };
    return n % 5 === 0
      ? { ...item, query: { shard: n % 4 } }
      : { ...item, command: { shard: n % 4, by: 1 } };
  });
  const schedule: GroupsSchedule = {
    ...benignGroups(['west', 'east'], 2, 400),
    abstractLog: true,
    quietMs: 4_000,
    load: [...adds, { at: beginMs, client: 9, group: 'west', command: moveCommand(move) }],
  };

  /**
   * Returns the virtual times of all events during the move. `entries` are those at which a server
   * applies one of the move's entries, and the event times just before them.
   */
  function momentsOf(seed: number) {
    const watch = movesFinish(shardView).watch();
    const entries = new Set<number>();
    const groups = new SimulatedGroups({
      schedule,
      seed,
      stateMachine(server) {
        const machine = shardedSums('west')(server);
        return {
          ...machine,
          apply(command, entry) {
            const isOfMove = jsonShardCodec.readOrder(command) !== undefined;
            if (isOfMove) entries.add([...moments].at(-1)!).add(groups.nowMs);
            return machine.apply(command, entry);
          },
        };
      },
      directions: shardDirections,
      groupsLaws: [{ name: 'None', sentence: '', watch: () => watch }],
    });
    groups.runUntil(beginMs);
    const moments = new Set([beginMs]);
    for (let hasBegun = false; !hasBegun || watch.isWaiting!();) {
      groups.step();
      moments.add(groups.nowMs);
      hasBegun ||= watch.isWaiting!();
    }
    return { moments: [...moments], entries: [...entries] };
  }

  const { moments, entries } = momentsOf(1);

  it('takes many steps', () => {
    expect(moments.length).toBeGreaterThan(50);
    expect(entries.length).toBeGreaterThan(10);
  });

  const faults: readonly Fault[] = [
    { kind: 'crash', server: 'leader' },
    { kind: 'crashAll', everyMs: 0 },
    { kind: 'isolate', server: 'leader' },
    { kind: 'pause', server: 'leader' },
  ];
  const cases = faults.flatMap((fault) => ['west', 'east'].map((group) => ({ fault, group })));

  it.each(sampleOf(cases, 3))(
    'survives $fault.kind in $group at any moment',
    ({ fault, group }) => {
      const candidates = fault.kind === 'crash' ? entries : pickEvenly(moments, 20);
      for (const at of triesAll ? candidates : pickEvenly(candidates, 2)) {
        const windows = [{ at, dur: 160, group, fault }];
        const run = playShards({ schedule: { ...schedule, windows }, seed: 1 });
        expect(run.violations, `at ${at} ms`).toEqual([]);
        expect(run.sometimes['a shard moved to another group'], `at ${at} ms`).toBe(4);
      }
    },
  );
});
