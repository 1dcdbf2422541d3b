/** Detects two processes with one server id, which keep replacing each other's connection. */
import type { ServerId } from '../../../machines/state/entry.js';

/** This many reconnects by one peer within `windowMs` mean that two processes share its id. */
const replacementsMax = 4;
const windowMs = 30_000;

export class DuplicateIdDetector {
  readonly #replacementTimes = new Map<ServerId, number[]>();

  /** Records that a server's connection was replaced. Returns a warning if that happens often. */
  recordReplacement(
    server: ServerId,
    previousHost: string,
    host: string,
    nowMs: number,
  ): string | undefined {
    const isRecent = (atMs: number) => atMs > nowMs - windowMs;
    const times = [...(this.#replacementTimes.get(server) ?? []).filter(isRecent), nowMs];
    this.#replacementTimes.set(server, times);
    if (times.length < replacementsMax) return undefined;
    this.#replacementTimes.delete(server);
    const locations =
      host === previousHost ? `both at ${host}` : `at ${previousHost} and at ${host}`;
    return (
      `two processes run as this server, ${locations}: ` +
      'stop the one whose folder is the copy, and remove that folder'
    );
  }
}
