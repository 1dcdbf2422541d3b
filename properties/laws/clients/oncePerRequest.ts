/**
 * A client must retry a request under the same id. If a request was sent under several ids, at most
 * one of them may be executed (thesis §6.3). Exactly Once checks each id separately, and would miss
 * that.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import type { ClientHappening, CommandName, Law, Watch } from '../../../sim/law.js';

export const oncePerRequest: Law = {
  name: 'Once Per Request',
  sentence: 'A request is executed at most once, even if it was sent under several ids.',
  watch: () => new OncePerRequestWatch(),
};

class OncePerRequestWatch implements Watch {
  readonly sometimes = { 'a request of a session was executed': 0 };
  /** The index of the last entry that each server's state machine executed. */
  readonly #given = new Map<ServerId, number>();
  readonly #executed = new Set<string>();
  /** Maps each id to its request, for requests that have several ids. */
  readonly #requests = new Map<string, number>();
  /** The id under which each such request was executed. */
  readonly #executedAs = new Map<number, string>();
  #count = 0;

  executed(server: ServerId, index: number): undefined {
    this.#given.set(server, index);
  }

  applied(server: ServerId, { entry }: Applied): string | undefined {
    const { index, sessionId } = entry;
    if (sessionId === 0 || this.#given.get(server) !== index) return undefined;
    const name = text(entry);
    if (this.#executed.has(name)) return undefined;
    this.#executed.add(name);
    this.sometimes['a request of a session was executed']++;
    return this.#executedUnder(name);
  }

  client(happening: ClientHappening): string | undefined {
    if (happening.type !== 'settled' || happening.names.length < 2) return undefined;
    const request = this.#count++;
    for (const given of happening.names) {
      const name = text(given);
      this.#requests.set(name, request);
      const broken = this.#executed.has(name) ? this.#executedUnder(name) : undefined;
      if (broken !== undefined) return broken;
    }
    return undefined;
  }

  #executedUnder(name: string): string | undefined {
    const request = this.#requests.get(name);
    if (request === undefined) return undefined;
    const other = this.#executedAs.get(request) ?? name;
    this.#executedAs.set(request, other);
    return other === name ? undefined : `one request was executed as ${other} and as ${name}`;
  }
}

function text(name: CommandName): string {
  return 'sessionId' in name
    ? `command ${name.sequence} of session ${name.sessionId}`
    : `entry ${name.index} of term ${name.term}`;
}
