/**
 * Traps: throwing stand-ins for sources of nondeterminism. During a step of a replicated machine,
 * using the platform's clock, randomness or time zone throws an error that says what to use
 * instead. The originals are restored after each step.
 */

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
  readonly name: string;
  readonly trap: unknown;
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

const replacements: readonly Replacement[] = [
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

/**
 * Recorded in place of a property's original value if the object inherited that property before a
 * trap replaced it.
 */
const inheritedMarker = Symbol('inherited');

export function withTraps<T>(step: () => T): T {
  const originals = replacements.map(({ holder, name }) =>
    Object.hasOwn(holder, name) ? holder[name] : inheritedMarker,
  );
  for (const { holder, name, trap } of replacements) holder[name] = trap;
  const endStep = dateTraps.beginStep();
  try {
    return step();
  } finally {
    endStep();
    for (let index = 0; index < replacements.length; index++) {
      const { holder, name } = replacements[index]!;
      const original = originals[index];
      // Deleting the trap exposes the inherited property again.
      if (original === inheritedMarker) Reflect.deleteProperty(holder, name);
      else holder[name] = original;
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

/** Returns the traps in `byName` whose properties exist on `holder` and are replaceable. */
function replacementsFor(holder: unknown, byName: GlobalObject): Replacement[] {
  if (typeof holder !== 'object' || holder === null) return [];
  return Object.entries(byName)
    .filter(([name]) => name in holder && isReplaceable(holder, name))
    .map(([name, trap]) => ({ holder: holder as GlobalObject, name, trap }));
}

function isReplaceable(holder: object, name: string): boolean {
  const descriptor = Object.getOwnPropertyDescriptor(holder, name);
  return descriptor === undefined ? Object.isExtensible(holder) : descriptor.writable === true;
}
