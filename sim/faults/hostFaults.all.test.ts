/** Tests of the faults of one host: its process, clock and disk. */
import { describe, expect, it } from 'vitest';
import { load, start } from '../../testSupport/runs/busyRun.js';
import { benign } from '../schedule.js';
import type { Simulation } from '../simulation.js';
import type { TraceEvent } from '../trace.js';
import type { Fault } from './fault.js';

type Cluster = Simulation<number, number>;

/** Starts a cluster under load from 600 ms on, with one fault at 700 ms. */
function startWithFault(fault: Fault, dur = 300, servers = 3): Cluster {
  const simulation = start({ ...benign(servers, 4_000), load });
  simulation.inject({ at: 700, dur, fault });
  return simulation;
}

function faultCounts(simulation: Cluster, { kind }: Fault): readonly number[] {
  const { fired, mattered } = simulation.result().faults[kind] ?? { fired: 0, mattered: 0 };
  return [fired, mattered];
}

/** Returns the servers that are down at each of these times. */
function downAt(simulation: Cluster, times: readonly number[]): string[] {
  return times.map((ms) => {
    simulation.runUntil(ms);
    return simulation
      .view()
      .flatMap(({ id, isUp }) => (isUp ? [] : [id]))
      .join();
  });
}

/** Returns the last index that a server has applied. */
function progressOf(simulation: Cluster, server = 1): number {
  return simulation.view()[server]!.lastApplied;
}

describe('a crash loop', () => {
  it('kills each process soon after it starts, except the last one', () => {
    const fault: Fault = { kind: 'crashLoop', server: 1, everyMs: 2 };
    const simulation = startWithFault(fault, 100);
    simulation.runUntil(699);
    const before = progressOf(simulation);
    let crashCount = 0;
    let wasUp = true;
    for (let ms = 700; ms < 800; ms += 0.25) {
      simulation.runUntil(ms);
      const { snapshot } = simulation.view()[1]!;
      if (wasUp && snapshot === undefined) crashCount++;
      wasUp = snapshot !== undefined;
    }
    expect(crashCount).toBeGreaterThan(0);
    simulation.runUntil(3_000);
    expect(progressOf(simulation)).toBeGreaterThan(before);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
  });
});

describe('crashAll', () => {
  it('with everyMs 0 takes all servers down at once', () => {
    const simulation = startWithFault({ kind: 'crashAll', everyMs: 0 }, 50);
    expect(downAt(simulation, [699, 701, 749, 751])).toEqual(['', 's1,s2,s3', 's1,s2,s3', '']);
  });

  it('otherwise takes one server down at a time, until its window ends', () => {
    const simulation = startWithFault({ kind: 'crashAll', everyMs: 10 }, 25);
    expect(downAt(simulation, [705, 715, 724, 726])).toEqual(['s1', 's2', 's3', '']);
  });
});

describe('a sluggish server', () => {
  it('lags behind, and catches up when the fault heals', () => {
    const fault: Fault = { kind: 'sluggish', server: 1, extraMs: 15 };
    const simulation = startWithFault(fault, 600);
    const lag: number[] = [];
    for (let ms = 705; ms < 1_290; ms += 5) {
      simulation.runUntil(ms);
      lag.push(progressOf(simulation, 0) - progressOf(simulation));
    }
    expect(Math.max(...lag)).toBeGreaterThan(0);
    simulation.runUntil(2_000);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
  });

  it('with no extra delay is unaffected', () => {
    const fault: Fault = { kind: 'sluggish', server: 1, extraMs: 0 };
    const simulation = startWithFault(fault);
    const baseline = start({ ...benign(3, 4_000), load });
    for (const run of [simulation, baseline]) run.runUntil(2_000);
    expect(faultCounts(simulation, fault)).toEqual([1, 0]);
    expect(simulation.result().digest).toBe(baseline.result().digest);
  });
});

describe('a stall', () => {
  it('falls between a transition and its effects', () => {
    const events: TraceEvent[] = [];
    const simulation = start({ ...benign(3, 4_000), load }).fork({
      onEvent: (event) => events.push(event),
    });
    const fault: Fault = { kind: 'stall', server: 0 };
    simulation.inject({ at: 700, dur: 150, fault });
    simulation.runUntil(849);
    const stalled = events.filter(({ at }) => at >= 700);
    const ownSteps = stalled.filter((event) => event.type === 'step' && event.server === 's1');
    // The server takes exactly one more step, whose effects are held back.
    expect(ownSteps).toHaveLength(1);
    expect(stalled.filter(({ cause }) => cause === ownSteps[0]!.number)).toEqual([]);
    simulation.runUntil(900);
    expect(events.some(({ at, cause }) => at >= 850 && cause === ownSteps[0]!.number)).toBe(true);
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
  });

  it('is survived even if the server crashes during it', () => {
    const simulation = startWithFault({ kind: 'stall', server: 0 }, 150);
    simulation.inject({ at: 760, dur: 10, fault: { kind: 'crash', server: 0 } });
    simulation.runUntil(3_000);
    expect(simulation.view().every(({ isUp }) => isUp)).toBe(true);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
  });
});

