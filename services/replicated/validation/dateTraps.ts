/** Traps for the Date methods that depend on the server's time zone or locale. */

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
export class DateTraps {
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

  /** Records that the current or the next step has a date. */
  noteDate(): void {
    this.#hasDates = true;
    if (this.#isStepping) this.#install();
  }

  /** Starts a step. Returns a function that ends it. */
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
