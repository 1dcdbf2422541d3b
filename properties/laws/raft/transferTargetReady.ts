/** Checks that TimeoutNow is sent only to a server with the leader's whole log (thesis §3.10). */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const successorIsReady: Law = {
  name: 'Successor Is Ready',
  sentence: 'A server that is sent TimeoutNow has the whole log of its leader.',
  watch: () => new TransferTargetWatch(),
};

class TransferTargetWatch implements Watch {
  readonly sometimes = { 'a leader sent TimeoutNow to its successor': 0 };
  readonly #servers = new Map<ServerId, ServerContext>();
  /** Servers that restarted with a new data folder. Messages from their peers do not reach them. */
  readonly #replacedServers = new Set<ServerId>();

  started(server: ServerId, { after }: ServerStep): undefined {
    if (!this.#replacedServers.has(server)) this.#servers.set(server, after.context);
  }

  folderReplaced(server: ServerId, isAnotherStore = false): void {
    this.#servers.delete(server);
    if (isAnotherStore) this.#replacedServers.add(server);
  }

  step(server: ServerId, { after, effects }: ServerStep): string | undefined {
    const { log, currentTerm } = after.context;
    if (!this.#replacedServers.has(server)) this.#servers.set(server, after.context);
    for (const effect of effects) {
      if (effect.type !== 'send' || effect.message.type !== 'TimeoutNowRequest') continue;
      this.sometimes['a leader sent TimeoutNow to its successor']++;
      const successor = this.#servers.get(effect.to);
      // A server in a later term ignores the request, and a new leader may have changed its log.
      if (successor === undefined || successor.currentTerm > currentTerm) continue;
      const { lastIndex, lastTerm } = log;
      const isComparable = lastIndex >= successor.log.base.index;
      if (isComparable && successor.log.termAt(lastIndex) !== lastTerm) {
        return `${server} hands over to ${effect.to}, which does not have entry ${lastIndex}`;
      }
      // The target of TimeoutNow has acknowledged entries in this term, so its term cannot be
      // lower.
      if (successor.currentTerm < currentTerm) {
        return `${server} hands over to ${effect.to}, which does not know term ${currentTerm}`;
      }
    }
    return undefined;
  }
}
