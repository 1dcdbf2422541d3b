/**
 * The sandboxes of entries below feature level 6, which every server evaluates. Such an entry must
 * replay with its original result, so this file keeps their faults: the parser misreads short
 * offsets, the methods of dates change only once a step has a date, and a date's constructor is
 * not the global one.
 *
 * - `enterUtc`, for actor systems: log time in UTC.
 * - `enterLocalTime`, for versions 1 and 2 of the step semantics: log time in the server's zone.
 * - `enterTraps`, for those versions in development: a nondeterministic call throws.
 */
import { onDateUnpacked } from '../../model/packing/pack.js';
import { type Patch, patchesFor } from '../../sandbox/patches.js';
import { enterSandbox } from '../../sandbox/sandbox.js';
import { onDate, running, type StepContext } from '../../sandbox/stepContext.js';
import { formatterPatches, nowMs } from '../../sandbox/stepGlobals.js';
import { utcMethodPatches } from '../../sandbox/utcDates.js';
import { RealDate, virtualDate } from '../../sandbox/virtualDate.js';

const platform = globalThis as Record<string, unknown>;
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

const utcMethods = utcMethodPatches.filter(({ name }) => !/seconds|etYear/iu.test(name));
const methodTraps = utcMethods.map((patch) => ({
  ...patch,
  substitute: trap(`${patch.name}() of a date`, 'the UTC methods, such as toISOString()'),
}));

/** Whether a date was unpacked outside any step. The next step with traps counts it as its own. */
let hasEarlyDate = false;

function noteDate(): void {
  hasEarlyDate ||= running.step === undefined;
  onDate();
}

onDateUnpacked(noteDate);

const dateTrap: DateConstructor = new Proxy(RealDate, {
  apply(): never {
    throwNondeterministic('Date()', nowRemedy);
  },
  construct(target, args: unknown[], newTarget): object {
    if (args.length === 0) throwNondeterministic('new Date()', nowRemedy);
    if (args.length > 1) throwNondeterministic('new Date(year, month)', 'Date.UTC()');
    rejectLocalTime(args[0]);
    noteDate();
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

const traps: readonly Patch[] = [
  ...patchesFor(platform, { Date: dateTrap }),
  ...patchesFor(platform['Math'], { random: trap('Math.random()', randomRemedy) }),
  ...patchesFor(platform['performance'], { now: trap('performance.now()', nowRemedy) }),
  ...patchesFor(platform['process'], {
    hrtime: Object.assign(trap('process.hrtime()', nowRemedy), {
      bigint: trap('process.hrtime.bigint()', nowRemedy),
    }),
    uptime: trap('process.uptime()', nowRemedy),
  }),
  ...patchesFor(platform['crypto'], {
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

function trap(call: string, replacement: string) {
  return (): never => throwNondeterministic(call, replacement);
}

function throwNondeterministic(call: string, replacement: string): never {
  const reason = `${call} in a replicated machine differs between servers`;
  throw new NotDeterministic(reason, replacement);
}

export function enterTraps(context: StepContext, salt: string): () => void {
  const leave = enterSandbox(context, salt, { always: traps, withDate: methodTraps });
  if (hasEarlyDate) noteDate();
  hasEarlyDate = false;
  return leave;
}

const localTimePatches = patchesFor(platform, { Date: virtualDate(RealDate, { now: nowMs }) });

export function enterLocalTime(context: StepContext, salt: string): () => void {
  return enterSandbox(context, salt, { always: localTimePatches });
}

function convert(args: readonly unknown[]): readonly unknown[] {
  if (running.step === undefined) return args;
  noteDate();
  if (args.length > 1) return [Reflect.apply(RealDate.UTC, undefined, args)];
  return typeof args[0] === 'string' ? [parseDate(args[0])] : args;
}

function parseDate(value: unknown): number {
  const text = String(value).trim();
  const hasZone = zoneIndependentPattern.test(text) || /\b[ECMP][SD]T$/u.test(text);
  if (hasZone || running.step === undefined) return RealDate.parse(value as string);
  return RealDate.parse(/\dT\d/iu.test(text) ? `${text}Z` : `${text} UTC`);
}

const utcPatches = [
  ...patchesFor(platform, {
    Date: virtualDate(RealDate, { now: nowMs, parse: parseDate, convert }),
  }),
  ...formatterPatches,
];

export function enterUtc(context: StepContext, salt: string): () => void {
  return enterSandbox(context, salt, { always: utcPatches, withDate: utcMethods });
}
