import { describe, expect, it } from 'vitest';
import { runningSum } from '../../properties/search/play.js';
import type { Law } from '../law.js';
import { Simulation } from '../simulation.js';
import { futuresOf } from './forkAnalysis.js';

/** An invariant whose violation depends only on which server happens to be elected. */
const neverThird: Law = {
  name: 'Never the third',
  sentence: 'The third server is never elected.',
  watch: () => ({
    sometimes: {},
    step: (server, { after }) =>
      server === 's3' && after.matches('leader') ? 's3 leads' : undefined,
  }),
};
const schedule = { servers: 3, forMs: 600, windows: [], load: [], deviations: [] };
const stateMachine = runningSum;

/** Finds a seed for which the third server is elected, and the time of that election. */
function findFailingSeed() {
  for (let seed = 1; ; seed++) {
    const run = new Simulation<number, number>({
      schedule,
      seed,
      stateMachine,
      laws: [neverThird],
    });
    run.finish();
    if (run.isBroken) return { seed, until: run.nowMs };
  }
}

describe('forks of a failing run', () => {
  const { seed, until } = findFailingSeed();
  const options = { schedule, seed, stateMachine, laws: [neverThird] };

  it('fail only sometimes from the start, and more often just before the end', () => {
    const progress = [...futuresOf(options, { of: 8, moments: 10, until })];
    const { moments } = progress.at(-1)!;
    expect(moments).toHaveLength(10);
    expect(moments[0]!.broken).toBeGreaterThan(0);
    expect(moments[0]!.broken).toBeLessThan(8);
    expect(moments.at(-1)!.at).toBeLessThan(until);
    const [early, late] = [moments.slice(0, 3), moments.slice(-1)].map(
      (points) => points.reduce((sum, { broken }) => sum + broken, 0) / points.length,
    );
    expect(late).toBeGreaterThan(early!);
  });

  it('are deterministic', () => {
    const [first, second] = [1, 2].map(() => [...futuresOf(options, { of: 3, moments: 4, until })]);
    expect(first).toEqual(second);
  });
});

describe('a fork with its own future', () => {
  const run = new Simulation<number, number>({ schedule, seed: 1, stateMachine });
  run.runUntil(150);
  const digestOf = (fork: Simulation<number, number>) => {
    fork.runUntil(600);
    return fork.result().digest;
  };

  it('shares the past of its run, then diverges, deterministically for each future', () => {
    const fork = run.fork({ future: 1 });
    expect(fork.result()).toEqual(run.result());
    const digests = [fork, run.fork({ future: 1 }), run.fork({ future: 2 }), run.fork()].map(
      digestOf,
    );
    expect(digests[0]).toBe(digests[1]);
    expect(new Set(digests).size).toBe(3);
    expect(digests[3]).toBe(digestOf(run));
  });

  it('keeps its future when it is forked again', () => {
    const fork = run.fork({ future: 7 });
    fork.runUntil(fork.nowMs + 100);
    const secondFork = fork.fork();
    expect(secondFork.result()).toEqual(fork.result());
    expect(digestOf(secondFork)).toBe(digestOf(fork));
  });
});
