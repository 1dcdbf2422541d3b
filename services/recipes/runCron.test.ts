import { describe, expect, it } from 'vitest';
import { type Cron, cron } from './cron.js';
import { beginningMs } from './events.fixture.js';
import { every, type Run, type RunCronOptions, runCron, type Work } from './runCron.js';
import { type Program, SimulatedFronts } from './simulatedFronts.fixture.js';

function start(program: Program, work: Work, options: Partial<RunCronOptions> = {}) {
  const { clock } = program;
  const usual = { schedule: every(500), clock, leaseMs: 600 };
  return runCron(program.logic<Cron>('cron'), work, { ...usual, ...options });
}

/** Starts two runners of the same job, and records every run. */
function twoAt(
  world: SimulatedFronts,
  work: (program: Program, run: Run) => Promise<void> | void,
  options: Partial<RunCronOptions> = {},
) {
  const programs = [world.program(), world.program()] as const;
  const runs: { readonly by: Program; readonly tick: number; readonly token: number }[] = [];
  const done = programs.map((program) =>
    start(
      program,
      async (run) => {
        runs.push({ by: program, tick: run.tickMs - beginningMs, token: run.token });
        await work(program, run);
      },
      options,
    ),
  );
  return { programs, runs, done };
}

const nothing = () => {};

