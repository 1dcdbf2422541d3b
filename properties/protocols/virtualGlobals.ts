/**
 * Redirects the platform's timers, clock and random numbers while a user's code takes a step, so
 * that the code is deterministic without an edit. Steps are synchronous, so no other code sees the
 * replacements. A replacement that outlives its step behaves like the original.
 */
import type { Cancel } from '../../actors/time/clock.js';

/** What a step gets in place of the platform. */
export interface VirtualPlatform {
  wallMs(): number;
  monotonicMs(): number;
  /** Returns a number in [0, 1). */
  random(): number;
  /** Without this method, timers stay real. */
  setTimer?(ms: number, run: () => unknown): Cancel;
}

type AnyFunction = (...args: any[]) => unknown;

let current: VirtualPlatform | undefined;
let isInstalled = false;

/**
 * Calls `run` with the globals redirected to `platform`. Only the outermost call replaces them, so
 * a series of steps is faster inside one call without a platform.
 */
export function withVirtualGlobals<T>(platform: VirtualPlatform | undefined, run: () => T): T {
  const outer = current;
  const restore = isInstalled ? undefined : install();
  current = platform;
  try {
    return run();
  } finally {
    current = outer;
    restore?.();
  }
}

/** The handle of a timer, with the methods of Node's `Timeout`. */
class VirtualTimer {
  readonly #arm: () => Cancel;
  #cancel: Cancel | undefined;

  constructor(platform: VirtualPlatform, ms: number, run: () => unknown, repeats: boolean) {
    this.#arm = () =>
      platform.setTimer!(Math.max(ms || 0, repeats ? 1 : 0), () => {
        if (repeats) this.refresh();
        return run();
      });
    this.#cancel = this.#arm();
  }

  refresh(): this {
    this.#cancel?.();
    this.#cancel &&= this.#arm();
    return this;
  }

  close(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

const reader =
  (read: (platform: VirtualPlatform) => unknown) =>
  (real: AnyFunction): AnyFunction =>
  () =>
    current === undefined ? real() : read(current);

const timerSetter =
  (kind: 'timeout' | 'interval' | 'immediate') =>
  (real: AnyFunction): AnyFunction =>
  (run: AnyFunction, ...args: unknown[]) => {
    if (current?.setTimer === undefined) return real(run, ...args);
    const ms = kind === 'immediate' ? 0 : Number(args.shift());
    return new VirtualTimer(current, ms, () => run(...args), kind === 'interval');
  };

const timerClearer = (real: AnyFunction) => (timer: unknown) =>
  timer instanceof VirtualTimer ? timer.close() : real(timer);

function randomUuid(platform: VirtualPlatform): string {
  return 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () =>
    (Math.floor(platform.random() * 2 ** 24) % 16).toString(16),
  );
}

function virtualDate(real: DateConstructor): DateConstructor {
  const now = () => (current === undefined ? real.now() : Math.floor(current.wallMs()));
  const date: DateConstructor = new Proxy(real, {
    construct: (_, args, target) =>
      Reflect.construct(real, args.length === 0 ? [now()] : args, target === date ? real : target),
    get: (_, name) => (name === 'now' ? now : Reflect.get(real, name)),
  });
  return date;
}

/** Replaces the globals, and returns a function that restores them. */
function install(): () => void {
  const undos: (() => void)[] = [];
  const replace = (holder: any, name: string, wrap: (real: AnyFunction) => unknown): void => {
    const real = holder?.[name] as AnyFunction | undefined;
    if (real === undefined) return;
    const isOwn = Object.hasOwn(holder, name);
    if (!Reflect.set(holder, name, wrap(real.bind(holder)))) return;
    undos.push(() => (isOwn ? (holder[name] = real) : Reflect.deleteProperty(holder, name)));
  };
  replace(globalThis, 'setTimeout', timerSetter('timeout'));
  replace(globalThis, 'setInterval', timerSetter('interval'));
  for (const name of ['setImmediate', 'queueMicrotask'])
    replace(globalThis, name, timerSetter('immediate'));
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'])
    replace(globalThis, name, timerClearer);
  replace(globalThis, 'Date', () => virtualDate(Date));
  replace(
    globalThis.performance,
    'now',
    reader((platform) => platform.monotonicMs()),
  );
  // A test that has mocked a random source expects the values of its mock.
  if (!isMocked(Math, 'random'))
    replace(
      Math,
      'random',
      reader((platform) => platform.random()),
    );
  if (!isMocked(globalThis.crypto, 'randomUUID'))
    replace(globalThis.crypto, 'randomUUID', reader(randomUuid));
  isInstalled = true;
  return () => {
    isInstalled = false;
    for (const undo of undos) undo();
  };
}

function isMocked(holder: any, name: 'random' | 'randomUUID'): boolean {
  if (name === 'randomUUID') return Object.hasOwn(holder ?? {}, name);
  return !String(holder[name]).includes('[native code]');
}
