/**
 * The clock port. `monotonicMs` drives timers and leases; `wallMs` only timestamps entries. Time is
 * read nowhere else, so a simulated clock fully controls a run.
 */
import { createCpuLoadSampler } from './cpuLoad.js';

/** Cancels a scheduled callback. */
export type Cancel = () => void;

export interface Clock {
  /** Monotonic time in ms, from an arbitrary origin. */
  monotonicMs(): number;
  /** Wall-clock time in ms since 1970. */
  wallMs(): number;
  /** Calls `run` once, after `ms` milliseconds. */
  schedule(ms: number, run: () => void): Cancel;
  /** Calls `run` once, after pending I/O has been processed and before any later timer. */
  defer(run: () => void): void;
  /** CPU contention: the recent number of runnable tasks per processor. Absent if unknown. */
  crowd?(): number;
}

interface Platform extends DeferGlobals {
  setTimeout(run: () => void, ms: number): unknown;
  clearTimeout(timer: unknown): void;
  readonly performance: { now(): number };
}

/** The globals used to defer a callback: `setImmediate` in Node, `MessageChannel` in browsers. */
export interface DeferGlobals {
  setImmediate?(run: () => void): unknown;
  readonly process?:
    | { getBuiltinModule?(id: 'node:timers'): { setImmediate(run: () => void): unknown } }
    | undefined;
  readonly MessageChannel: new () => {
    readonly port1: {
      addEventListener(type: 'message', listener: () => void): void;
      start(): void;
    };
    readonly port2: { postMessage(message: unknown): void };
  };
}

/** Returns the real clock of Node or of the browser. */
export function systemClock(): Clock {
  const platform = globalThis as unknown as Platform;
  const defer = createDefer(platform);
  return {
    monotonicMs: () => platform.performance.now(),
    wallMs: () => Date.now(),
    schedule(ms, run) {
      // Node prints a warning for a negative delay, which a deadline that has just passed gives.
      const timer = platform.setTimeout(run, Math.max(0, ms));
      return () => platform.clearTimeout(timer);
    },
    defer,
    crowd: createCpuLoadSampler(() => platform.performance.now()),
  };
}

/** Returns a FIFO `defer` function. Avoids `setTimeout`, which browsers delay by at least 4 ms. */
export function createDefer(platform: DeferGlobals): Clock['defer'] {
  if (platform.setImmediate !== undefined) return (run) => void platform.setImmediate!(run);
  // The jsdom environment of jest hides both globals.
  const timers = platform.process?.getBuiltinModule?.('node:timers');
  if (timers !== undefined) return (run) => void timers.setImmediate(run);
  const { port1, port2 } = new platform.MessageChannel();
  const queue: (() => void)[] = [];
  port1.addEventListener('message', () => queue.shift()?.());
  port1.start();
  return (run) => {
    queue.push(run);
    port2.postMessage(undefined);
  };
}
