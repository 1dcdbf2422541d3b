import { expect, it } from 'vitest';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import { kvSimulation } from './playKv.js';

it('gives a group its id although its leader hangs at the startup of another group', () => {
  const groups = ['main', 'main/2', 'main/3'];
  const windows = [
    { at: 0, dur: 120_000, fault: { kind: 'stallDisk', server: 0 }, group: 'main/3' },
    { at: 20, dur: 2, fault: { kind: 'crash', server: 0 }, group: 'main' },
  ] as const;
  const schedule = { servers: 3, forMs: 14_000, groups, sites: [groups], windows };
  const simulation = kvSimulation({ schedule: { ...schedule, load: [], deviations: [] }, seed: 2 });
  let machine: any;
  const { violations } = simulateGroups({
    ...simulation,
    workload: (context) =>
      simulation.workload!({
        ...context,
        onStateMachine(group, id, stateMachine) {
          if (group === 'main') machine = stateMachine;
          context.onStateMachine(group, id, stateMachine);
        },
      }),
  });
  expect(violations).toEqual([]);
  expect(machine.shardStatus().identity?.id).toBeTypeOf('string');
});
