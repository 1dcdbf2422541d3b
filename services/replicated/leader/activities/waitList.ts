/** The waits of activities, oldest first. Unlike a `Map`, a linked list never pauses to grow. */

export interface Wait {
  /** The number of the activity. */
  readonly number: number;
  /** In monotonic ms. */
  readonly sinceMs: number;
  older: Wait | undefined;
  younger: Wait | undefined;
}

export class WaitList {
  oldest: Wait | undefined;
  #youngest: Wait | undefined;

  add(number: number, sinceMs: number): Wait {
    const wait: Wait = { number, sinceMs, older: this.#youngest, younger: undefined };
    if (wait.older === undefined) this.oldest = wait;
    else wait.older.younger = wait;
    this.#youngest = wait;
    return wait;
  }

  /** The wait must be in the list. */
  remove(wait: Wait): void {
    const { older, younger } = wait;
    if (older === undefined) this.oldest = younger;
    else older.younger = younger;
    if (younger === undefined) this.#youngest = older;
    else younger.older = older;
    wait.older = wait.younger = undefined;
  }
}
