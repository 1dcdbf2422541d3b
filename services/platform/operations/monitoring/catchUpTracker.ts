/**
 * Decides whether a server has caught up with its leader, in rounds (thesis §4.2.1).
 *
 * A round begins when the leader reports its commit index, and ends when the server has applied
 * that index. The leader goes on meanwhile, so only a short round shows that the server is close.
 * The server's own log and snapshot prove nothing: they may be old although their term is current.
 *
 * A long entry, such as a script, delays all servers alike. Its time therefore never makes a server
 * fall behind: a load balancer would lose all of them at once.
 */

/** A round of at most this many ms shows that a server has caught up. */
export const catchUpRoundMsMax = 1_000;
/** A server falls behind if a round lasts this many ms, or if no leader reports for as long. */
export const applyDelayMsMax = 5_000;

/** The parts of a server that the tracker reads. */
export interface TrackedServer {
  lastApplied(): number;
  /** Returns the term of a log entry, unless the log does not have it. */
  termAt(index: number): number | undefined;
  /** Returns the total time that the server has spent in long entries, in ms. */
  longEntriesMs(): number;
}

export class CatchUpTracker {
  readonly #server: TrackedServer;
  #round:
    | {
        readonly index: number;
        readonly term: number;
        readonly sinceMs: number;
        readonly dueMs: number;
      }
    | undefined;
  #lastReportMs = Number.NEGATIVE_INFINITY;
  #hasCaughtUp = false;

  constructor(server: TrackedServer) {
    this.#server = server;
  }

  /** Records the commit index of the current term's leader, which may be the server itself. */
  onLeaderCommit(index: number, term: number, nowMs: number): void {
    const countedMs = nowMs - this.#server.longEntriesMs();
    if (countedMs - this.#lastReportMs >= applyDelayMsMax) this.restart();
    this.#lastReportMs = countedMs;
    this.#checkRound(nowMs);
    this.#round ??= { index, term, sinceMs: nowMs, dueMs: countedMs + applyDelayMsMax };
  }

  hasCaughtUp(nowMs: number): boolean {
    this.#checkRound(nowMs);
    return this.#hasCaughtUp;
  }

  /** Counts the server as behind until a new round has ended. */
  restart(): void {
    this.#round = undefined;
    this.#hasCaughtUp = false;
  }

  #checkRound(nowMs: number): void {
    if (this.#round === undefined) return;
    const { index, term, sinceMs, dueMs } = this.#round;
    if (nowMs - this.#server.longEntriesMs() >= dueMs) this.#hasCaughtUp = false;
    if (this.#server.lastApplied() < index) return;
    this.#round = undefined;
    // A new leader learns what is committed only by committing an entry of its own term (§8).
    const isLeaderInformed = this.#server.termAt(index) === term;
    this.#hasCaughtUp ||= isLeaderInformed && nowMs - sinceMs <= catchUpRoundMsMax;
  }
}
