/** Interns values as small integers, which are cheap to compare. */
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
