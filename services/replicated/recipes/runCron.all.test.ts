import { firstValueFrom, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { beginningMs } from '../testSupport/events.fixture.js';
import {
  flushPromises,
  type Program,
  SimulatedClients,
} from '../testSupport/simulatedClients.fixture.js';
import { type Cron, cron } from './cron.js';
import { type CronCall, every, type RunCronOptions, runCron, type Work } from './runCron.js';

function start(program: Program, work: Work, options: Partial<RunCronOptions> = {}) {
  const { clock } = program;
  const defaults = { schedule: every(500), clock, leaseMs: 600 };
  return runCron(program.logic<Cron>('cron'), work, { ...defaults, ...options });
}

/** Starts two runners of the same job, and records every run. */
function startTwoRunners(
  cluster: SimulatedClients,
  work: (program: Program, run: CronCall) => Promise<void> | void,
  options: Partial<RunCronOptions> = {},
) {
  const programs = [cluster.program(), cluster.program()] as const;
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

const noop = () => {};

describe('a job', () => {
  it('runs at each tick, on one server', async () => {
    const cluster = new SimulatedClients({ cron });
    const { runs } = startTwoRunners(cluster, noop);
    await cluster.runUntil(4_200);
    const ticks = runs.map(({ tick }) => tick);
    const all = [500, 1_000, 1_500, 2_000, 2_500, 3_000, 3_500, 4_000];
    // The job is created by the first command after a leader is elected.
    expect(ticks).toEqual(all.slice(-ticks.length));
    expect(ticks.length).toBeGreaterThan(5);
  });

  it('continues when a runner dies, and does not repeat its tick with atMostOnce', async () => {
    const cluster = new SimulatedClients({ cron });
    const kill = (program: Program, { tickMs }: CronCall) => {
      if (tickMs === beginningMs + 2_000) program.kill();
    };
    const { programs, runs } = startTwoRunners(cluster, kill, { delivery: 'atMostOnce' });
    await cluster.runUntil(5_200);
    const at2000 = runs.filter(({ tick }) => tick === 2_000);
    expect(at2000).toHaveLength(1);
    const later = runs.filter(({ tick }) => tick > 2_000);
    expect(later.every(({ by }) => by !== at2000[0]!.by && programs.includes(by))).toBe(true);
    // Ticks that came due while the dead runner held the lease are covered by one run.
    expect(later.map(({ tick }) => tick)).toEqual([2_500, 3_000, 3_500, 4_000, 4_500, 5_000]);
  });

  it.each([
    [{}, 4],
    [{ missed: 'skip', graceMs: 1_000 }, 2],
    [{ delivery: 'atLeastOnce' }, 6],
  ] as const)(
    'with %j loses %i of six runners to a tick that kills them',
    async (options, count) => {
      const cluster = new SimulatedClients({ cron });
      const ticks: number[] = [];
      for (const program of Array.from({ length: 6 }, () => cluster.program())) {
        const work = ({ tickMs }: CronCall) => {
          ticks.push(tickMs - beginningMs);
          if (ticks.at(-1) === 2_000) program.kill();
        };
        void start(program, work, options);
      }
      await cluster.runUntil(7_200);
      expect(ticks.filter((tick) => tick === 2_000)).toHaveLength(count);
      expect(ticks.at(-1)).toBe(count < 6 ? 7_000 : 2_000);
    },
  );

  it.each([
    ['does not repeat a tick whose work throws', false],
    ['repeats a tick whose work the end of its runner aborts', true],
  ])('%s', async (_, isAborted) => {
    const cluster = new SimulatedClients({ cron });
    const [controller, ticks] = [new AbortController(), [] as number[]];
    const fail = ({ tickMs, signal }: CronCall) => {
      ticks.push(tickMs);
      if (isAborted) controller.abort();
      throw signal.reason ?? new Error('broken');
    };
    const ended = start(cluster.program(), fail, { signal: controller.signal }).catch(String);
    await cluster.runUntil(1_200);
    void start(cluster.program(), ({ tickMs }) => ticks.push(tickMs));
    await cluster.runUntil(3_000);
    expect(await ended).toBe(isAborted ? undefined : 'Error: broken');
    expect(ticks[1]! - ticks[0]!).toBe(isAborted ? 0 : 500);
  });

  it.each([undefined, 'atLeastOnce'] as const)(
    'repeats the tick of a dead runner under a new token with the delivery %s',
    async (delivery) => {
      const cluster = new SimulatedClients({ cron });
      let hasDied = false;
      const kill = (program: Program, { tickMs }: CronCall) => {
        if (hasDied || tickMs !== beginningMs + 2_000) return;
        hasDied = true;
        program.kill();
      };
      const { runs } = startTwoRunners(cluster, kill, { delivery });
      await cluster.runUntil(4_200);
      const [first, again, ...more] = runs.filter(({ tick }) => tick === 2_000);
      expect(more).toEqual([]);
      expect(again!.by).not.toBe(first!.by);
      expect(again!.token).toBe(first!.token + 1);
    },
  );

  it.each([
    ['returns', undefined],
    ['notices the loss and returns', undefined],
    ['stops its runner', undefined],
    ['throws', undefined],
  ] as const)(
    'does not repeat a tick whose work blocks beyond its lease and %s (delivery: %s)',
    async (ending, delivery) => {
      const cluster = new SimulatedClients({ cron });
      const [program, controller] = [cluster.program(), new AbortController()];
      const [ticks, blocked] = [[] as number[], new Subject<void>()];
      const note = ({ tickMs }: CronCall) => ticks.push(tickMs - beginningMs);
      const work = async (run: CronCall) => {
        if (note(run) > 1) return;
        program.pause();
        await firstValueFrom(blocked);
        if (ending === 'stops its runner') controller.abort();
        if (ending === 'throws') throw new Error('broken');
      };
      const options = { schedule: every(2_000), delivery };
      const ended = start(program, work, { ...options, signal: controller.signal }).catch(String);
      await cluster.runUntil(4_500);
      if (ending.startsWith('notices')) program.resume();
      blocked.next();
      await flushPromises();
      program.resume();
      await cluster.runUntil(5_000);
      void start(cluster.program(), note, options);
      await cluster.runUntil(6_500);
      controller.abort();
      expect(ticks).toEqual([2_000, 4_000, 6_000]);
      expect(await ended).toBe(ending === 'throws' ? 'Error: broken' : undefined);
    },
  );

  it.each([3_000, 4_200])(
    'skips its finished tick if a repetition dies at %i ms',
    async (diesMs) => {
      const cluster = new SimulatedClients({ cron });
      const [alice, bob] = [cluster.program(), cluster.program()];
      const [ticks, blocked] = [[] as number[], new Subject<void>()];
      const options = { schedule: every(2_000) };
      const work = async ({ tickMs }: CronCall) => {
        if (ticks.push(tickMs - beginningMs) > 1) return;
        alice.pause();
        await firstValueFrom(blocked);
      };
      void start(alice, work, options);
      await cluster.runUntil(diesMs);
      const repeated: number[] = [];
      void start(bob, ({ tickMs }) => repeated.push(tickMs - beginningMs) && bob.kill(), options);
      await cluster.runUntil(diesMs + 300);
      blocked.next();
      alice.resume();
      await cluster.runUntil(6_500);
      expect([ticks, repeated]).toEqual([[2_000, 4_000, 6_000], [2_000]]);
    },
  );

  it('repeats a tick whose work threw with atLeastOnce', async () => {
    const cluster = new SimulatedClients({ cron });
    const [alice, bob] = [cluster.program(), cluster.program()];
    let failedMs = 0;
    const fail = ({ tickMs }: CronCall) => {
      failedMs = tickMs;
      return Promise.reject(new Error('broken'));
    };
    const failed = expect(start(alice, fail, { delivery: 'atLeastOnce' })).rejects.toThrow(
      'broken',
    );
    await cluster.runUntil(600);
    const runs: CronCall[] = [];
    void start(bob, (run) => void runs.push(run), { delivery: 'atLeastOnce' });
    await cluster.runUntil(3_000);
    await failed;
    expect(runs[0]).toMatchObject({ token: 2, tickMs: failedMs });
  });

  it('declines a tick whose claim was in flight when the runner was aborted', async () => {
    const cluster = new SimulatedClients({ cron });
    const [alice, bob] = [cluster.program(), cluster.program()];
    const ticks: (number | string)[] = [];
    const abortController = new AbortController();
    const schedule = every(2_000);
    const work = (by: string) => (run: CronCall) => void ticks.push(run.tickMs - beginningMs, by);
    const long = { schedule, leaseMs: 60_000 };
    const ended = start(alice, work('one'), { ...long, signal: abortController.signal });
    // The claim has been sent, and its response has not arrived.
    await cluster.runUntil(2_003);
    abortController.abort(new Error('enough'));
    await cluster.runUntil(2_100);
    await ended;
    void start(bob, work('other'), long);
    await cluster.runUntil(3_500);
    expect(ticks).toEqual([2_000, 'other']);
  });

  it('covers missed ticks with one run, or skips them', async () => {
    const ticksOf = async (missed: 'once' | 'skip') => {
      const outage = { at: 1_700, dur: 1_500, fault: { kind: 'crashAll', everyMs: 0 } } as const;
      const cluster = new SimulatedClients({ cron }, { windows: [outage] });
      const { runs } = startTwoRunners(cluster, noop, { missed, graceMs: 100, leaseMs: 300 });
      await cluster.runUntil(5_700);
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
    const cluster = new SimulatedClients({ cron });
    let [running, runningMax] = [0, 0];
    const { runs } = startTwoRunners(cluster, async (program) => {
      runningMax = Math.max(runningMax, ++running);
      await new Promise<void>((resolve) => program.clock.schedule(1_200, resolve));
      running--;
    });
    await cluster.runUntil(8_000);
    expect(runningMax).toBe(1);
    expect(runs.length).toBeGreaterThan(3);
  });

  it('waits for log time where a server’s own clock is ahead', async () => {
    const cluster = new SimulatedClients({ cron });
    const { programs, runs } = startTwoRunners(cluster, noop);
    programs[0].time.jump(400, noop);
    const delaysMs: number[] = [];
    await cluster.runUntil(4_200, () => {
      if (runs.length > delaysMs.length) delaysMs.push(cluster.nowMs - runs.at(-1)!.tick);
    });
    expect(runs.length).toBeGreaterThan(5);
    expect(Math.min(...delaysMs)).toBeGreaterThanOrEqual(0);
  });

  it('resolves on abort, and rejects if its work throws', async () => {
    const cluster = new SimulatedClients({ cron });
    const [alice, bob] = [cluster.program(), cluster.program()];
    const abortController = new AbortController();
    const aborted = start(alice, noop, { signal: abortController.signal });
    await cluster.runUntil(1_200);
    abortController.abort(new Error('enough'));
    await aborted;
    const fail = () => Promise.reject(new Error('broken'));
    const failed = expect(start(bob, fail)).rejects.toThrow('broken');
    await cluster.runUntil(3_000);
    await failed;
  });

  it('has ticks that depend only on the period and offset', () => {
    expect(every(1_000).next(2_000)).toBe(3_000);
    expect(every(1_000).next(2_999)).toBe(3_000);
    expect(every(1_000, 250).next(3_000)).toBe(3_250);
    expect(() => every(0)).toThrow('every: 0');
  });
});
