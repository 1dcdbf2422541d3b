import { describe, expect, it } from 'vitest';
import { parseOptions } from './killOptions.js';

describe('the options', () => {
  it('have defaults', () => {
    expect(parseOptions([])).toEqual({
      runs: [
        'faults',
        'members',
        'shards',
        'big-values',
        'slow-syncs',
        'clock-jumps',
        'busy-loops',
      ],
      kills: 3,
      rounds: 20,
      repeats: 3,
      seconds: 3,
      changeSeconds: 60,
      seed: 1,
      pauseMs: 5,
      minutes: 60,
    });
  });

  it('are parsed from the arguments', () => {
    const args = ['--rounds', '2', '--repeats=0', '--seconds=1', '--seed=7', '--pause=0'];
    const changes = ['--members', '--change-seconds=600'];
    const cases = ['--case=slow-syncs', '--case', 'faults', '--kills=1'];
    expect(parseOptions([...args, ...cases, ...changes])).toEqual({
      runs: ['faults', 'members', 'slow-syncs'],
      kills: 1,
      rounds: 2,
      repeats: 0,
      seconds: 1,
      changeSeconds: 600,
      seed: 7,
      pauseMs: 0,
      minutes: 60,
    });
  });

  it('are rejected with a message that names the valid values', () => {
    expect(parseOptions(['--rounds=many'])).toBe(
      "--rounds takes a whole number from 0 to 1000, not 'many'",
    );
    expect(parseOptions(['--seconds=0'])).toMatch(/^--seconds takes/u);
    expect(parseOptions(['--round=3'])).toMatch(/--round/u);
    expect(parseOptions(['--case=slow'])).toBe(
      '--case takes one of faults, members, shards, big-values, slow-syncs, clock-jumps, ' +
        "busy-loops, soak, not 'slow'",
    );
  });
});
