/**
 * Stand-ins for the platform's clock, randomness and time zone, which differ between servers. They
 * are installed for one step of a replicated machine, and the originals are restored afterwards.
 *
 * - `withLogTime`: the stand-ins give log time, seeded random values and UTC.
 * - `withTraps`: they throw, and name a replacement. Rules 1 and 2 use them in development.
 */
import { SeededBits, type SeedSource } from './seededBits.js';

const localDateMethods = [
  ...['Date', 'Day', 'FullYear', 'Hours', 'Minutes', 'Month', 'TimezoneOffset'].map(
    (part) => `get${part}`,
  ),
  ...['Date', 'FullYear', 'Hours', 'Minutes', 'Month'].map((part) => `set${part}`),
  ...['', 'Date', 'Time', 'Locale', 'LocaleDate', 'LocaleTime'].map((part) => `to${part}String`),
];

/**
 * Traps for the Date methods that depend on the server's time zone or locale. There are many and
 * most steps use no date, so they are installed only once a date is created.
 */
class DateTraps {
  readonly #methods: Record<string, unknown>;
  readonly #traps: readonly (() => never)[];
  #hasDates = false;
  #isStepping = false;
  /** The original methods, while the traps are installed. */
  #originals: readonly unknown[] | undefined;

  constructor({ prototype }: DateConstructor, createTrap: (name: string) => () => never) {
    this.#methods = prototype as unknown as Record<string, unknown>;
    this.#traps = localDateMethods.map(createTrap);
  }

