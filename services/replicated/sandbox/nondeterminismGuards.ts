/**
 * Replaces the platform's clock, randomness and time zone, which differ between servers. The
 * replacements are installed for one step of a replicated machine, and then the originals return.
 *
 * - `withLogTime`: the replacements give log time and UTC. Random values are seeded only if the
 *   step must be reproducible, because a library may keep them in a pool for later use.
 * - `withTraps`: the replacements (traps) throw an error that names a deterministic alternative.
 *   Versions 1 and 2 of the step semantics use them in development.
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
 * Makes the Date methods that depend on the server's time zone or locale throw. There are many such
 * methods and most steps use no date, so they are replaced only once a date is created.
 */
class DateTraps {
  readonly #methods: Record<string, unknown>;
  readonly #traps: readonly (() => never)[];
  #hasDates = false;
  #isStepping = false;
  #originals: readonly unknown[] | undefined;

  constructor({ prototype }: DateConstructor, createTrap: (name: string) => () => never) {
    this.#methods = prototype as unknown as Record<string, unknown>;
    this.#traps = localDateMethods.map(createTrap);
  }

  /** Records that this or the next step uses a Date, so the Date methods must be replaced. */
  noteDate(): void {
    this.#hasDates = true;
    if (this.#isStepping) this.#install();
  }

  /** Begins a step, and replaces the Date methods if needed. Returns a function that ends it. */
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

type GlobalObject = Record<string, unknown>;

const platform = globalThis as unknown as GlobalObject;
declare const process: { readonly env: { readonly NODE_ENV?: string } };

/** Cached, because reading the environment takes longer than a step. */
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
  readonly name: string;
  readonly substitute: unknown;
}

/** The original Date constructor, even while the global one is replaced. */
export const RealDate = platform['Date'] as DateConstructor;

const dateTraps = new DateTraps(RealDate, (name) =>
  trap(`${name}() of a date`, 'the UTC methods, such as toISOString()'),
);

/** Creates a date. Its time zone and locale methods will throw during this or the next step. */
export function createDate(ms: number): Date {
  if (currentStep === undefined) dateTraps.noteDate();
  else switchToUtc();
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

/** Whether nondeterministic calls throw. By default they do in development and in the simulator. */
export function areTrapsEnabled(
  option: boolean | undefined,
  isSimulated = false,
  isDevelopmentBuild = inDevelopment,
): boolean {
  return option ?? (isSimulated || isDevelopmentBuild);
}

export function withTraps<T>(step: () => T): T {
  const endStep = dateTraps.beginStep();
  const undo = replace(traps);
  try {
    return step();
  } finally {
    undo();
    endStep();
  }
}

/** Installs the replacements, and returns a function that restores the originals. */
function replace(replacements: readonly Replacement[]): () => void {
  const originals = replacements.map(({ holder, name, substitute }) => {
    const target = definingObjectOf(holder, name);
    const value = target[name];
    target[name] = substitute;
    return { target, name, value };
  });
  return () => {
    for (const { target, name, value } of originals) target[name] = value;
  };
}

function trap(call: string, replacement: string) {
  return (): never => throwNondeterministic(call, replacement);
}

function throwNondeterministic(call: string, replacement: string): never {
  const reason = `${call} in a replicated machine differs between servers`;
  throw new NotDeterministic(reason, replacement);
}

/** Returns the replacements in `byName` whose properties exist on `holder` and are writable. */
function replacementsFor(holder: unknown, byName: GlobalObject): Replacement[] {
  if (typeof holder !== 'object' || holder === null) return [];
  const object = holder as GlobalObject;
  return Object.entries(byName)
    .filter(
      ([name]) => Object.getOwnPropertyDescriptor(definingObjectOf(object, name), name)?.writable,
    )
    .map(([name, substitute]) => ({ holder: object, name, substitute }));
}

// ---- log time

interface SandboxedStep {
  readonly at: number;
  /** Undefined if the step gets real random values. */
  readonly bits: SeededBits | undefined;
  readonly isUtc: boolean;
  undoUtc: (() => void) | undefined;
}

interface StepSource extends SeedSource {
  readonly isRandom?: boolean;
  /** Whether the step is not part of an entry that every server evaluates. */
  readonly runsOnce?: boolean | undefined;
}

let currentStep: SandboxedStep | undefined;

/**
 * Runs `step` with the clock frozen at `source.at`, and with random values that derive from
 * `source` unless it `isRandom`. With `isUtc`, the time zone is UTC and the default locale of
 * dates is en-US.
 */
export function withLogTime<T>(source: StepSource, isUtc: boolean, step: () => T): T {
  const outerStep = currentStep;
  const context: SandboxedStep = {
    at: source.at,
    bits: source.isRandom === true ? undefined : new SeededBits(source),
    isUtc,
    undoUtc: undefined,
  };
  // Name each property explicitly, because a loop over the names would cost as much as the step.
  const { Date: date } = platform;
  const { random } = Math;
  const { DateTimeFormat } = Intl;
  const clock = definingObjectOf(performanceObject, 'now');
  const cryptoHolder = definingObjectOf(cryptoObject, 'getRandomValues');
  const { now } = clock;
  const { getRandomValues: savedGetRandomValues, randomUUID: savedUuid } = cryptoHolder;
  const { hrtime: savedHrtime, uptime: savedUptime } = processObject;
  currentStep = context;
  platform['Date'] = logTimeDate;
  if (isUtc) Intl.DateTimeFormat = utcDateTimeFormat;
  clock['now'] = performanceNow;
  if (context.bits !== undefined) {
    Math.random = seededRandom;
    cryptoHolder['getRandomValues'] = getRandomValues;
    cryptoHolder['randomUUID'] = randomUUID;
  }
  // Earlier releases left `Temporal` alone, and their entries must keep their results.
  const hasTemporal = temporalNow.length > 0 && source.runsOnce === true;
  const undoTemporal = hasTemporal ? replace(temporalNow) : undefined;
  processObject['hrtime'] = hrtime;
  processObject['uptime'] = uptime;
  try {
    return step();
  } finally {
    currentStep = outerStep;
    context.undoUtc?.();
    undoTemporal?.();
    platform['Date'] = date;
    Math.random = random;
    Intl.DateTimeFormat = DateTimeFormat;
    clock['now'] = now;
    cryptoHolder['getRandomValues'] = savedGetRandomValues;
    cryptoHolder['randomUUID'] = savedUuid;
    processObject['hrtime'] = savedHrtime;
    processObject['uptime'] = savedUptime;
  }
}

/**
 * Saves everything that `withLogTime` replaces. The returned function restores it, after a step was
 * interrupted at a point where its `finally` block could not run, or ran only in part.
 */
export function saveGlobals(): () => void {
  const outerStep = currentStep;
  const targets = replacedGlobals.map(({ holder, name }) => definingObjectOf(holder, name));
  const values = replacedGlobals.map(({ name }, index) => targets[index]![name]);
  return () => {
    currentStep = outerStep;
    for (const [index, { name }] of replacedGlobals.entries()) {
      if (targets[index]![name] !== values[index]) targets[index]![name] = values[index];
    }
  };
}

/** Runs `step` with `substitute` in place of the platform's `structuredClone`. */
export function withStructuredClone<T>(substitute: () => never, step: () => T): T {
  const undo = replace(replacementsFor(platform, { structuredClone: substitute }));
  try {
    return step();
  } finally {
    undo();
  }
}

/** Returns a global object, or a dummy if the platform lacks it or has frozen it. */
function optionalGlobal(name: string): GlobalObject {
  const value = platform[name];
  const isUsable = typeof value === 'object' && value !== null && !Object.isFrozen(value);
  return isUsable ? (value as GlobalObject) : Object.create({});
}

const performanceObject = optionalGlobal('performance');
const cryptoObject = optionalGlobal('crypto');
const processObject = optionalGlobal('process');

/** Replacing a method on the prototype that defines it is faster than overriding it on `object`. */
function definingObjectOf(object: GlobalObject, name: string): GlobalObject {
  return Object.hasOwn(object, name) ? object : Object.getPrototypeOf(object);
}

/** Makes Date's local-time methods use UTC. Called lazily, since most steps use no date. */
function switchToUtc(): void {
  if (currentStep?.isUtc === true) currentStep.undoUtc ??= replace(utcDateMethods);
}

// Code may keep a reference to a replacement function after the step, for example a module that
// loads during the step. Outside a step, the replacement therefore falls back to the original.
function duringSteps<F extends (...args: any[]) => unknown>(
  holder: unknown,
  name: string,
  substitute: F,
  applies = (): boolean => currentStep !== undefined,
): F {
  const original = (holder as Record<string, F> | undefined)?.[name];
  return ((...args) => (applies() ? substitute : original!).apply(holder, args)) as F;
}

const isSeeded = (): boolean => currentStep?.bits !== undefined;
const nowMs = (): number => currentStep?.at ?? RealDate.now();
const randomWord = (): number => currentStep!.bits!.next();

const logTimeDate: DateConstructor = new Proxy(RealDate, {
  apply: () => createDate(nowMs()).toString(),
  construct(target, args: unknown[], newTarget): object {
    return Reflect.construct(
      target,
      dateArguments(args),
      newTarget === logTimeDate ? target : newTarget,
    );
  },
  get(target, name, receiver) {
    if (name === 'now') return nowMs;
    return name === 'parse' ? parseDate : (Reflect.get(target, name, receiver) as unknown);
  },
});

function dateArguments(args: readonly unknown[]): readonly unknown[] {
  switchToUtc();
  if (args.length === 0) return [nowMs()];
  if (currentStep?.isUtc !== true) return args;
  if (args.length > 1) return [Reflect.apply(RealDate.UTC, undefined, args)];
  return typeof args[0] === 'string' ? [parseDate(args[0])] : args;
}

function parseDate(value: unknown): number {
  const text = String(value).trim();
  const hasZone = zoneIndependentPattern.test(text) || /\b[ECMP][SD]T$/u.test(text);
  if (hasZone || currentStep?.isUtc !== true) return RealDate.parse(value as string);
  return RealDate.parse(/\dT\d/iu.test(text) ? `${text}Z` : `${text} UTC`);
}

function logHrtime([seconds, nanoseconds] = [0, 0]): [number, number] {
  const elapsedNs = nowNs() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
  return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
}

const nowNs = (): bigint => BigInt(Math.floor(nowMs())) * 1_000_000n;

function seededValues<View extends ArrayBufferView>(view: View): View {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let index = 0; index < bytes.length; index++) bytes[index] = randomWord() >>> 24;
  return view;
}

/** Returns a version 4 UUID (RFC 9562). */
function seededUuid(): string {
  return 'xxxxxxxx-xxxx-4xxx-vxxx-xxxxxxxxxxxx'.replaceAll(/[xv]/gu, (digit) =>
    (digit === 'x' ? randomWord() >>> 28 : 8 + (randomWord() >>> 30)).toString(16),
  );
}

const seededNumber = (): number => ((randomWord() >>> 11) * 2 ** 32 + randomWord()) / 2 ** 53;
const seededRandom = duringSteps(Math, 'random', seededNumber, isSeeded);
const getRandomValues = duringSteps(cryptoObject, 'getRandomValues', seededValues, isSeeded);
const randomUUID = duringSteps(cryptoObject, 'randomUUID', seededUuid, isSeeded);
const performanceNow = duringSteps(performanceObject, 'now', nowMs);
const uptime = duringSteps(processObject, 'uptime', () => nowMs() / 1_000);
const hrtime = Object.assign(duringSteps(processObject, 'hrtime', logHrtime), {
  bigint: duringSteps(processObject['hrtime'], 'bigint', nowNs),
});

const temporal = platform['Temporal'] as any;
const instant = () => temporal.Instant.fromEpochMilliseconds(Math.floor(nowMs()));
const zoned = (zone: unknown = 'UTC') => instant().toZonedDateTimeISO(zone);
const temporalNow = replacementsFor(temporal?.Now, {
  instant,
  timeZoneId: () => 'UTC',
  zonedDateTimeISO: zoned,
  plainDateTimeISO: (zone: unknown) => zoned(zone).toPlainDateTime(),
  plainDateISO: (zone: unknown) => zoned(zone).toPlainDate(),
  plainTimeISO: (zone: unknown) => zoned(zone).toPlainTime(),
}).map(({ holder, name, substitute }) => {
  return { holder, name, substitute: duringSteps(holder, name, substitute as () => unknown) };
});

type DateMethod = (this: Date, first?: unknown, second?: unknown) => unknown;
const realDateMethods = RealDate.prototype as unknown as Readonly<Record<string, DateMethod>>;

/** Returns a version of the local-time Date method `name` that behaves as if the zone were UTC. */
function utcDateMethod(name: string): DateMethod {
  if (name === 'getTimezoneOffset') {
    return function () {
      return Number.isNaN(this.getTime()) ? Number.NaN : 0;
    };
  }
  if (!name.startsWith('to')) return realDateMethods[name.replace(/^.et/u, '$&UTC')]!;
  const original = realDateMethods[name]!;
  return function (locales, options) {
    if (name.startsWith('toLocale'))
      return original.call(this, locales ?? 'en-US', withDefaultUtc(options));
    if (Number.isNaN(this.getTime())) return original.call(this);
    const [weekday, day, month, year, time] = this.toUTCString().split(/,? /u);
    const dateText = `${weekday} ${month} ${day} ${year}`;
    const timeText = `${time} GMT+0000 (Coordinated Universal Time)`;
    if (name === 'toString') return `${dateText} ${timeText}`;
    return name === 'toDateString' ? dateText : timeText;
  };
}

function withDefaultUtc(options: unknown): Intl.DateTimeFormatOptions {
  const givenOptions = options as Intl.DateTimeFormatOptions | undefined;
  return { ...givenOptions, timeZone: givenOptions?.timeZone ?? 'UTC' };
}

const RealDateTimeFormat = Intl.DateTimeFormat;

/** Creates a formatter that uses UTC during any step. A cache may keep it for use outside steps. */
function createDateTimeFormat([locales, options]: unknown[]): Intl.DateTimeFormat {
  const formatter = new RealDateTimeFormat(
    locales as string,
    options as Intl.DateTimeFormatOptions,
  );
  const utc = new RealDateTimeFormat((locales as string) ?? 'en-US', withDefaultUtc(options));
  const { locale } = formatter.resolvedOptions();
  const substitutes: Readonly<Record<string, (...args: any[]) => unknown>> = {
    format: (date = nowMs()) => utc.format(date),
    formatToParts: (date = nowMs()) => utc.formatToParts(date),
    formatRange: (from, to) => utc.formatRange(from, to),
    formatRangeToParts: (from, to) => utc.formatRangeToParts(from, to),
    // Libraries ask once for the default locale, and keep it for the whole program.
    resolvedOptions: () => ({ ...utc.resolvedOptions(), ...(!isSeeded() && { locale }) }),
  };
  for (const [name, substitute] of Object.entries(substitutes))
    Object.defineProperty(formatter, name, { value: duringSteps(formatter, name, substitute) });
  return formatter;
}

const utcDateMethods = replacementsFor(
  RealDate.prototype,
  Object.fromEntries(localDateMethods.map((name) => [name, utcDateMethod(name)])),
);

const replacedGlobals = [
  ...traps,
  ...utcDateMethods,
  ...temporalNow,
  ...replacementsFor(platform, { structuredClone: undefined }),
  ...replacementsFor(Intl, { DateTimeFormat: undefined }),
];

const utcDateTimeFormat = new Proxy(RealDateTimeFormat, {
  apply: (_, __, args) => createDateTimeFormat(args),
  construct: (_, args) => createDateTimeFormat(args),
});
