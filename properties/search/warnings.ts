/** Warnings of the testing functions: the reasons why a test checks less than it seems to. */

import { assertKnownOptions } from '../../machines/basics/knownOptions.js';
import { nearestName } from '../../machines/basics/nearestName.js';

export interface WarningOptions {
  /** Whether each warning fails the test (default false). */
  readonly strict?: boolean;
  /** Receives, once each, the notes on what could not be tested (default: `console.warn`). */
  onWarning?(message: string): void;
}

/** A table with every option of `T`, so that the compiler notices a missing one. */
export type OptionNames<T> = Readonly<Record<Exclude<keyof T, keyof WarningOptions>, true>>;

/** Throws for an option that is neither a key of `known` nor one of {@link WarningOptions}. */
export function assertTestOptions(subject: string, options: object, known: object): void {
  assertKnownOptions(subject, options, { ...known, strict: true, onWarning: true });
}

export class Warnings {
  readonly #options: WarningOptions;
  readonly #messages = new Set<string>();
  readonly #printed = new Set<string>();

  constructor(options: WarningOptions) {
    this.#options = options;
  }

  get messages(): string[] {
    return [...this.#messages];
  }

  get isStrict(): boolean {
    return this.#options.strict === true;
  }

  /** Returns the warnings of one test of a suite. They are printed once, but fail each test. */
  forOneTest(): Warnings {
    const onWarning = (message: string): void => {
      if (!this.#printed.has(message)) this.#print(message);
    };
    return new Warnings({ strict: this.isStrict, onWarning });
  }

  add(message: string): void {
    if (this.#messages.has(message)) return;
    this.#messages.add(message);
    this.#print(message);
  }

  /** Prints a message once. It is no warning, so it fails no test, not even through `onWarning`. */
  note(message: string): void {
    if (!this.#printed.has(message)) console.warn(`raftchart/testing: ${message}`);
    this.#printed.add(message);
  }

  #print(message: string): void {
    this.#printed.add(message);
    if (this.#options.onWarning !== undefined) this.#options.onWarning(message);
    else if (!this.isStrict) console.warn(`raftchart/testing: ${message}`);
  }

  /** Throws an error that lists the warnings, if there are any and the test is strict. */
  assertNone(): void {
    if (!this.isStrict || this.#messages.size === 0) return;
    throw new Error(['A strict test allows no warnings:', ...this.#messages].join('\n- '));
  }
}

/** Returns the end of a message about a misspelt name, or '' if no known name is similar. */
export function suggestion(name: string, names: readonly string[]): string {
  const nearest = nearestName(name, names);
  return nearest === undefined ? '' : `; did you mean ${nearest}?`;
}

const listedNamesMax = 12;

/** Joins the first few names, and counts the rest. */
export function namesText(names: readonly string[]): string {
  const rest = names.length > listedNamesMax ? `; and ${names.length - listedNamesMax} more` : '';
  return names.slice(0, listedNamesMax).join('; ') + rest;
}

/** Yields a warning for each kind of thing that no run reached, and that `unreachable` lacks. */
export function* unreachedWarnings(
  unreached: Readonly<Record<string, readonly string[]>>,
  unreachable: Readonly<Record<string, string>> = {},
): Generator<string> {
  for (const [kind, names] of Object.entries(unreached)) {
    const unexplained = names.filter((name) => !Object.hasOwn(unreachable, name));
    if (unexplained.length > 0) yield `no run reached these ${kind}: ${namesText(unexplained)}`;
  }
}
