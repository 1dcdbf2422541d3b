/**
 * Traps for sources of nondeterminism. During a step of a replicated machine, the platform's clock,
 * randomness and time zone throw an error that names the replacement. The originals are restored
 * after each step.
 */

import { DateTraps } from './dateTraps.js';

/** A global object whose properties may be replaced. Not every platform has all of them. */
type Holder = Record<string, unknown>;

const platform = globalThis as unknown as Holder;
declare const process: { readonly env: { readonly NODE_ENV?: string } };

/** Cached, because reading the environment takes longer than a step. */
const inDevelopment = isDevelopment();

/** True unless NODE_ENV is `production`. */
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
  constructor(reason: string, instead: string) {
    super(`${reason}; use ${instead}`);
    this.name = 'NotDeterministic';
  }
}

const now = 'now() from raftchart';
const random = 'random() from raftchart';

interface Replaced {
  readonly holder: Holder;
  readonly name: string;
  readonly trap: unknown;
}

/** The original Date constructor, even while the trap is installed. */
export const RealDate = platform['Date'] as DateConstructor;

const dates = new DateTraps(RealDate, (name) =>
  trap(`${name}() of a date`, 'the UTC methods, such as toISOString()'),
);

/** Creates a date for the next step, and enables the Date traps for that step. */
export function dateOf(ms: number): Date {
  dates.areAbout();
  return new RealDate(ms);
}

const dateTrap: DateConstructor = new Proxy(RealDate, {
  apply(): never {
    refuse('Date()', now);
  },
  construct(target, values: unknown[], asked): object {
    if (values.length === 0) refuse('new Date()', now);
    if (values.length > 1) refuse('new Date(year, month)', 'Date.UTC()');
    refuseLocal(values[0]);
    dates.areAbout();
    return Reflect.construct(target, values, asked === dateTrap ? target : asked) as object;
  },
  get(target, name, receiver) {
    if (name === 'now') return dateNow;
    return name === 'parse' ? dateParse : (Reflect.get(target, name, receiver) as unknown);
  },
});

const dateNow = trap('Date.now()', now);

function dateParse(text: string): number {
  refuseLocal(text);
  return RealDate.parse(text);
}

/** Matches date strings that do not depend on the local time zone: date-only, or with a zone. */
const ofZone = /^[+-]?\d+(?:-\d\d){0,2}$|(?:Z|GMT|UTC|[+-]\d\d:?\d\d)(?: \(.*\))?$/iu;

function refuseLocal(time: unknown): void {
  if (typeof time !== 'string' || ofZone.test(time.trim())) return;
  refuse(`Date of ${time}, which has no time zone,`, 'a time that ends in Z');
}

const replaced: readonly Replaced[] = [
  ...traps(platform, { Date: dateTrap }),
  ...traps(platform['Math'], { random: trap('Math.random()', random) }),
  ...traps(platform['performance'], { now: trap('performance.now()', now) }),
  ...traps(platform['process'], {
    hrtime: Object.assign(trap('process.hrtime()', now), {
      bigint: trap('process.hrtime.bigint()', now),
    }),
    uptime: trap('process.uptime()', now),
  }),
  ...traps(platform['crypto'], {
    getRandomValues: trap('crypto.getRandomValues()', random),
    randomUUID: trap('crypto.randomUUID()', random),
  }),
];

/** Whether traps are enabled: as configured, or by default in development and in the simulator. */
export function areTrapsSet(
  asked: boolean | undefined,
  isSimulated = false,
  isDeveloped = inDevelopment,
): boolean {
  return asked ?? (isSimulated || isDeveloped);
}

/** Marks a property that was inherited rather than own before the trap replaced it. */
const inherited = Symbol('inherited');

/** Runs `step` with the traps installed. */
export function withTraps<T>(step: () => T): T {
  const before = replaced.map(({ holder, name }) =>
    Object.hasOwn(holder, name) ? holder[name] : inherited,
  );
  for (const { holder, name, trap } of replaced) holder[name] = trap;
  const end = dates.begin();
  try {
    return step();
  } finally {
    end();
    for (let at = 0; at < replaced.length; at++) {
      const { holder, name } = replaced[at]!;
      const had = before[at];
      // Deleting the trap exposes the inherited property again.
      if (had === inherited) Reflect.deleteProperty(holder, name);
      else holder[name] = had;
    }
  }
}

function trap(what: string, instead: string) {
  return (): never => refuse(what, instead);
}

function refuse(what: string, instead: string): never {
  const reason = `${what} in a replicated machine differs between servers`;
  throw new NotDeterministic(reason, instead);
}

/** Returns the traps in `byName` whose properties exist on `holder` and are replaceable. */
function traps(holder: unknown, byName: Holder): Replaced[] {
  if (typeof holder !== 'object' || holder === null) return [];
  return Object.entries(byName)
    .filter(([name]) => name in holder && mayReplace(holder, name))
    .map(([name, trap]) => ({ holder: holder as Holder, name, trap }));
}

function mayReplace(holder: object, name: string): boolean {
  const own = Object.getOwnPropertyDescriptor(holder, name);
  return own === undefined ? Object.isExtensible(holder) : own.writable === true;
}