  /** Records that the current or the next step uses a Date object, and so needs the traps. */
  noteDate(): void {
    this.#hasDates = true;
    if (this.#isStepping) this.#install();
  }

  /**
   * Marks the start of a machine step, and installs the traps if a date is in use. Returns a
   * function that restores the previous state.
   */
  beginStep(): () => void {
    const [wasStepping, wereInstalled] = [this.#isStepping, this.#originals !== undefined];
    this.#isStepping = true;
    if (this.#hasDates) this.#install();
    return () => {
      this.#isStepping = wasStepping;
      this.#hasDates = wereInstalled;
      if (!wereInstalled) this.#uninstall();
    };
  }

  #install(): void {
    if (this.#originals !== undefined) return;
    this.#originals = localDateMethods.map((name) => this.#methods[name]);
    localDateMethods.forEach((name, index) => (this.#methods[name] = this.#traps[index]));
  }

  #uninstall(): void {
    const originals = this.#originals;
    if (originals === undefined) return;
    localDateMethods.forEach((name, index) => (this.#methods[name] = originals[index]));
    this.#originals = undefined;
  }
}

/** A global object whose properties the traps may replace. A platform may lack some of them. */
type GlobalObject = Record<string, unknown>;

const platform = globalThis as unknown as GlobalObject;
declare const process: { readonly env: { readonly NODE_ENV?: string } };

/**
 * Whether this is a development environment. The result is cached, because reading the environment
 * takes longer than a step.
 */
const inDevelopment = isDevelopment();

function isDevelopment(): boolean {
  // Browser bundlers replace this exact expression. Without a bundler, `process` may not exist.
  try {
    return process.env.NODE_ENV !== 'production';
  } catch {
    return true;
  }
}

/** Thrown when a machine does something whose result would differ between servers. */
export class NotDeterministic extends Error {
  constructor(reason: string, replacement: string) {
    super(`${reason}; use ${replacement}`);
    this.name = 'NotDeterministic';
  }
}

const nowRemedy = 'now() from raftchart';
const randomRemedy = 'random() from raftchart';

interface Replacement {
  readonly holder: GlobalObject;
  /** The holder, or the prototype from which it inherits the property. */
  readonly owner: GlobalObject;
  readonly name: string;
  readonly standIn: unknown;
}

/** The original Date constructor, even while the trap is installed. */
export const RealDate = platform['Date'] as DateConstructor;

const dateTraps = new DateTraps(RealDate, (name) =>
  trap(`${name}() of a date`, 'the UTC methods, such as toISOString()'),
);

/**
 * Creates a date, and makes the Date methods that depend on the time zone or locale throw during
 * the current or next step.
 */
export function createDate(ms: number): Date {
  dateTraps.noteDate();
  return new RealDate(ms);
}

const dateTrap: DateConstructor = new Proxy(RealDate, {
  apply(): never {
    throwNondeterministic('Date()', nowRemedy);
  },
  construct(target, args: unknown[], newTarget): object {
    if (args.length === 0) throwNondeterministic('new Date()', nowRemedy);
    if (args.length > 1) throwNondeterministic('new Date(year, month)', 'Date.UTC()');
    rejectLocalTime(args[0]);
    dateTraps.noteDate();
    return Reflect.construct(target, args, newTarget === dateTrap ? target : newTarget) as object;
  },
  get(target, name, receiver) {
    if (name === 'now') return dateNow;
    return name === 'parse' ? dateParse : (Reflect.get(target, name, receiver) as unknown);
  },
});

const dateNow = trap('Date.now()', nowRemedy);

function dateParse(text: string): number {
  rejectLocalTime(text);
  return RealDate.parse(text);
}

/** Matches date strings that do not depend on the local time zone: date-only, or with a zone. */
const zoneIndependentPattern =
  /^[+-]?\d+(?:-\d\d){0,2}$|(?:Z|GMT|UTC|[+-]\d\d:?\d\d)(?: \(.*\))?$/iu;

function rejectLocalTime(time: unknown): void {
  if (typeof time !== 'string' || zoneIndependentPattern.test(time.trim())) return;
  throwNondeterministic(`Date of ${time}, which has no time zone,`, 'a time that ends in Z');
}

const traps: readonly Replacement[] = [
  ...replacementsFor(platform, { Date: dateTrap }),
  ...replacementsFor(platform['Math'], { random: trap('Math.random()', randomRemedy) }),
  ...replacementsFor(platform['performance'], { now: trap('performance.now()', nowRemedy) }),
  ...replacementsFor(platform['process'], {
    hrtime: Object.assign(trap('process.hrtime()', nowRemedy), {
      bigint: trap('process.hrtime.bigint()', nowRemedy),
    }),
    uptime: trap('process.uptime()', nowRemedy),
  }),
  ...replacementsFor(platform['crypto'], {
    getRandomValues: trap('crypto.getRandomValues()', randomRemedy),
    randomUUID: trap('crypto.randomUUID()', randomRemedy),
  }),
];

/** Whether traps are enabled: as configured, or by default in development and in the simulator. */
export function areTrapsEnabled(
  option: boolean | undefined,
  isSimulated = false,
  isDevelopmentBuild = inDevelopment,
): boolean {
  return option ?? (isSimulated || isDevelopmentBuild);
}

export function withTraps<T>(step: () => T): T {
  const endStep = dateTraps.beginStep();
  try {
    return withReplacements(traps, step);
  } finally {
    endStep();
  }
}

function withReplacements<T>(replacements: readonly Replacement[], step: () => T): T {
  const saved: unknown[] = [];
  for (const { holder, owner, name, standIn } of replacements) {
    // Replace an inherited method on its prototype: adding and deleting a property is slow.
    const target = holder === owner || Object.hasOwn(holder, name) ? holder : owner;
    saved.push(target, target[name]);
    target[name] = standIn;
  }
  try {
    return step();
  } finally {
    for (let index = 0; index < replacements.length; index++) {
      (saved[2 * index] as GlobalObject)[replacements[index]!.name] = saved[2 * index + 1];
    }
  }
}

function trap(call: string, replacement: string) {
  return (): never => throwNondeterministic(call, replacement);
}

function throwNondeterministic(call: string, replacement: string): never {
  const reason = `${call} in a replicated machine differs between servers`;
  throw new NotDeterministic(reason, replacement);
}

/** Returns the stand-ins in `byName` whose properties exist on `holder` and are writable. */
function replacementsFor(holder: unknown, byName: GlobalObject): Replacement[] {
  if (typeof holder !== 'object' || holder === null) return [];
  return Object.entries(byName).flatMap(([name, standIn]) => {
    let owner = holder as GlobalObject | null;
    while (owner !== null && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
    if (owner === null || Object.getOwnPropertyDescriptor(owner, name)!.writable !== true)
      return [];
    return { holder: holder as GlobalObject, owner, name, standIn };
  });
}

// ---- log time

/** The source of time and randomness of the running step. */
let current:
  | { readonly at: number; readonly bits: SeededBits; readonly isUtc: boolean }
  | undefined;

/**
 * Runs `step` with a clock that stands at `source.at`, and with random values that derive from
 * `source`. With `isUtc`, the time zone is UTC and the default locale of dates is en-US.
 */
export function withLogTime<T>(source: SeedSource, isUtc: boolean, step: () => T): T {
  const outer = current;
  current = { at: source.at, bits: new SeededBits(source), isUtc };
  try {
    return withReplacements(isUtc ? logTimeInUtc : logTime, step);
  } finally {
    current = outer;
  }
}

// A stand-in may be kept beyond its step, for example by a module that loads during the step. It
// then falls back to the platform.
const realRandom = Math.random;
const nowMs = (): number => current?.at ?? RealDate.now();
const randomWord = (): number => current?.bits.next() ?? Math.floor(realRandom() * 2 ** 32);

const logDate: DateConstructor = new Proxy(RealDate, {
  apply: () => new RealDate(nowMs()).toString(),
  construct(target, args: unknown[], newTarget): object {
    return Reflect.construct(
      target,
      dateArguments(args),
      newTarget === logDate ? target : newTarget,
    );
  },
  get(target, name, receiver) {
    if (name === 'now') return nowMs;
    return name === 'parse' ? parseDate : (Reflect.get(target, name, receiver) as unknown);
  },
});

function dateArguments(args: readonly unknown[]): readonly unknown[] {
  if (args.length === 0) return [nowMs()];
  if (current?.isUtc !== true) return args;
  if (args.length > 1) return [Reflect.apply(RealDate.UTC, undefined, args)];
  return typeof args[0] === 'string' ? [parseDate(args[0])] : args;
}

function parseDate(value: string): number {
  const text = String(value).trim();
  const hasZone = zoneIndependentPattern.test(text) || /\b[ECMP][SD]T$/u.test(text);
  if (hasZone || current?.isUtc !== true) return RealDate.parse(value);
  return RealDate.parse(/\dT\d/iu.test(text) ? `${text}Z` : `${text} UTC`);
}

function hrtime([seconds, nanoseconds] = [0, 0]): [number, number] {
  const elapsedNs = hrtime.bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
  return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
}
hrtime.bigint = (): bigint => BigInt(Math.floor(nowMs())) * 1_000_000n;

function getRandomValues<View extends ArrayBufferView>(view: View): View {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let index = 0; index < bytes.length; index++) bytes[index] = randomWord() >>> 24;
  return view;
}

/** Returns a version 4 UUID (RFC 9562). */
function randomUUID(): string {
  return 'xxxxxxxx-xxxx-4xxx-vxxx-xxxxxxxxxxxx'.replaceAll(/[xv]/gu, (digit) =>
    (digit === 'x' ? randomWord() >>> 28 : 8 + (randomWord() >>> 30)).toString(16),
  );
}

const logTime: readonly Replacement[] = [
  ...replacementsFor(platform, { Date: logDate }),
  ...replacementsFor(platform['Math'], {
    random: () => ((randomWord() >>> 11) * 2 ** 32 + randomWord()) / 2 ** 53,
  }),
  ...replacementsFor(platform['performance'], { now: nowMs }),
  ...replacementsFor(platform['process'], { hrtime, uptime: () => nowMs() / 1_000 }),
  ...replacementsFor(platform['crypto'], { getRandomValues, randomUUID }),
];

type DateMethod = (this: Date, first?: unknown, second?: unknown) => unknown;
const realDateMethods = RealDate.prototype as unknown as Readonly<Record<string, DateMethod>>;

/** Returns what the local method `name` of dates does on a server whose time zone is UTC. */
function inUtc(name: string): DateMethod {
  if (name === 'getTimezoneOffset') {
    return function () {
      return Number.isNaN(this.getTime()) ? Number.NaN : 0;
    };
  }
  if (!name.startsWith('to')) return realDateMethods[name.replace(/^.et/u, '$&UTC')]!;
  const original = realDateMethods[name]!;
  return function (locales, options) {
    if (name.startsWith('toLocale')) return original.call(this, locales ?? 'en-US', zoned(options));
    if (Number.isNaN(this.getTime())) return original.call(this);
    const [weekday, day, month, year, time] = this.toUTCString().split(/,? /u);
    const dateText = `${weekday} ${month} ${day} ${year}`;
    const timeText = `${time} GMT+0000 (Coordinated Universal Time)`;
    if (name === 'toString') return `${dateText} ${timeText}`;
    return name === 'toDateString' ? dateText : timeText;
  };
}

function zoned(options: unknown): Intl.DateTimeFormatOptions {
  const given = options as Intl.DateTimeFormatOptions | undefined;
  return { ...given, timeZone: given?.timeZone ?? 'UTC' };
}

const RealDateTimeFormat = Intl.DateTimeFormat;

function createDateTimeFormat([locales, options]: unknown[]): Intl.DateTimeFormat {
  const formatter = new RealDateTimeFormat((locales as string) ?? 'en-US', zoned(options));
  for (const name of ['format', 'formatToParts'] as const) {
    const format = formatter[name].bind(formatter);
    Object.defineProperty(formatter, name, { value: (date = nowMs()) => format(date) });
  }
  return formatter;
}

const logTimeInUtc: readonly Replacement[] = [
  ...logTime,
  ...replacementsFor(
    RealDate.prototype,
    Object.fromEntries(localDateMethods.map((name) => [name, inUtc(name)])),
  ),
  ...replacementsFor(Intl, {
    DateTimeFormat: new Proxy(RealDateTimeFormat, {
      apply: (_, __, args) => createDateTimeFormat(args),
      construct: (_, args) => createDateTimeFormat(args),
    }),
  }),
];
