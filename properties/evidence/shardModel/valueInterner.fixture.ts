/** Interns values as small integers, which are cheap to compare. */
export class ValueInterner<T> {
  readonly #numbers = new Map<string, number>();
  readonly #values: T[] = [];

  intern(value: T, key = JSON.stringify(value)): number {
    let id = this.#numbers.get(key);
    if (id === undefined) {
      id = this.#values.length;
      this.#numbers.set(key, id);
      this.#values.push(value);
    }
    return id;
  }

  get(id: number): T {
    return this.#values[id]!;
  }
}
