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
    const had = before?.activities ?? [];
    const has = after?.activities ?? [];
    if (had === has || (had.length === 0 && has.length === 0)) return;
    this.#revision++;
    const kept = new Set(has.map(({ number }) => number));
    for (const { number } of had) if (!kept.has(number)) this.#addresses.delete(number);
    for (const number of kept) this.#addresses.set(number, after!.address);
  }
}
