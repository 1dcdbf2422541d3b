/**
 * Traps for what differs between servers: while a replicated machine steps, the platform's clock,
 * its chance and its time zone throw an error that says what to use instead. They are taken away
 * after each step.
 */

import { DateTraps } from './dateTraps.js';

/** By name, what a platform has; not each has all. */
type Holder = Record<string, unknown>;

const platform = globalThis as unknown as Holder;
declare const process: { readonly env: { readonly NODE_ENV?: string } };

/** Looked up once: to ask the environment takes longer than a step. */
const inDevelopment = isDevelopment();

/** Whether this is development: NODE_ENV does not say production. */
function isDevelopment(): boolean {
  // Spelled out: bundlers for browsers put a text in its place. Without one there is no `process`.
  try {
    return process.env.NODE_ENV !== 'production';
  } catch {
    return true;
  }
}

/** Thrown out of a machine that asks for what every server answers otherwise. */
export class NotDeterministic extends Error {
  constructor(reason: string, instead: string) {
    super(`${reason}; use ${instead}`);
    this.name = 'NotDeterministic';
  }
}

const now = 'now() of raftchart';
const random = 'random() of raftchart';

interface Replaced {
  readonly holder: Holder;
  readonly name: string;
  readonly trap: unknown;
}

/** The platform's own, whatever stands in its place now. */
export const RealDate = platform['Date'] as DateConstructor;

const dates = new DateTraps(RealDate, (name) =>
  trap(`${name}() of a date`, 'its methods for UTC, as toISOString()'),
);

/** A date for a machine that is about to step. */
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

/** A day alone is one of UTC; a time without a zone is in that of the server. */
const ofZone = /^[+-]?\d+(?:-\d\d){0,2}$|(?:Z|GMT|UTC|[+-]\d\d:?\d\d)(?: \(.*\))?$/iu;

function refuseLocal(time: unknown): void {
  if (typeof time !== 'string' || ofZone.test(time.trim())) return;
  refuse(`Date of ${time}, which has no time zone,`, 'one that ends in Z');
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

/**
 * Whether the traps are set: as they were asked for, or else in development and in the simulator.
 */
export function areTrapsSet(
  asked: boolean | undefined,
  isSimulated = false,
  isDeveloped = inDevelopment,
): boolean {
  return asked ?? (isSimulated || isDeveloped);
}

/** In the place of what a holder has not of its own. */
const inherited = Symbol('inherited');

/** Runs `step` with the traps set. */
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
      // What is not its own comes from its class again.
      if (had === inherited) Reflect.deleteProperty(holder, name);
      else holder[name] = had;
    }
  }
}

function trap(what: string, instead: string) {
  return (): never => refuse(what, instead);
}

function refuse(what: string, instead: string): never {
  const reason = `${what} in a replicated machine answers every server otherwise`;
  throw new NotDeterministic(reason, instead);
}

/** What of `byName` a platform has, and lets replace. */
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
