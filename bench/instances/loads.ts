/** The closed loops that a client runs on one system, and the checks of their results. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { sleep } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { machineCpuSeconds, processCpuSeconds, residentBytes, treeCpuSeconds } from '../cpuTime.js';
import { median } from '../percentile.js';
import type { Turn } from './charts.js';
import type { Raftchart } from './systems/raftchart.js';
import { range, type System, untilSuccess } from './systems/system.js';

export type Operation = 'event' | 'eventWithId' | 'largeEvent' | 'workflow';

export interface Round {
  readonly perSecond: number;
  readonly medianMs: number;
  /** The processor time of an operation in µs: in the servers, and together with the client. */
  readonly serverMicros: number;
  readonly totalMicros: number;
  /** How many processors all other processes of the machine have used meanwhile. */
  readonly otherCores: number;
}

export interface TimerFigures {
  /** How late the last timer has started its activity. */
  readonly lateMs: number;
  readonly cpuSeconds: number;
}

export interface IdleFigures {
  readonly loadedBytes: number;
  readonly restartedBytes: number;
  readonly restartSeconds: number;
  readonly restartCpuSeconds: number;
}

const turnstileCount = 1_000;
const turn: Turn = { type: 'turn' };
const linesPerKilobyte = 13;

/** Returns an event that adds the lines of an order to the context. */
function turnWithData(kilobytes: number): Turn {
  const lineOf = (n: number) => ({ article: randomUUID(), quantity: n, cents: 199 * n });
  return { ...turn, data: { lines: range(kilobytes * linesPerKilobyte).map(lineOf) } };
}

/** Runs `operation` for the numbers below `count`, with 64 in flight. */
async function repeat(count: number, operation: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await operation(next++);
  };
  await Promise.all(range(64).map(loop));
}

export class Loads {
  readonly #system: System;
  /** How many operations have begun. */
  readonly #counts = { small: 0, large: 0, workflows: 0 };

  constructor(system: System) {
    this.#system = system;
  }

  async round(operation: Operation, inFlight: number, durationMs: number): Promise<Round> {
    if (operation === 'largeEvent' && this.#counts.large === 0)
      await repeat(turnstileCount, () => this.#send('large', turnWithData(8)));
    if (this.#counts.small === 0) await repeat(turnstileCount, () => this.#send('small', turn));
    const latencies: number[] = [];
    const before = this.#usage();
    const startMs = performance.now();
    const loop = async (): Promise<void> => {
      for (let nowMs = startMs; nowMs < startMs + durationMs; nowMs = performance.now()) {
        await this.#run(operation);
        latencies.push(performance.now() - nowMs);
      }
    };
    await Promise.all(range(inFlight).map(loop));
    const seconds = (performance.now() - startMs) / 1_000;
    const after = this.#usage();
    const servers = after.servers - before.servers;
    const total = servers + after.client - before.client;
    return {
      perSecond: latencies.length / seconds,
      medianMs: median(latencies),
      serverMicros: (1e6 * servers) / latencies.length,
      totalMicros: (1e6 * total) / latencies.length,
      otherCores: Math.max(0, after.machine - before.machine - total) / seconds,
    };
  }

  /** Throws unless every turnstile has counted each event once, and every workflow is stored. */
  async verify(): Promise<void> {
    for (const size of ['small', 'large'] as const) {
      const count = this.#counts[size];
      await repeat(Math.min(count, turnstileCount), async (n) => {
        const { turns, lines = [] } = await this.#system.read(`${size}${n}`);
        assert.equal(turns, Math.ceil((count - n) / turnstileCount));
        assert.equal(lines.length, size === 'large' ? 8 * linesPerKilobyte : 0);
      });
    }
    assert.equal(await this.#system.countFinishedWorkflows(), this.#counts.workflows);
  }

  /** On raftchart: sets timers that are due together. Each starts an activity. */
  async timers(count: number): Promise<TimerFigures> {
    const system = this.#system as Raftchart;
    // Timers for tomorrow show how long it will take to set the others.
    const startMs = Date.now();
    await repeat(count / 4, (n) => system.setAlarm(`far${n}`, startMs + 86_400_000));
    const dueMs = Date.now() + 4 * (Date.now() - startMs) + 2_000;
    await repeat(count, (n) => system.setAlarm(`due${n}`, dueMs));
    assert.ok(Date.now() < dueMs, 'the timers came due before all were set');
    await sleep(dueMs - Date.now());
    const before = this.#usage();
    const haveRung = async (): Promise<void> =>
      assert.equal(await system.count({ machine: 'alarm', state: 'rung' }), count);
    await untilSuccess(system.processes, haveRung, 500);
    const cpuSeconds = this.#usage().servers - before.servers;
    const delays = await system.lateness();
    assert.equal(delays.filter((ms) => ms >= 0).length, count);
    return { lateMs: maxOf(delays), cpuSeconds };
  }

  /** On one raftchart server: creates instances of 2 kB, kills the server, and restarts it. */
  async idle(count: number): Promise<IdleFigures> {
    const system = this.#system as Raftchart;
    await repeat(count, (n) => system.send(`idle${n}`, turn));
    await repeat(count, (n) => system.send(`idle${n}`, turnWithData(2)));
    await sleep(2_000);
    const loadedBytes = residentBytes(system.processes[0]!.pid!);
    await system.kill();
    const startMs = performance.now();
    system.restart();
    await untilSuccess(system.processes, () => system.read('idle0'));
    await repeat(200, async (n) => {
      const { turns, lines } = await system.read(`idle${Math.floor((n * (count - 1)) / 199)}`);
      assert.deepEqual([turns, lines?.length], [2, 2 * linesPerKilobyte]);
    });
    const restartSeconds = (performance.now() - startMs) / 1_000;
    assert.equal(await system.count({ machine: 'turnstile' }), count);
    const restartedBytes = residentBytes(system.processes[0]!.pid!);
    return {
      loadedBytes,
      restartedBytes,
      restartSeconds,
      restartCpuSeconds: this.#usage().servers,
    };
  }

  async #run(operation: Operation): Promise<void> {
    if (operation === 'workflow')
      assert.equal(await this.#system.runWorkflow(`flow${this.#counts.workflows++}`), 3);
    else if (operation === 'largeEvent') await this.#send('large', turn);
    else await this.#send('small', turn, operation === 'event' ? undefined : randomUUID());
  }

  #send(size: 'small' | 'large', event: Turn, id?: string): Promise<unknown> {
    return this.#system.send(`${size}${this.#counts[size]++ % turnstileCount}`, event, id);
  }

  /** Returns the processor time so far, in seconds. */
  #usage(): Record<'servers' | 'client' | 'machine', number> {
    return {
      servers: treeCpuSeconds(this.#system.processes.map(({ pid }) => pid!)),
      client: processCpuSeconds([process.pid]),
      machine: machineCpuSeconds(),
    };
  }
}
