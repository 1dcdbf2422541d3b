/** Tests that a run is a function of its schedule and seed. */
import { describe, expect, it } from 'vitest';
import {
  busySchedule,
  load,
  play,
  start,
  stateMachine,
  windows,
} from '../testSupport/runs/busyRun.js';
import { slow } from '../testSupport/sampling.js';
import type { Law } from './law.js';
import { record } from './recording.js';
import { benign } from './schedule.js';
import { Simulation, simulate } from './simulation.js';

describe('a run', () => {
  it('is identical for the same schedule and seed', slow, () => {
    expect(play(busySchedule)).toEqual(play(busySchedule));
  });

  it('differs for a different seed or schedule', slow, () => {
    const seeds = [1, 2, 3, 4, 5].map((seed) => play(busySchedule, seed).digest);
    const others = [
      { ...busySchedule, windows: [] },
      { ...busySchedule, load: [] },
      { ...busySchedule, servers: 5 },
    ];
    const digests = [...seeds, ...others.map((schedule) => play(schedule).digest)];
    expect(new Set(digests).size).toBe(8);
  });

  it('lasts as long as its schedule says, even when idle', () => {
    expect(play(benign(1, 60_000)).virtualMs).toBe(60_000);
    expect(play({ ...busySchedule, forMs: 1 }).events).toBe(0);
  });

  it('is the same whether it runs at once, by single steps or in time slices', slow, () => {
    const uninterrupted = play(busySchedule);
    const stepped = start(busySchedule);
    while (stepped.nowMs < 1_000) stepped.step();
    stepped.runUntil(busySchedule.forMs);
    expect(stepped.result()).toEqual(uninterrupted);

    const sliced = start(busySchedule);
    for (let ms = 0; ms <= busySchedule.forMs; ms += 7) sliced.runUntil(ms);
    sliced.runUntil(busySchedule.forMs);
    expect(sliced.result()).toEqual(uninterrupted);
  });

  it('is the same whether a fault is injected midway or scheduled from the start', slow, () => {
    const [first, ...rest] = windows;
    const simulation = start({ ...busySchedule, windows: rest });
    simulation.runUntil(650);
    simulation.inject(first!);
    simulation.runUntil(busySchedule.forMs);
    expect(simulation.result()).toEqual(play(busySchedule));
  });

  it('is not affected by inspection', slow, () => {
    const simulation = start(busySchedule);
    while (simulation.nowMs < 1_500) {
      simulation.view();
      simulation.result();
      simulation.step();
    }
    simulation.runUntil(busySchedule.forMs);
    expect(simulation.result().digest).toBe(play(busySchedule).digest);
  });
});

describe('a client request', () => {
  it('is recorded in the history with its outcome', () => {
    const { history } = play({ ...benign(3, 2_000), load });
    expect(history.map(({ input }) => input)).toEqual(load.map(({ command }) => command));
    let total = 0;
    for (const { input, output, called, returned, outcome } of history) {
      total += input as number;
      expect([outcome, output]).toEqual(['done', total]);
      expect(returned!).toBeGreaterThan(called);
    }
  });

  it('is notDone without a leader, and a read returns the current state', () => {
    const requests = [
      { at: 10, client: 0, command: 1 },
      { at: 1_000, client: 0 },
      { at: 1_100, client: 0, command: 1 },
    ];
    const { history } = play({ ...benign(3, 2_000), load: requests });
    expect(history.map(({ outcome, output }) => [outcome, output])).toEqual([
      ['notDone', undefined],
      ['done', 0],
      ['done', 1],
    ]);
  });
});

describe('every event', () => {
  it('follows and references its cause, unless it is an external event', () => {
    const { trace } = record({ schedule: busySchedule, seed: 1, stateMachine });
    const byNumber = new Map(trace.map((event) => [event.number, event]));
    expect(trace.length).toBeGreaterThan(200);
    const rootEvents = new Set(['Restart', 'timer.election', 'fault', 'asked']);
    for (const event of trace) {
      const { number, cause, at, type } = event;
      expect(cause).toBeLessThan(number);
      const causeEvent = byNumber.get(cause);
      const name = type === 'step' ? event.event : type;
      if (causeEvent === undefined) expect([cause, rootEvents.has(name)], name).toEqual([0, true]);
      else expect(causeEvent.at).toBeLessThanOrEqual(at);
    }
  });
});

describe('an invariant', () => {
  /** Returns an invariant that is violated at the `count`th server step. */
  function brokenAtStep(count: number): Law {
    return {
      name: 'Brevity',
      sentence: 'No run is long.',
      watch() {
        let steps = 0;
        const sometimes = { 'a step was taken': 0 };
        return {
          sometimes,
          step() {
            sometimes['a step was taken'] = ++steps;
            return steps === count ? `step ${steps}` : undefined;
          },
        };
      },
    };
  }

  it('ends the run when violated, and is reported with the time and the server', () => {
    const options = { schedule: busySchedule, stateMachine, laws: [brokenAtStep(50)] };
    const simulation = new Simulation(options);
    simulation.runUntil(busySchedule.forMs);
    const { ok, violations, virtualMs, sometimes } = simulation.result();
    expect(ok).toBe(false);
    expect(simulation.isBroken).toBe(true);
    const { law, detail, at, server } = violations[0]!;
    expect([law, detail, at]).toEqual(['Brevity', 'step 50', virtualMs]);
    expect(server).toMatch(/^s[123]$/);
    expect(sometimes).toEqual({ 'a step was taken': 50 });
    expect(simulation.step()).toBe(false);
  });

  it('does not affect the run while it holds', slow, () => {
    const watched = simulate({
      schedule: busySchedule,
      seed: 1,
      stateMachine,
      laws: [brokenAtStep(-1)],
    });
    expect(watched.ok).toBe(true);
    expect(watched.digest).toBe(play(busySchedule).digest);
  });

  it('gets a fresh checker in every run', () => {
    const options = { schedule: busySchedule, stateMachine, laws: [brokenAtStep(50)] };
    expect(simulate(options).violations).toEqual(simulate(options).violations);
  });
});
