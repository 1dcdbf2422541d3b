/** Sends each actor's events one at a time. */
/**
 * Sends each actor's events one at a time. With several in flight, a leader change could reorder
 * them.
 */
export class InTurn {
  readonly #last = new WeakMap<object, Promise<void>>();

  /**
   * Calls `send` once the previous send of `actor` has settled, or immediately if there is none.
   * `send` must report its own outcome: a rejection is swallowed.
   */
  send(whose: object, send: () => Promise<unknown>): void {
    const before = this.#last.get(whose);
    const ended = () => {
      if (this.#last.get(whose) === sent) this.#last.delete(whose);
    };
    const sent = (before === undefined ? send() : before.then(send)).then(ended, ended);
    this.#last.set(whose, sent);
  }
}
