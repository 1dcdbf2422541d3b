/**
 * The clocks, time zone and random sources that a step sees in place of the platform's. Each reads
 * the running step from `stepContext.ts`.
 *
 * A formatter that a step creates uses the server's zone outside steps, so a library may cache it.
 * One that was created outside a step always uses the server's zone, and a library that asks for
 * the default locale gets the server's.
 */
import { type Patch, patchesFor } from './patches.js';
import { onDate, running } from './stepContext.js';
import { parseAsUtc, utcArguments, utcMethodPatches, withDefaultUtc } from './utcDates.js';
import { constructorPatches, RealDate, virtualDate } from './virtualDate.js';

const { crypto, performance, process, Temporal: temporal } = globalThis as Record<string, any>;

const isStepping = (): boolean => running.step !== undefined;
const isSeeded = (): boolean => running.step?.bits !== undefined;
const randomWord = (): number => running.step!.bits!.next();
export const nowMs = (): number => running.step?.context.at ?? RealDate.now();

// Code may keep a reference to a replacement function after the step, for example a module that
// loads during the step. Outside a step, the replacement therefore falls back to the original.
function duringSteps<F extends (...args: any[]) => unknown>(
  holder: unknown,
  name: string,
  substitute: F,
  applies = isStepping,
): F {
  const original = (holder as Record<string, F> | undefined)?.[name];
  return ((...args) => (applies() ? substitute : original!).apply(holder, args)) as F;
}

function stepPatches(
  holder: unknown,
  substitutes: Readonly<Record<string, (...args: any[]) => unknown>>,
  applies = isStepping,
): Patch[] {
  return Object.entries(substitutes).flatMap(([name, substitute]) =>
    patchesFor(holder, { [name]: duringSteps(holder, name, substitute, applies) }),
  );
}

function logHrtime([seconds, nanoseconds] = [0, 0]): [number, number] {
  const elapsedNs = nowNs() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
  return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
}

const nowNs = (): bigint => BigInt(Math.floor(nowMs())) * 1_000_000n;

const hrtime = Object.assign(duringSteps(process, 'hrtime', logHrtime, isSeeded), {
  bigint: duringSteps(process?.hrtime, 'bigint', nowNs, isSeeded),
});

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

/**
 * Only a step that must be reproducible gets seeded values, and log time on the monotonic clocks.
 * A library may share a pool of random values, or a cache with expiry times, with the host.
 */
export const reproducibilityPatches: readonly Patch[] = [
  ...stepPatches(performance, { now: nowMs }, isSeeded),
  ...stepPatches(process, { uptime: () => nowMs() / 1_000 }, isSeeded),
  ...patchesFor(process, { hrtime }),
  ...stepPatches(Math, { random: seededNumber }, isSeeded),
  ...stepPatches(crypto, { getRandomValues: seededValues, randomUUID: seededUuid }, isSeeded),
];

const instant = () => temporal.Instant.fromEpochMilliseconds(Math.floor(nowMs()));
const zoned = (zone: unknown = 'UTC') => instant().toZonedDateTimeISO(zone);
const temporalNowPatches = stepPatches(temporal?.Now, {
  instant,
  timeZoneId: () => 'UTC',
  zonedDateTimeISO: zoned,
  plainDateTimeISO: (zone: unknown) => zoned(zone).toPlainDateTime(),
  plainDateISO: (zone: unknown) => zoned(zone).toPlainDate(),
  plainTimeISO: (zone: unknown) => zoned(zone).toPlainTime(),
});

const { toLocaleString: instantToLocaleString } = temporal?.Instant.prototype ?? {};
/** An instant is the only value of Temporal that is formatted in the server's zone. */
const temporalPatches = temporalNowPatches.concat(
  patchesFor(temporal?.Instant.prototype, {
    toLocaleString(locales: unknown, options: unknown): string {
      return instantToLocaleString.call(this, locales ?? 'en-US', withDefaultUtc(options));
    },
  }),
);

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

export const formatterPatches: readonly Patch[] = patchesFor(Intl, {
  DateTimeFormat: new Proxy(RealDateTimeFormat, {
    apply: (_, __, args) => createDateTimeFormat(args),
    construct: (_, args) => createDateTimeFormat(args),
  }),
});

const logDate = virtualDate(RealDate, {
  now: nowMs,
  parse: duringSteps(RealDate, 'parse', parseAsUtc),
  convert(args) {
    if (!isStepping()) return args;
    onDate();
    return utcArguments(args);
  },
});

/** The patches of a step, by when they are applied. */
export interface StepPatches {
  readonly always: readonly Patch[];
  /** These do no harm between steps, so a batch of steps applies them once. */
  readonly shared?: readonly Patch[];
  /**
   * These are applied when the step creates or unpacks its first date. A getter for `constructor`
   * would also notice a module's dates, but makes the host's code for dates three times as slow.
   */
  readonly withDate?: readonly Patch[];
}

/** Makes the wall clocks stand at the time of the step, in UTC. */
export const logTimePatches: StepPatches = {
  // The server reads this clock between steps, and a test may have replaced it.
  always: patchesFor(globalThis, { Date: logDate }),
  shared: [...utcMethodPatches, ...formatterPatches, ...temporalPatches],
  withDate: constructorPatches(RealDate, logDate),
};
