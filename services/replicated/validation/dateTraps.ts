/**
 * Traps for what a date answers by the time zone, or by the language, of a server. There are many,
 * and most steps know no date: they are set once there is one.
 */

const names = [
  ...['Date', 'Day', 'FullYear', 'Hours', 'Minutes', 'Month', 'TimezoneOffset'].map(
    (part) => `get${part}`,
  ),
  ...['Date', 'FullYear', 'Hours', 'Minutes', 'Month'].map((part) => `set${part}`),
  ...['', 'Date', 'Time', 'Locale', 'LocaleDate', 'LocaleTime'].map((part) => `to${part}String`),
];

export class DateTraps {
  readonly #methods: Record<string, unknown>;
  readonly #traps: readonly (() => never)[];
  #areAbout = false;
  #isStepping = false;
  /** What the traps stand in the place of, while they are set. */
  #own: readonly unknown[] | undefined;

  constructor({ prototype }: DateConstructor, trap: (name: string) => () => never) {
    this.#methods = prototype as unknown as Record<string, unknown>;
    this.#traps = names.map(trap);
  }

  /** There is a date in this step, or in the next one. */
  areAbout(): void {
    this.#areAbout = true;
    if (this.#isStepping) this.#set();
  }

  /** A step begins; answers how to end it. */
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
