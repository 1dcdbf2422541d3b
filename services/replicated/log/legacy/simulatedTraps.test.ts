/**
 * The traps that forbid nondeterministic platform calls in replicated machines, in the simulator.
 */
import { describe, expect, it } from 'vitest';
import { assign, setup } from 'xstate';
import { benign } from '../../../../sim/schedule.js';
import { simulate } from '../../../../sim/simulation.js';
import type { Instances } from '../../instances.js';
import { replicate } from '../../replicate.js';

const clockReader = setup({ types: { context: {} as { at: number } } }).createMachine({
  context: { at: 0 },
  on: { look: { actions: assign({ at: () => Date.now() }) } },
});
const command = { machine: 'dated', key: 'k', event: { type: 'look' } } as const;
const entry = { index: 1, term: 1, at: 1, random: () => 0 };

describe('the traps of replicated machines', () => {
  it('are on by default for a simulated state machine', () => {
    const [real, simulated] = [false, true].map((isSimulated) => {
      const make = replicate({ dated: clockReader }, isSimulated ? {} : { traps: false });
      return make('s1', { isSimulated }) as unknown as Instances;
    }) as [Instances, Instances];
    expect(() => real.apply(command, entry)).not.toThrow();
    expect(() => simulated.apply(command, entry)).toThrow('now()');
  });

  it('can be turned off in the simulator', () => {
    const make = replicate({ dated: clockReader }, { traps: false });
    const untrapped = make('s1', { isSimulated: true }) as unknown as Instances;
    expect(() => untrapped.apply(command, entry)).not.toThrow();
  });

  it('are triggered by the simulator, which passes isSimulated', () => {
    const environments: unknown[] = [];
    const machines = replicate({ dated: clockReader });
    simulate({
      schedule: benign(1, 100),
      stateMachine: (id, surroundings) => {
        environments.push(surroundings);
        return machines(id, surroundings);
      },
    });
    expect(environments).toEqual([{ isSimulated: true }]);
  });
});
