/**
 * Detects two processes that run under one server id, for example from a copied folder. They reveal
 * themselves by repeatedly replacing each other's connection.
 */
import type { ServerId } from '../../../machines/entry.js';

/** Replacements within `windowMs` that indicate a duplicate. A flaky network causes fewer. */
const replacedMax = 4;
const withinMs = 30_000;

export class TcpTwins {
  readonly #replaced = new Map<ServerId, number[]>();

  /**
   * Records that a connection from `host` replaced an open one from `previousHost`. Returns a
   * warning if that has happened too often.
   */
  replaced(server: ServerId, hostBefore: string, host: string, nowMs: number): string | undefined {
    const isRecent = (atMs: number) => atMs > nowMs - withinMs;
    const times = [...(this.#replaced.get(server) ?? []).filter(isRecent), nowMs];
    this.#replaced.set(server, times);
    if (times.length < replacedMax) return undefined;
    this.#replaced.delete(server);
    const places = host === hostBefore ? `both at ${host}` : `at ${hostBefore} and at ${host}`;
    return (
      `two processes run as this server, ${places}: ` +
      'stop the one whose folder is the copy, and remove that folder'
    );
  }
}
