/**
 * Distinguishes a busy thread pool from a stalled disk. Node runs file I/O on libuv's pool, which
 * also runs the application's `crypto`, `zlib`, `fs` and `dns.lookup` calls, in order of arrival.
 *
 * While writes are pending, a trivial job that touches no file is submitted periodically. If that
 * probe has to wait, no thread is free. The pool then counts as busy with other work, unless there
 * are enough pending writes to occupy every thread.
 */
import { randomFill } from 'node:crypto';

/** Interval between probe jobs, in ms. A probe that takes longer is waiting for a thread. */
const probeIntervalMs = 40;
const threadCount = Number(process.env['UV_THREADPOOL_SIZE']) || 4;
const probeBuffer = new Uint8Array(1);

let pendingWriteCount = 0;
let probeState: 'none' | 'submitted' | 'waiting' = 'none';
let probeTimer: NodeJS.Timeout | undefined;

/** Counts a write as pending until the returned callback, which wraps `done`, is called. */
export function trackWrite<Result>(done: (result: Result) => void): (result: Result) => void {
  pendingWriteCount++;
  probeTimer ??= setTimeout(probePool, probeIntervalMs).unref();
  return (result) => {
    pendingWriteCount--;
    done(result);
  };
}

/** Whether the thread pool is occupied by work other than log writes. */
export function isThreadPoolBusy(): boolean {
  return probeState === 'waiting' && pendingWriteCount < threadCount;
}

function probePool(): void {
  probeTimer = pendingWriteCount === 0 ? undefined : setTimeout(probePool, probeIntervalMs).unref();
  if (probeState !== 'none') probeState = 'waiting';
  else if (pendingWriteCount > 0) {
    probeState = 'submitted';
    randomFill(probeBuffer, () => {
      probeState = 'none';
    });
  }
}
