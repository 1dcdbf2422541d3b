/**
 * With each command, a client sends the lowest sequence that it still waits for, and servers
 * discard the cached results below it (thesis §6.3). A client that acknowledged a pending request
 * could never learn its outcome.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, ObservedClientEvent, Watch } from '../../../sim/law.js';

export const honestAcknowledgements: Law = {
  name: 'Honest Acknowledgements',
  sentence: 'A client never acknowledges a result that it is still waiting for.',
  watch: () => new HonestAcknowledgementsWatch(),
};

class HonestAcknowledgementsWatch implements Watch {
  readonly sometimes = { 'a client acknowledged an answer': 0 };
  /** The highest `firstUnacknowledged` that each session has sent. */
  readonly #firstUnacknowledged = new Map<number, number>();

  applied(_server: ServerId, { entry }: Applied): undefined {
    const { kind, sessionId, firstUnacknowledged } = entry;
    if (kind !== 'command' || sessionId === 0) return;
    const before = this.#firstUnacknowledged.get(sessionId) ?? 1;
    if (firstUnacknowledged <= before) return;
    this.sometimes['a client acknowledged an answer']++;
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