describe('a job', () => {
  it('runs at each tick, on one server', async () => {
    const world = new SimulatedFronts({ cron });
    const { runs } = twoAt(world, nothing);
    await world.runUntil(4_200);
    const ticks = runs.map(({ tick }) => tick);
    const all = [500, 1_000, 1_500, 2_000, 2_500, 3_000, 3_500, 4_000];
    // The job is created by the first command after a leader is elected.
    expect(ticks).toEqual(all.slice(-ticks.length));
    expect(ticks.length).toBeGreaterThan(5);
  });

  it('continues when a runner dies, and does not repeat its tick', async () => {
    const world = new SimulatedFronts({ cron });
    const { programs, runs } = twoAt(world, (program, { tickMs }) => {
      if (tickMs === beginningMs + 2_000) program.die();
    });
    await world.runUntil(5_200);
    const at2000 = runs.filter(({ tick }) => tick === 2_000);
    expect(at2000).toHaveLength(1);
    const later = runs.filter(({ tick }) => tick > 2_000);
    expect(later.every(({ by }) => by !== at2000[0]!.by && programs.includes(by))).toBe(true);
    // Ticks that came due while the dead runner held the lease are covered by one run.
    expect(later.map(({ tick }) => tick)).toEqual([2_500, 3_000, 3_500, 4_000, 4_500, 5_000]);
  });

  it('repeats the tick of a dead runner under a new token with atLeastOnce', async () => {
    const world = new SimulatedFronts({ cron });
    let hasDied = false;
    const kill = (program: Program, { tickMs }: Run) => {
      if (hasDied || tickMs !== beginningMs + 2_000) return;
      hasDied = true;
      program.die();
    };
    const { runs } = twoAt(world, kill, { delivery: 'atLeastOnce' });
    await world.runUntil(4_200);
    const [first, again, ...more] = runs.filter(({ tick }) => tick === 2_000);
    expect(more).toEqual([]);
    expect(again!.by).not.toBe(first!.by);
    expect(again!.token).toBe(first!.token + 1);
  });

  it('repeats a tick whose work threw with atLeastOnce', async () => {
    const world = new SimulatedFronts({ cron });
    const [one, other] = [world.program(), world.program()];
    let failedMs = 0;
    const fail = ({ tickMs }: Run) => {
      failedMs = tickMs;
      return Promise.reject(new Error('broken'));
    };
    const failed = expect(start(one, fail, { delivery: 'atLeastOnce' })).rejects.toThrow('broken');
    await world.runUntil(600);
    const runs: Run[] = [];
    void start(other, (run) => void runs.push(run), { delivery: 'atLeastOnce' });
    await world.runUntil(3_000);
    await failed;
    expect(runs[0]).toMatchObject({ token: 2, tickMs: failedMs });
  });

  it('declines a tick whose claim was in flight when the runner was aborted', async () => {
    const world = new SimulatedFronts({ cron });
    const [one, other] = [world.program(), world.program()];
    const ticks: (number | string)[] = [];
    const told = new AbortController();
    const schedule = every(2_000);
    const work = (by: string) => (run: Run) => void ticks.push(run.tickMs - beginningMs, by);
    const long = { schedule, leaseMs: 60_000 };
    const ended = start(one, work('one'), { ...long, signal: told.signal });
    // The claim has been sent, and its response has not arrived.
    await world.runUntil(2_003);
    told.abort(new Error('enough'));
    await world.runUntil(2_100);
    await ended;
    void start(other, work('other'), long);
    await world.runUntil(3_500);
    expect(ticks).toEqual([2_000, 'other']);
  });

  it('covers missed ticks with one run, or skips them', async () => {
    const ticksOf = async (missed: 'once' | 'skip') => {
      const down = { at: 1_700, dur: 1_500, fault: { kind: 'crashAll', everyMs: 0 } } as const;
      const world = new SimulatedFronts({ cron }, { windows: [down] });
      const { runs } = twoAt(world, nothing, { missed, graceMs: 100, leaseMs: 300 });
      await world.runUntil(5_700);
      return runs.map(({ tick }) => tick).filter((tick) => tick > 1_500);
    };
    const once = await ticksOf('once');
    expect(once[0]).toBe(2_000);
    expect(once.slice(-2)).toEqual([5_000, 5_500]);
    // A claim sent during the outage covers only the ticks that were due then.
    expect(once.filter((tick) => tick < 3_500).length).toBeLessThanOrEqual(2);
    const skip = await ticksOf('skip');
    expect(skip[0]).toBeGreaterThan(2_500);
    expect(skip.slice(-2)).toEqual([5_000, 5_500]);
  });

  it('never overlaps with itself, however long a run takes', async () => {
    const world = new SimulatedFronts({ cron });
    let [atWork, most] = [0, 0];
    const { runs } = twoAt(world, async (program) => {
      most = Math.max(most, ++atWork);
      await new Promise<void>((resolve) => program.clock.schedule(1_200, resolve));
      atWork--;
    });
    await world.runUntil(8_000);
    expect(most).toBe(1);
    expect(runs.length).toBeGreaterThan(3);
  });

  it('waits for log time where a server’s own clock is ahead', async () => {
    const world = new SimulatedFronts({ cron });
    const { programs, runs } = twoAt(world, nothing);
    programs[0].time.jump(400, nothing);
    const seen: number[] = [];
    await world.runUntil(4_200, () => {
      if (runs.length > seen.length) seen.push(world.nowMs - runs.at(-1)!.tick);
    });
    expect(runs.length).toBeGreaterThan(5);
    expect(Math.min(...seen)).toBeGreaterThanOrEqual(0);
  });

  it('resolves on abort, and rejects if its work throws', async () => {
    const world = new SimulatedFronts({ cron });
    const [one, other] = [world.program(), world.program()];
    const told = new AbortController();
    const calm = start(one, nothing, { signal: told.signal });
    await world.runUntil(1_200);
    told.abort(new Error('enough'));
    await calm;
    const fail = () => Promise.reject(new Error('broken'));
    const failed = expect(start(other, fail)).rejects.toThrow('broken');
    await world.runUntil(3_000);
    await failed;
  });

  it('has ticks that depend only on the period and offset', () => {
    expect(every(1_000).next(2_000)).toBe(3_000);
    expect(every(1_000).next(2_999)).toBe(3_000);
    expect(every(1_000, 250).next(3_000)).toBe(3_250);
    expect(() => every(0)).toThrow('every: 0');
  });
});
