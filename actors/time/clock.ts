/**
 * Time, as a port. `monotonicMs` drives timers and leases, `wallMs` only stamps entries; neither is
 * read anywhere else, so that whoever owns the clock owns the run.
 */
import { machineCrowd } from './cpuLoad.js';

/** Takes back what was scheduled. */
export type Cancel = () => void;

export interface Clock {
  /** Never goes back; its zero means nothing. */
  monotonicMs(): number;
  /** Milliseconds since 1970, as far as this machine knows. */
  wallMs(): number;
  /** Calls `run` once, after `ms`. */
  schedule(ms: number, run: () => void): Cancel;
  /**
   * Calls `run` once, after what is waiting to be read now has been read, and before any timer of
   * later.
   */
  defer(run: () => void): void;
  /** How many want each processor of this machine lately; without it that is not known. */
  crowd?(): number;
}

interface Platform extends Deferring {
  setTimeout(run: () => void, ms: number): unknown;
  clearTimeout(timer: unknown): void;
  readonly performance: { now(): number };
}

/** What a platform has of what it takes to put something off: Node the one, browsers the other. */
export interface Deferring {
  setImmediate?(run: () => void): unknown;
  readonly MessageChannel: new () => {
    readonly port1: {
      addEventListener(type: 'message', listener: () => void): void;
      start(): void;
    };
    readonly port2: { postMessage(message: unknown): void };
  };
}

/** The clock of the machine that this runs on: Node, or a browser. */
export function systemClock(): Clock {
  const platform = globalThis as unknown as Platform;
  const defer = deferOf(platform);
  return {
    monotonicMs: () => platform.performance.now(),
    wallMs: () => Date.now(),
    schedule(ms, run) {
      const timer = platform.setTimeout(run, ms);
      return () => platform.clearTimeout(timer);
    },
    defer,
    crowd: machineCrowd(() => platform.performance.now()),
  };
}

/** Puts off what it is given, in order. A browser would let a timer wait for 4 ms at least. */
export function deferOf(platform: Deferring): Clock['defer'] {
  if (platform.setImmediate !== undefined) return (run) => void platform.setImmediate!(run);
  const { port1, port2 } = new platform.MessageChannel();
  const waiting: (() => void)[] = [];
  port1.addEventListener('message', () => waiting.shift()?.());
  port1.start();
  return (run) => {
    waiting.push(run);
    port2.postMessage(undefined);
  };
}
