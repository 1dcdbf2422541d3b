/** For tests: values by number, so that what is compared often is short. */
export class Numbered<T> {
  readonly #numbers = new Map<string, number>();
  readonly #values: T[] = [];

  of(value: T, name = JSON.stringify(value)): number {
    let number = this.#numbers.get(name);
    if (number === undefined) {
      number = this.#values.length;
      this.#numbers.set(name, number);
      this.#values.push(value);
    }
    return number;
  }

  get(number: number): T {
    return this.#values[number]!;
  }
}
