/** Tracks whether a server is ready for requests. */
export class Readiness {
  #server;
  #hasCaughtUp = false;
  #isStopping = false;

  constructor(server) {
    this.#server = server;
  }

  /** Marks the server as permanently not ready. */
  beginStopping() {
    this.#isStopping = true;
  }

  /** Returns why the server is not ready, or undefined if it is. */
  notReadyReason() {
    const { role, leaderId, commitIndex, lastApplied } = this.#server.status();
    if (this.#isStopping || role === 'stopped') return 'shutting down';
    if (leaderId === undefined) return 'no leader is known';
    // Catching up once is enough to stay ready, because every server lags briefly now and then.
    this.#hasCaughtUp ||= commitIndex > 0 && lastApplied >= commitIndex;
    return this.#hasCaughtUp
      ? undefined
      : `catching up: ${lastApplied} of ${commitIndex} entries applied`;
  }
}
