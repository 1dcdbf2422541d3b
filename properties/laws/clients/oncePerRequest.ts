/**
 * A client must retry a request under the same id. If a request was sent under several ids, at most
 * one of them may be executed (thesis §6.3). Exactly Once checks each id separately, and would miss
 * that.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import type { CommandId, Law, ObservedClientEvent, Watch } from '../../../sim/law.js';

export const oncePerRequest: Law = {
  name: 'Once Per Request',
  sentence: 'A request is executed at most once, even if it was sent under several ids.',
  watch: () => new OncePerRequestWatch(),
};

class OncePerRequestWatch implements Watch {
  readonly sometimes = { 'a request of a session was executed': 0 };
  /** The index of the last entry that each server's state machine executed. */
  readonly #lastExecuted = new Map<ServerId, number>();
  readonly #executed = new Set<string>();
  /** Maps each id to its request, for requests that have several ids. */
  readonly #requests = new Map<string, number>();
  /** The id under which each such request was executed. */
  readonly #executedAs = new Map<number, string>();
  #requestCount = 0;

  executed(server: ServerId, index: number): undefined {
    this.#lastExecuted.set(server, index);
  }

  applied(server: ServerId, { entry }: Applied): string | undefined {
    const { index, sessionId } = entry;
    if (sessionId === 0 || this.#lastExecuted.get(server) !== index) return undefined;
    const name = describeCommand(entry);
    if (this.#executed.has(name)) return undefined;
    this.#executed.add(name);
    this.sometimes['a request of a session was executed']++;
    return this.#recordExecution(name);
  }

  client(event: ObservedClientEvent): string | undefined {
    if (event.type !== 'settled' || event.names.length < 2) return undefined;
    const request = this.#requestCount++;
    for (const commandName of event.names) {
      const name = describeCommand(commandName);
      this.#requests.set(name, request);
      const violation = this.#executed.has(name) ? this.#recordExecution(name) : undefined;
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #recordExecution(name: string): string | undefined {
    const request = this.#requests.get(name);
    if (request === undefined) return undefined;
    const earlierName = this.#executedAs.get(request) ?? name;
    this.#executedAs.set(request, earlierName);
    return earlierName === name
      ? undefined
      : `one request was executed as ${earlierName} and as ${name}`;
  }
}

function describeCommand(name: CommandId): string {
  return 'sessionId' in name
    ? `command ${name.sequence} of session ${name.sessionId}`
    : `entry ${name.index} of term ${name.term}`;
}
