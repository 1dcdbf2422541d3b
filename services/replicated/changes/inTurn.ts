/** Sends each actor's events one at a time. */
/**
 * Sends each actor's events one at a time. With several in flight, a leader change could reorder
 * them.
 */
export class SendQueue {
  readonly #lastSend = new WeakMap<object, Promise<void>>();

  /**
   * Calls `send` once the previous send of `actor` has settled, or immediately if there is none.
   * `send` must report its own outcome: a rejection is swallowed.
   */
  send(actor: object, send: () => Promise<unknown>): void {
    const previous = this.#lastSend.get(actor);
    const onSettled = () => {
      if (this.#lastSend.get(actor) === sent) this.#lastSend.delete(actor);
    };
    const sent = (previous === undefined ? send() : previous.then(send)).then(onSettled, onSettled);
    this.#lastSend.set(actor, sent);
  }
}
