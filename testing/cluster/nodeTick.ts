/**
 * Waits for one event-loop tick, in Node or in a browser. The platform's functions are captured on
 * import, so fake timers that a test installs later have no effect.
 */
import { createDefer, type DeferGlobals } from '../../actors/time/clock.js';

interface Platform extends Pick<DeferGlobals, 'MessageChannel' | 'process'> {
  readonly setImmediate: (run: () => void) => unknown;
}

const { setImmediate, MessageChannel, process } = globalThis as unknown as Platform;
const defer = createDefer({ setImmediate, MessageChannel, process });

/** Resolves on the next event-loop tick, after all pending promise callbacks have run. */
export function nextEventLoopTick(): Promise<void> {
  return new Promise((resolve) => defer(resolve));
}
