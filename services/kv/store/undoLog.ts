/**
 * Records how to reverse the changes of a command, script or transaction, which is rolled back if
 * it exceeds a limit.
 *
 * A view of the keyspace could be restored too, but every script would then copy the leaves and
 * tree nodes that it modifies. That costs more than most scripts do. So the keyspace records single
 * changes until the log is full, and then takes a view instead. The log's memory is thus bounded.
 */

/** The approximate size of a reversal, without the data that it retains, in bytes. */
const reversalBytes = 512;
const fullBytes = 4 * 1024 * 1024;

export class UndoLog {
  /** Whether a rollback also restores `KeyCreations`. It must not in an entry without limits. */
  readonly restoresCreations: boolean;
  readonly #reversals: (() => void)[] = [];
  #bytesSinceMark = 0;

  constructor(restoresCreations: boolean) {
    this.restoresCreations = restoresCreations;
  }

  get isFull(): boolean {
    return this.#bytesSinceMark > fullBytes;
  }

  /** Returns a position to which the log can be rolled back. */
  mark(): number {
    this.#bytesSinceMark = 0;
    return this.#reversals.length;
  }

  /** Adds a function that reverses a change. It runs after those of all later changes. */
  add(reversal: () => void, retainedBytes = 0): void {
    this.#reversals.push(reversal);
    this.#bytesSinceMark += reversalBytes + retainedBytes;
  }

  /** Reverses all changes since `mark`. The reversals must not add to this log. */
  rollBack(mark = 0): void {
    while (this.#reversals.length > mark) this.#reversals.pop()!();
  }

  /** Keeps all changes, and releases the data that they replaced. */
  commit(): void {
    this.#reversals.length = 0;
  }
}
