/**
 * Notices when two processes come as one server, as copies of a folder do: each takes the place of
 * the other's connection, again and again.
 */
import type { ServerId } from '../../../machines/entry.js';

/** A broken connection is replaced once, and a network that fails often does so more slowly. */
const replacedMax = 4;
const withinMs = 30_000;

export class TcpTwins {
  readonly #replaced = new Map<ServerId, number[]>();

  /**
   * A connection from `host` takes the place of one from `hostBefore` that was open. Answers what a
   * person should know, if that has happened too often.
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
