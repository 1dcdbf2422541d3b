/**
 * A check passes, fails, or is undecided, and only a pass is a success. It is undecided if it finds
 * no failure but has a doubt: a reason why it has checked less than it seems to. Each doubt has a
 * name, by which the option `waive` accepts it.
 */

import { assertKnownOptions, withInternalOptions } from '../../machines/basics/knownOptions.js';
import { nearestName } from '../../machines/basics/nearestName.js';

/** Users' tests name these kinds, so they stay the same. docs/3-reference/testing.md has each. */
export const doubtKinds = [
  'chance',
  'deadlines',
  'impure',
  'limit',
  'needs-payload',
  'no-handler',
  'no-implementation',
  'not-modelled',
  'outside-sender',
  'reached',
  'stale-result',
  'extra-request',
  'unchecked',
  'unknown-name',
  'unreached',
] as const;

export type DoubtKind = (typeof doubtKinds)[number];

/** A reason why a check has checked less than it seems to. */
export interface Doubt {
  /** A kind of doubt, followed by its subject if it has one, as in `no-implementation:save`. */
  readonly name: string;
  readonly message: string;
}

export interface DoubtOptions {
  /** The names of the doubts to accept. A kind without a subject accepts all doubts of its kind. */
  readonly waive?: readonly string[];
  /** Every check is strict: it does not pass with a doubt that `waive` lacks. */
  readonly strict?: true;
}

/** A table with every option of `T`, so that the compiler notices a missing one. */
export type OptionNames<T> = Readonly<Record<Exclude<keyof T, keyof DoubtOptions>, true>>;

/** Throws for an option that is neither a key of `known` nor one of {@link DoubtOptions}. */
export function assertTestOptions(subject: string, options: object, known: object): void {
  const { waive = [], strict = true } = options as Partial<Record<string, unknown>>;
  if (strict !== true)
    throw new RangeError(`${subject} is always strict; name the doubts to accept in \`waive\``);
  const names = withInternalOptions({ ...known, waive: true }, { strict: true });
  assertKnownOptions(subject, options, names);
  if (!Array.isArray(waive)) throw new TypeError('waive must be a list of the names of doubts');
  for (const name of waive) {
    const kind = String(name).split(':')[0]!;
    if (doubtKinds.some((own) => own === kind)) continue;
    const hint = suggestion(kind, doubtKinds) || `; the kinds are ${doubtKinds.join(', ')}`;
    throw new RangeError(`waive: there is no doubt ${kind}${hint}`);
  }
}

/** Thrown by a check that has found no failure, but has doubts that `waive` lacks. */
export class Undecided extends Error {
  readonly doubts: readonly Doubt[];
  constructor(doubts: readonly Doubt[]) {
    super(undecidedText(doubts));
    this.name = 'Undecided';
    this.doubts = doubts;
  }
}

/** The most doubts of one kind that a message shows. */
const shownMax = 12;

/** Returns a line for each doubt. */
export function doubtLines(doubts: readonly Doubt[]): string[] {
  return doubtKinds.flatMap((kind) => {
    const lines = doubts
      .filter(({ name }) => name.split(':')[0] === kind)
      .map(({ name, message }) => `- ${message} [${name}]`);
    const rest = lines.length > shownMax ? [`- and ${lines.length - shownMax} more [${kind}]`] : [];
    return [...lines.slice(0, shownMax), ...rest];
  });
}

export function undecidedText(doubts: readonly Doubt[]): string {
  return [
    'The check is undecided:',
    ...doubtLines(doubts),
    `To accept a doubt, pass its name, as in waive: ${JSON.stringify([doubts[0]?.name])}`,
  ].join('\n');
}

/** Collects the doubts of one check. */
export class Doubts {
  readonly #waived: readonly string[];
  readonly #open = new Map<string, Doubt>();

  constructor({ waive = [] }: DoubtOptions) {
    this.#waived = waive;
  }

  /** The doubts that are not waived. */
  get open(): Doubt[] {
    return [...this.#open.values()];
  }

  isWaived(kind: DoubtKind, subject?: string): boolean {
    return this.#waived.includes(kind) || this.#waived.includes(nameOf(kind, subject));
  }

  add(kind: DoubtKind, message: string, subject?: string): void {
    if (this.isWaived(kind, subject)) return;
    const name = nameOf(kind, subject);
    this.#open.set(`${name} ${message}`, { name, message });
  }

  has(kind: DoubtKind, subject?: string): boolean {
    return [...this.#open.values()].some(({ name }) => name === nameOf(kind, subject));
  }

  /**
   * Adds a doubt for each of `names` that `unreachable` lacks. `what` is a noun, such as `state`.
   */
  addUnreached(what: string, names: readonly string[], unreachable: object = {}): void {
    const remedy = 'add events that lead there, or list it in `unreachable`';
    for (const name of names)
      if (!Object.hasOwn(unreachable, name))
        this.add('unreached', `the ${what} ${name} was never reached; ${remedy}`, name);
  }

  /** Throws {@link Undecided} if a doubt is open. */
  assertNone(): void {
    if (this.#open.size > 0) throw new Undecided(this.open);
  }
}

function nameOf(kind: DoubtKind, subject: string | undefined): string {
  return subject === undefined ? kind : `${kind}:${subject}`;
}

/** Returns the end of a message about a misspelt name, or '' if no known name is similar. */
export function suggestion(name: string, names: readonly string[]): string {
  const nearest = nearestName(name, names);
  return nearest === undefined ? '' : `; did you mean ${nearest}?`;
}
