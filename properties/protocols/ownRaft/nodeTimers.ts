/** Moves Node's own timers to the virtual clock. Only this file knows their private fields. */
import type { VirtualPlatform } from '../virtualGlobals.js';

/** A copy, which the fake timers of a test do not replace. It is empty in a browser. */
export const realTimers = { ...globalThis.process?.getBuiltinModule?.('node:timers') };

const cancelKey = Symbol('cancel');

/** A `Timeout` or an `Immediate`. Clearing it removes its callback. */
interface NodeTimer {
  readonly _onTimeout?: (() => unknown) | null;
  readonly _onImmediate?: (() => unknown) | null;
  readonly _timerArgs?: readonly unknown[];
  readonly _argv?: readonly unknown[];
  readonly _idleTimeout?: number;
  readonly _repeat?: number | null;
  refresh?(): unknown;
  [cancelKey]?(): void;
}

export function clearRealTimer(timer: object): void {
  if ('_onImmediate' in timer) realTimers.clearImmediate(timer as NodeJS.Immediate);
  else realTimers.clearTimeout(timer as NodeJS.Timeout);
}

/** Spares the run the empty step that an adopted timer would take after it was cleared. */
export function forgetIfCleared(timer: NodeTimer | undefined): void {
  if (!(timer?._onTimeout ?? timer?._onImmediate)) timer?.[cancelKey]?.();
}

/** Fires a new timer in virtual time. Call the returned function before the event loop turns. */
export function adoptTimer(timer: NodeTimer, platform: VirtualPlatform): () => void {
  const ms = timer._idleTimeout ?? 0;
  const fire = (): unknown => {
    const callback = timer._onTimeout ?? timer._onImmediate;
    if (!callback) return undefined;
    if (timer._repeat) timer.refresh!();
    return Reflect.apply(callback, timer, timer._timerArgs ?? timer._argv ?? []);
  };
  timer[cancelKey] = platform.setTimer!(ms, fire);
  timer.refresh = () => {
    timer[cancelKey]!();
    timer[cancelKey] = platform.setTimer!(ms, fire);
    return timer;
  };
  return () => clearRealTimer(timer);
}
