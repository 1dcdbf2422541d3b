/**
 * Records how to reverse the changes of a script, which is rolled back if it exceeds a limit.
 *
 * A view of the keyspace could be restored too, but every script would then copy the leaves and
 * tree nodes that it modifies. That costs more than most scripts do.
 */
export class UndoLog {
  readonly #reversals: (() => void)[] = [];

  /** Adds a function that reverses a change. It runs after those of all later changes. */
  add(reversal: () => void): void {
    this.#reversals.push(reversal);
  }

  /** Reverses all changes. The reversals must not add to this log. */
  rollBack(): void {
    while (this.#reversals.length > 0) this.#reversals.pop()!();
  }

  /** Keeps all changes, and releases the data that they replaced. */
  commit(): void {
    this.#reversals.length = 0;
  }
}