describe('a process that runs out of memory', () => {
  it('dies while applying a command, and applies it after the restart', () => {
    const fault: Fault = { kind: 'outOfMemory', server: 'leader' };
    const simulation = startWithFault(fault, 400);
    simulation.runUntil(750);
    expect(simulation.view().filter(({ isUp }) => !isUp)).toHaveLength(1);
    simulation.runUntil(4_000);
    expect(simulation.view().every(({ isUp }) => isUp)).toBe(true);
    expect(new Set([0, 1, 2].map((server) => progressOf(simulation, server))).size).toBe(1);
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
    // The dead process did not report an outcome to its client.
    expect(simulation.result().history.some(({ outcome }) => outcome === 'unknown')).toBe(true);
  });

  it('is unaffected while no command is applied', () => {
    const fault: Fault = { kind: 'outOfMemory', server: 1 };
    const simulation = start(benign(3, 2_000));
    simulation.inject({ at: 700, dur: 300, fault });
    expect(downAt(simulation, [999, 1_500])).toEqual(['', '']);
    expect(faultCounts(simulation, fault)).toEqual([1, 0]);
  });
});

describe('a disk that fails', () => {
  it('to write stops its server until it is repaired', () => {
    const fault: Fault = { kind: 'failWrite', server: 1 };
    const simulation = startWithFault(fault);
    simulation.runUntil(999);
    const behind = progressOf(simulation, 0) - progressOf(simulation);
    simulation.runUntil(3_000);
    expect(behind).toBeGreaterThan(0);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
  });

  it('to read keeps its server from starting until it is repaired', () => {
    const fault: Fault = { kind: 'failRead', server: 1 };
    const simulation = startWithFault(fault);
    simulation.runUntil(999);
    expect(simulation.view()[1]!.snapshot).toBeUndefined();
    simulation.runUntil(3_000);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
    expect(faultCounts(simulation, fault)).toEqual([1, 1]);
  });

  it('under two faults is repaired when both have healed', () => {
    const simulation = startWithFault({ kind: 'failSync', server: 1 }, 100);
    simulation.inject({ at: 750, dur: 250, fault: { kind: 'failSync', server: 1 } });
    simulation.runUntil(990);
    const behind = progressOf(simulation, 0) - progressOf(simulation);
    simulation.runUntil(3_000);
    expect(behind).toBeGreaterThan(2);
    expect(progressOf(simulation)).toBe(progressOf(simulation, 0));
  });
});

describe('an impatient server', () => {
  it('matters if it shortens a timer, and several campaign at the same time', () => {
    const run = startWithFault({ kind: 'impatient', server: 1 });
    run.runUntil(1_500);
    expect(faultCounts(run, { kind: 'impatient', server: 1 })).toEqual([1, 1]);
    const candidates = new Set<string>();
    const crash: Fault = { kind: 'crash', server: 'leader' };
    const cluster = startWithFault(crash, 500, 5);
    for (const server of [1, 2, 3, 4])
      cluster.inject({ at: 600, dur: 1_000, fault: { kind: 'impatient', server } });
    for (let ms = 700; ms < 1_000; ms++) {
      cluster.runUntil(ms);
      for (const { id, snapshot } of cluster.view())
        if (/candidate/iu.test(JSON.stringify(snapshot?.value ?? ''))) candidates.add(id);
    }
    expect(candidates.size).toBeGreaterThan(1);
  });
});

describe('a strobing clock', () => {
  it('is wrong half of the time, and correct afterwards', () => {
    const simulation = start({ ...benign(1, 4_000) });
    simulation.inject({
      at: 100,
      dur: 100,
      fault: { kind: 'strobe', server: 0, ms: 5_000, everyMs: 10 },
    });
    const times = [99, 105, 115, 125, 195, 201].map((ms) => {
      simulation.runUntil(ms);
      return Math.round((simulation.servers[0] as unknown as HasTime).time.wallMs % 100_000);
    });
    const [first] = times;
    expect(times.map((ms) => Math.floor((ms - first!) / 1_000))).toEqual([0, 5, 0, 5, 0, 0]);
  });
});

interface HasTime {
  readonly time: { readonly wallMs: number };
}
