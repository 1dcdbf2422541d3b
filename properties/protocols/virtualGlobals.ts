/**
 * Redirects the platform's timers, clock and random numbers while a user's code takes a step, so
 * that the code is deterministic without an edit. Steps are synchronous, so no other code sees the
 * replacements. A replacement that outlives its step behaves like the original.
 */
import type { Cancel } from '../../actors/time/clock.js';
import { UndoLog } from '../../services/replicated/sandbox/patches.js';
import { datePatches } from '../../services/replicated/sandbox/virtualDate.js';

/** What a step gets in place of the platform. */
export interface VirtualPlatform {
  wallMs(): number;
  monotonicMs(): number;
  /** Returns a number in [0, 1). */
  random(): number;
  /** Without this method, timers stay real. */
  setTimer?(ms: number, run: () => unknown): Cancel;
  /** Whether the step runs promise jobs and adopts Node's own timers, which need no substitute. */
  readonly runsJobs?: boolean;
  /** Whether a clock or a random source that a test has mocked keeps the values of its mock. */
  readonly keepsMocks?: boolean;
  /** Called when the step reads a clock or a random source, even a mocked one. */
  readonly onRead?: ((source: Source) => void) | undefined;
  /** Called with each UUID that the step creates. */
  readonly onUuid?: ((uuid: string) => void) | undefined;
}

type Source = 'the clock' | 'a random number' | 'a random id';

type AnyFunction = (...args: any[]) => unknown;

/** The key under which `util.promisify` finds the promise variant of a timer function. */
const promisified = Symbol.for('nodejs.util.promisify.custom');

let current: VirtualPlatform | undefined;
let isInstalled = false;

/**
 * Calls `run` with the globals redirected to `platform`. Only the outermost call replaces them, so
 * a series of steps is faster inside one call without a platform.
 */
export function withVirtualGlobals<T>(platform: VirtualPlatform | undefined, run: () => T): T {
  const end = beginVirtualGlobals(platform);
  try {
    return run();
  } finally {
    end();
  }
}

/** Redirects the globals for all code, until the returned function is called. */
export function beginVirtualGlobals(platform: VirtualPlatform | undefined): () => void {
  const outer = current;
  const restore = isInstalled ? undefined : install();
  current = platform;
  return () => {
    current = outer;
    restore?.();
  };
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
  (source: Source, isMock: boolean, read: (platform: VirtualPlatform) => unknown) =>
  (real: AnyFunction): AnyFunction =>
  () => {
    current?.onRead?.(source);
    return current === undefined || (isMock && current.keepsMocks === true)
      ? real()
      : read(current);
  };

/** Reports the use of a source that stays real. */
const observer =
  (source: Source) =>
  (real: AnyFunction): AnyFunction =>
  (...args) => {
    current?.onRead?.(source);
    return real(...args);
  };

const isNative = (holder: object, name: string): boolean =>
  String(Reflect.get(holder, name)).includes('[native code]');

/** Node and browsers inherit the methods of a web API. In Bun, some are native and its own. */
const isMocked = (holder: object, name: string): boolean =>
  Object.hasOwn(holder, name) && !isNative(holder, name);

const timerSetter =
  (kind: 'timeout' | 'interval' | 'immediate' | 'microtask') =>
  (real: AnyFunction): AnyFunction =>
  (run: AnyFunction, ...args: unknown[]) => {
    if (current?.setTimer === undefined || current.runsJobs === true) return real(run, ...args);
    const ms = kind === 'timeout' || kind === 'interval' ? Number(args.shift()) : 0;
    return new VirtualTimer(current, ms, () => run(...args), kind === 'interval');
  };

const timerClearer = (real: AnyFunction) => (timer: unknown) =>
  timer instanceof VirtualTimer ? timer.close() : real(timer);

function randomUuid(platform: VirtualPlatform): string {
  const uuid = 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () =>
    (Math.floor(platform.random() * 2 ** 24) % 16).toString(16),
  );
  platform.onUuid?.(uuid);
  return uuid;
}

/** Replaces the clock of dates, and returns a function that restores it. */
function installDate(real: DateConstructor): () => void {
  const wrap = reader('the clock', !isNative(real, 'now'), (platform) =>
    Math.floor(platform.wallMs()),
  );
  const undoLog = new UndoLog();
  undoLog.apply(datePatches(real, { now: wrap(() => real.now()) as () => number }));
  return () => undoLog.rollBackTo(0);
}

/** Reports a date format without a date, which shows the present. Returns the undoing function. */
function observeDateFormats(): () => void {
  const prototype: object = Object(Intl.DateTimeFormat.prototype);
  const format = Object.getOwnPropertyDescriptor(prototype, 'format')!;
  const formatToParts = Object.getOwnPropertyDescriptor(prototype, 'formatToParts')!;
  const observed = (real: AnyFunction) =>
    function (this: unknown, date: unknown): unknown {
      if (date === undefined) current?.onRead?.('the clock');
      return real.call(this, date);
    };
  if (format?.get === undefined) return () => {}; // A test has replaced the class.
  Object.defineProperties(prototype, {
    format: {
      get() {
        return observed(format.get!.call(this));
      },
    },
    formatToParts: { value: observed(formatToParts.value) },
  });
  return () => Object.defineProperties(prototype, { format, formatToParts });
}

/** Replaces the globals, and returns a function that restores them. */
function install(): () => void {
  const undos: (() => void)[] = [];
  const replace = (holder: any, name: string, wrap: (real: AnyFunction) => unknown): void => {
    const real = holder?.[name] as AnyFunction | undefined;
    if (real === undefined) return;
    const isOwn = Object.hasOwn(holder, name);
    const substitute = wrap(real.bind(holder)) as object;
    if (promisified in real) Reflect.set(substitute, promisified, real[promisified]);
    if (!Reflect.set(holder, name, substitute)) return;
    undos.push(() => (isOwn ? (holder[name] = real) : Reflect.deleteProperty(holder, name)));
  };
  replace(globalThis, 'setTimeout', timerSetter('timeout'));
  replace(globalThis, 'setInterval', timerSetter('interval'));
  replace(globalThis, 'setImmediate', timerSetter('immediate'));
  replace(globalThis, 'queueMicrotask', timerSetter('microtask'));
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'])
    replace(globalThis, name, timerClearer);
  const { performance = {}, crypto = {} } = globalThis as { performance?: object; crypto?: object };
  const hasFakeClock = !isNative(Date, 'now') || isMocked(performance, 'now');
  replace(
    performance,
    'now',
    reader('the clock', hasFakeClock, (platform) => platform.monotonicMs()),
  );
  undos.push(installDate(Date), observeDateFormats());
  replace(
    Math,
    'random',
    reader('a random number', !isNative(Math, 'random'), (platform) => platform.random()),
  );
  replace(crypto, 'randomUUID', reader('a random id', isMocked(crypto, 'randomUUID'), randomUuid));
  replace(crypto, 'getRandomValues', observer('a random number'));
  const host = Reflect.get(globalThis, 'process') as { hrtime?: object } | undefined;
  replace(host, 'uptime', observer('the clock'));
  replace(host?.hrtime, 'bigint', observer('the clock'));
  replace(host, 'hrtime', (real) => Object.assign(observer('the clock')(real), host?.hrtime));
  isInstalled = true;
  return () => {
    isInstalled = false;
    for (const undo of undos) undo();
  };
}
