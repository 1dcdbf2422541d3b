/** The invariants on how clients retry and acknowledge their requests. */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { CommandId, Law, ObservedClientEvent, Watch } from '../../../sim/law.js';

/**
 * A client must retry a request under the same id. If a request was sent under several ids, it may
 * be executed under at most one id (thesis §6.3). The Exactly Once invariant checks each id
 * separately, and would therefore miss a request that is executed under two ids.
 */
export const oncePerRequest: Law = {
  name: 'Once Per Request',
  sentence: 'A request is executed at most once, even if it was sent under several ids.',
  watch: () => new OncePerRequestWatch(),
};

class OncePerRequestWatch implements Watch {
  readonly sometimes = { 'a request of a session was executed': 0 };
  /** The index of the last entry that each server's state machine executed. */
  readonly #lastExecuted = new Map<ServerId, number>();
  readonly #executedIds = new Set<string>();
  /** For requests that were sent under several ids, maps each id to the request's number. */
  readonly #requestNumbers = new Map<string, number>();
  /** For each request that was sent under several ids, the id under which it was executed. */
  readonly #executedIdByRequest = new Map<number, string>();
  #requestCount = 0;

  executed(server: ServerId, index: number): undefined {
    this.#lastExecuted.set(server, index);
  }

  applied(server: ServerId, { entry }: Applied): string | undefined {
    const { index, sessionId } = entry;
    if (sessionId === 0 || this.#lastExecuted.get(server) !== index) return undefined;
    const name = describeCommand(entry);
    if (this.#executedIds.has(name)) return undefined;
    this.#executedIds.add(name);
    this.sometimes['a request of a session was executed']++;
    return this.#recordExecution(name);
  }

  client(event: ObservedClientEvent): string | undefined {
    if (event.type !== 'settled' || event.names.length < 2) return undefined;
    const requestNumber = this.#requestCount++;
    for (const commandName of event.names) {
      const name = describeCommand(commandName);
      this.#requestNumbers.set(name, requestNumber);
      const violation = this.#executedIds.has(name) ? this.#recordExecution(name) : undefined;
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #recordExecution(name: string): string | undefined {
    const requestNumber = this.#requestNumbers.get(name);
    if (requestNumber === undefined) return undefined;
    const earlierName = this.#executedIdByRequest.get(requestNumber) ?? name;
    this.#executedIdByRequest.set(requestNumber, earlierName);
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

/**
 * Checks that a client never acknowledges a pending request. With each command, a client sends the
 * lowest sequence number that it still waits for. Servers discard the cached results below that
 * number (thesis §6.3). A client that acknowledged a pending request could therefore never learn
 * the request's outcome.
 */
export const honestAcknowledgements: Law = {
  name: 'Honest Acknowledgements',
  sentence: 'A client never acknowledges a result that it is still waiting for.',
  watch: () => new HonestAcknowledgementsWatch(),
};

class HonestAcknowledgementsWatch implements Watch {
  readonly sometimes = { 'a client acknowledged a result': 0 };
  /** The highest `firstUnacknowledged` that each session has sent. */
  readonly #firstUnacknowledged = new Map<number, number>();

  applied(_server: ServerId, { entry }: Applied): undefined {
    const { kind, sessionId, firstUnacknowledged } = entry;
    if (kind !== 'command' || sessionId === 0) return;
    const previousWatermark = this.#firstUnacknowledged.get(sessionId) ?? 1;
    if (firstUnacknowledged <= previousWatermark) return;
    this.sometimes['a client acknowledged a result']++;
    this.#firstUnacknowledged.set(sessionId, firstUnacknowledged);
  }

  client(event: ObservedClientEvent): string | undefined {
    if (event.type !== 'settled') return undefined;
    for (const name of event.names) {
      if (!('sessionId' in name)) continue;
      const { sessionId, sequence } = name;
      const firstPending = this.#firstUnacknowledged.get(sessionId) ?? 1;
      if (sequence >= firstPending) continue;
      return (
        `command ${sequence} of session ${sessionId} settled after its client had ` +
        `acknowledged all below ${firstPending}`
      );
    }
    return undefined;
  }
}
