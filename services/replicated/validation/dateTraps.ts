/** Traps for the Date methods that depend on the server's time zone or locale. */

const names = [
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
  #areAbout = false;
  #isStepping = false;
  /** The original methods, while the traps are installed. */
  #own: readonly unknown[] | undefined;

  constructor({ prototype }: DateConstructor, trap: (name: string) => () => never) {
    this.#methods = prototype as unknown as Record<string, unknown>;
    this.#traps = names.map(trap);
  }

  /** Records that the current or the next step has a date. */
  areAbout(): void {
    this.#areAbout = true;
    if (this.#isStepping) this.#set();
  }

  /** Starts a step. Returns a function that ends it. */
  begin(): () => void {
    const [wasStepping, wereSet] = [this.#isStepping, this.#own !== undefined];
    this.#isStepping = true;
    if (this.#areAbout) this.#set();
    return () => {
      this.#isStepping = wasStepping;
      this.#areAbout = wereSet;
      if (!wereSet) this.#takeAway();
    };
  }

  #set(): void {
    if (this.#own !== undefined) return;
    this.#own = names.map((name) => this.#methods[name]);
    names.forEach((name, at) => (this.#methods[name] = this.#traps[at]));
  }

  #takeAway(): void {
    const own = this.#own;
    if (own === undefined) return;
    names.forEach((name, at) => (this.#methods[name] = own[at]));
    this.#own = undefined;
  }
}
