/** Maps the number of each pending activity to the address of its instance. */
import type { Instance } from '../instance.js';

/** Maps the number of each pending activity to the address of its instance. */
export class ActivityIndex {
  readonly #addresses = new Map<number, string>();
  #revision = 0;

  /** Increments at each change. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#addresses.size;
  }

  /** Returns the address of the activity's instance, or undefined if the activity has ended. */
  get(number: number): string | undefined {
    return this.#addresses.get(number);
  }

  /** The numbers of all activities, in this server's insertion order. */
  numbers(): Iterable<number> {
    return this.#addresses.keys();
  }

  /** Replaces the activities of `before` with those of `after`. */
  change(before: Instance | undefined, after: Instance | undefined): void {
    const oldActivities = before?.activities ?? [];
    const newActivities = after?.activities ?? [];
    if (
      oldActivities === newActivities ||
      (oldActivities.length === 0 && newActivities.length === 0)
    )
      return;
    this.#revision++;
    const newNumbers = new Set(newActivities.map(({ number }) => number));
    for (const { number } of oldActivities)
      if (!newNumbers.has(number)) this.#addresses.delete(number);
    for (const number of newNumbers) this.#addresses.set(number, after!.address);
  }
}
