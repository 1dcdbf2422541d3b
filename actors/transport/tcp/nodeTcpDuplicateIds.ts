/**
 * Detects two processes that run under one server id, for example from a copied folder. They reveal
 * themselves by repeatedly replacing each other's connection.
 */
import type { ServerId } from '../../../machines/entry.js';

/**
 * If a server's connection is replaced this many times within `windowMs`, two processes probably
 * share its id. A flaky network causes fewer replacements.
 */
const replacementsMax = 4;
const windowMs = 30_000;

export class DuplicateIdDetector {
  readonly #replacementTimes = new Map<ServerId, number[]>();

  /**
   * Records that a connection from `host` replaced an open one from `previousHost`. Returns a
   * warning if that has happened too often.
   */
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
