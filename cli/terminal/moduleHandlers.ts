/** Tells how long a user's module may take for its own handlers of a stop signal. */
import process from 'node:process';

/** When a signal has reached a handler of the module, in monotonic ms. */
let signalledMs: number | undefined;

/** Call it from the command's own listener, before the module's `once` listeners have run. */
export function noteStopSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) > 1) signalledMs ??= performance.now();
}

/** Returns the rest of `drainMs`, or 0 if no handler of the module has received a signal. */
export function timeLeftForHandlersMs(drainMs: number): number {
  return signalledMs === undefined ? 0 : Math.max(0, signalledMs + drainMs - performance.now());
}
