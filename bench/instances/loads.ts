/** The closed loops that a client runs on one system, and the checks of their results. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { sleep } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { machineCpuSeconds, processCpuSeconds, residentBytes, treeCpuSeconds } from '../cpuTime.js';
import { median } from '../percentile.js';
import {
  lineOf,
  linesOf,
  linesPerKilobyte,
  type Operation,
  type PopulationName,
  populations,
  turn,
  turnWithData,
} from './operations.js';
import type { Raftchart } from './systems/raftchart.js';
import { range, type System, untilSuccess } from './systems/system.js';

export interface Round {
  readonly perSecond: number;
  readonly medianMs: number;
  /** The processor time of an operation or child in µs: in the servers, and with the client. */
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

/** Runs `operation` for the numbers below `count`, with 64 in flight. */
async function repeat(count: number, operation: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await operation(next++);
  };
  await Promise.all(range(64).map(loop));
}

function countOf(operation: Operation, latencies: readonly number[]): number {
  return latencies.length * (operation.kind === 'children' ? operation.width : 1);
}

export class Loads {
  readonly #system: System;
  /** How many operations have begun. */
  readonly #counts = { workflows: 0, batches: 0, orders: 0 };
  /** How many events each population has been sent. */
  readonly #eventCounts = new Map<PopulationName, number>();
  /** The input of all starts, since creating one costs a good part of a start. */
  #lines: readonly object[] = [];

  constructor(system: System) {
    this.#system = system;
  }

  async round(operation: Operation, inFlight: number, durationMs: number): Promise<Round> {
    await this.prepare(operation);
    const before = this.#usage();
    const startMs = performance.now();
    const latencies = await this.#runFor(operation, inFlight, durationMs);
    const seconds = (performance.now() - startMs) / 1_000;
    const after = this.#usage();
    const servers = after.servers - before.servers;
    const total = servers + after.client - before.client;
    const count = countOf(operation, latencies);
    return {
      perSecond: latencies.length / seconds,
      medianMs: median(latencies),
      serverMicros: (1e6 * servers) / count,
      totalMicros: (1e6 * total) / count,
      otherCores: Math.max(0, after.machine - before.machine - total) / seconds,
    };
  }

  /** Creates the instances or the input that an operation needs, unless they exist. */
  async prepare(operation: Operation): Promise<void> {
    if (operation.kind === 'event' && !this.#eventCounts.has(operation.to))
      await repeat(populations[operation.to].count, () => this.#send(operation.to));
    if (operation.kind === 'start') this.#lines = linesOf(operation.kilobytes);
  }

  /** Runs a prepared operation. Returns how many operations or children have ended. */
  async turn(operation: Operation, inFlight: number, durationMs: number): Promise<number> {
    return countOf(operation, await this.#runFor(operation, inFlight, durationMs));
  }

  /** Returns the processor time of the servers and the client so far, in seconds. */
  cpuSeconds(): Promise<number> {
    const { servers, client } = this.#usage();
    return Promise.resolve(servers + client);
  }

  /** Returns the resident memory of all servers. */
  residentBytes(): Promise<number> {
    const sizes = this.#system.processes.map(({ pid }) => residentBytes(pid!));
    return Promise.resolve(sizes.reduce((sum, bytes) => sum + bytes));
  }

  /** Throws unless every turnstile has counted each event once, and everything else is stored. */
  async verify(): Promise<void> {
    for (const [name, eventCount] of this.#eventCounts) {
      const { count, kilobytes, appends, isIndexed } = populations[name];
      await repeat(count, async (n) => {
        const { turns, lines = [] } = await this.#system.read(`${name}${n}`, isIndexed);
        assert.equal(turns, Math.ceil((eventCount - n) / count));
        assert.equal(lines.length, kilobytes * linesPerKilobyte + (appends ? turns - 1 : 0));
      });
    }
    const { orders } = this.#counts;
    if (orders > 0)
      assert.equal(await (this.#system as Raftchart).count({ machine: 'order' }), orders);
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

  /** Returns the latency of each operation, in ms. */
  async #runFor(operation: Operation, inFlight: number, durationMs: number): Promise<number[]> {
    const latencies: number[] = [];
    const startMs = performance.now();
    const loop = async (): Promise<void> => {
      for (let nowMs = startMs; nowMs < startMs + durationMs; nowMs = performance.now()) {
        await this.#run(operation);
        latencies.push(performance.now() - nowMs);
      }
    };
    await Promise.all(range(inFlight).map(loop));
    return latencies;
  }

  async #run(operation: Operation): Promise<void> {
    const [system, counts] = [this.#system as Raftchart, this.#counts];
    if (operation.kind === 'event')
      await this.#send(operation.to, operation.hasId ? randomUUID() : undefined);
    else if (operation.kind === 'workflow')
      assert.equal(await system.runWorkflow(`flow${counts.workflows++}`), 3);
    else if (operation.kind === 'start')
      await system.startOrder(`order${counts.orders++}`, this.#lines);
    else
      assert.equal(
        await system.runBatch(`batch${counts.batches++}`, operation.width),
        operation.width,
      );
  }

  /** Sends an event to the next instance of a population. Its first event brings the lines. */
  #send(name: PopulationName, id?: string): Promise<unknown> {
    const { count, kilobytes, hasDates, appends, isIndexed } = populations[name];
    const n = this.#eventCounts.get(name) ?? 0;
    this.#eventCounts.set(name, n + 1);
    const later = appends ? { ...turn, line: lineOf(n) } : turn;
    const event = n < count ? turnWithData(kilobytes, hasDates) : later;
    return this.#system.send(`${name}${n % count}`, event, id, isIndexed);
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
