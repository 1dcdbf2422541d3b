/**
 * Uses strace to record when servers sync their data (`fsync`, `fdatasync`, or a write to an
 * `O_DSYNC` descriptor), and matches the syncs with client writes. Also reads disk flush counts.
 */
import { constants, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { spawnLogged } from '../harness/processes.js';

/** A time interval, in fractional ms since the Unix epoch. */
export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

/** Counts the writes during which at least `serversMin` servers began and completed a sync. */
export function countSyncedWrites(
  writes: readonly Interval[],
  syncs: readonly (readonly Interval[])[],
  serversMin: number,
): number {
  const countSyncedServers = (write: Interval) =>
    syncs.filter((serverSyncs) => serverSyncs.some((sync) => isWithin(sync, write))).length;
  return writes.filter((write) => countSyncedServers(write) >= serversMin).length;
}

/** Tolerance for clock differences between processes and for rounding to microseconds. */
const toleranceMs = 0.05;

function isWithin(inner: Interval, outer: Interval): boolean {
  return inner.startMs >= outer.startMs - toleranceMs && inner.endMs <= outer.endMs + toleranceMs;
}

/** How many changes of `Date.now()` to observe. One is too few, since it may be noticed late. */
const clockSampleCount = 10;

/**
 * Returns the offset from `performance.now()` to Unix time, with sub-millisecond precision, by
 * watching `Date.now()` tick. A tick that is seen late gives too small an offset, so the maximum is
 * used.
 */
export function wallClockOffsetMs(): number {
  return maxOf(Array.from({ length: clockSampleCount }, offsetAtNextTick));
}

function offsetAtNextTick(): number {
  const startMs = Date.now();
  let now = startMs;
  while (now === startMs) now = Date.now();
  return now - performance.now();
}

/** A trace in progress, with one strace process per server. */
export interface SyncTrace {
  /** Stops tracing, and returns the syncs of each server. */
  stop(): Promise<Interval[][]>;
}

const tracedSyscalls = 'fsync,fdatasync,pwrite64,pwritev,pwritev2';
const attachTimeoutMs = 5000;

/** Attaches strace to each process. Returns undefined if strace is missing or not permitted. */
export async function traceSyncs(
  pids: readonly number[],
  folder: string,
): Promise<SyncTrace | undefined> {
  const tracers: ManagedProcess[] = [];
  const tracePath = (pid: number) => join(folder, `syncs-${pid}.trace`);
  const stop = () => Promise.all(tracers.map((tracer) => tracer.kill('SIGINT')));
  try {
    for (const pid of pids) {
      const straceOptions = ['-f', '-ttt', '-T', '-s', '0', '-e', `trace=${tracedSyscalls}`];
      const args = [...straceOptions, '-o', tracePath(pid), '-p', `${pid}`];
      const tracer = spawnLogged(['strace', ...args], join(folder, `strace-${pid}.log`));
      tracers.push(tracer);
      await tracer.waitForOutput(/ attached/u, attachTimeoutMs);
    }
  } catch {
    await stop();
    return undefined;
  }
  return {
    async stop() {
      await stop();
      return pids.map((pid) =>
        parseSyncs(readFileSync(tracePath(pid), 'utf8'), dsyncDescriptorsOf(pid)),
      );
    },
  };
}

/**
 * Parses the successful syncs from the output of `strace -f -ttt -T`. Writes to `dsyncDescriptors`
 * count as syncs. A call that another thread interrupts spans two lines: the first has the
 * descriptor, and the second has the end time and the duration.
 */
export function parseSyncs(trace: string, dsyncDescriptors: ReadonlySet<number>): Interval[] {
  const isSync = (call: string, descriptor: number) =>
    call.startsWith('f') || dsyncDescriptors.has(descriptor);
  const syncs: Interval[] = [];
  const descriptorByThread = new Map<string, number>();
  for (const line of trace.split('\n')) {
    const callStart = callStartPattern.exec(line)?.groups;
    if (callStart !== undefined)
      descriptorByThread.set(callStart.thread!, Number(callStart.descriptor));
    const callEnd = callEndPattern.exec(line)?.groups;
    if (callEnd === undefined) continue;
    const descriptor = descriptorByThread.get(callEnd.thread!) ?? -1;
    if (Number(callEnd.result) < 0 || !isSync(callEnd.call!, descriptor)) continue;
    const atMs = Number(callEnd.at) * 1000;
    const durationMs = Number(callEnd.lasted) * 1000;
    const startMs = callEnd.resumed === undefined ? atMs : atMs - durationMs;
    syncs.push({ startMs, endMs: startMs + durationMs });
  }
  return syncs;
}

const callStartPattern = /^(?<thread>\d+)\s+[\d.]+ \w+\((?<descriptor>\d+)/;
const callEndPattern = new RegExp(
  '^(?<thread>\\d+)\\s+(?<at>[\\d.]+) (?<resumed><\\.\\.\\. )?(?<call>\\w+).*' +
    ' = (?<result>-?\\d+).* <(?<lasted>[\\d.]+)>$',
);

/** Returns the descriptors that a process opened with `O_DSYNC`, from /proc/<pid>/fdinfo. */
function dsyncDescriptorsOf(pid: number): Set<number> {
  const folder = `/proc/${pid}/fdinfo`;
  const names = readdirSync(folder).filter((name) => {
    const flags = /^flags:\s+([0-7]+)$/m.exec(readFileSync(join(folder, name), 'utf8'))?.[1];
    return (Number.parseInt(flags ?? '0', 8) & constants.O_DSYNC) !== 0;
  });
  return new Set(names.map(Number));
}

type FlushCounts = ReadonlyMap<string, number>;

/** Returns each disk's flush requests since boot. Empty if the kernel does not count them. */
export function readFlushCounts(): Map<string, number> {
  try {
    return parseFlushCounts(readFileSync('/proc/diskstats', 'utf8'));
  } catch {
    return new Map();
  }
}

/** Parses the flush counts from /proc/diskstats. Kernels before 5.5 do not report them. */
export function parseFlushCounts(diskstats: string): Map<string, number> {
  const flushes = new Map<string, number>();
  for (const line of diskstats.split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (fields.length >= 20) flushes.set(fields[2]!, Number(fields[18]));
  }
  return flushes;
}

/** Returns the number of flush requests that the busiest disk received between two samples. */
export function flushesBetween(before: FlushCounts, after: FlushCounts): number {
  return maxOf([0, ...[...after].map(([disk, count]) => count - (before.get(disk) ?? 0))]);
}
