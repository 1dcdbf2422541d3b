/**
 * Tells a busy thread pool from a stalled disk. Node runs file I/O on libuv's pool, which also runs
 * the application's `crypto`, `zlib`, `fs` and `dns.lookup` calls, in order of arrival.
 *
 * While writes are pending, a trivial job that touches no file is submitted periodically. If that
 * probe waits, no thread is free. The writes themselves are the cause only if there are enough of
 * them to occupy every thread.
 */
import { randomFill } from 'node:crypto';

/**
 * Interval between probe jobs, in ms. A probe that has not finished after this time is assumed to
 * be waiting for a thread.
 */
const probeIntervalMs = 40;
const threadCount = Number(process.env['UV_THREADPOOL_SIZE']) || 4;
const probeBytes = new Uint8Array(1);

let pendingWrites = 0;
let probe: 'none' | 'submitted' | 'waiting' = 'none';
let timer: NodeJS.Timeout | undefined;

/** Counts a write as pending until the returned callback, which wraps `done`, is called. */
export function trackWrite<Result>(done: (result: Result) => void): (result: Result) => void {
  pendingWrites++;
  timer ??= setTimeout(probePool, probeIntervalMs).unref();
  return (result) => {
    pendingWrites--;
    done(result);
  };
}

/** Whether the thread pool is occupied by work other than log writes. */
export function isThreadPoolBusy(): boolean {
  return probe === 'waiting' && pendingWrites < threadCount;
}

function probePool(): void {
  timer = pendingWrites === 0 ? undefined : setTimeout(probePool, probeIntervalMs).unref();
  if (probe !== 'none') probe = 'waiting';
  else if (pendingWrites > 0) {
    probe = 'submitted';
    randomFill(probeBytes, () => {
      probe = 'none';
    });
  }
}
