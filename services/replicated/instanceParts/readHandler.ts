/** Passes reads and watches to `queries.ts`, and serves the observers in this process. */
import { Queries } from '../queries.js';
import { type InstanceUpdate } from '../reads/changes/watchable.js';

import type { SharedState } from './sharedState.js';

export class ReadHandler {
  readonly queries: Queries;
  readonly #state: SharedState;

  constructor(state: SharedState) {
    this.#state = state;
    const { replica, context, workerFeed, diagnostics } = state;
    const nextEntry = () => state.log?.entryAt(state.lastIndex + 1);
    this.queries = new Queries({
      replica,
      workerFeed,
      diagnostics,
      appliedUntilMs: () => Math.max(context.logTimeMs, nextEntry()?.stampMs ?? state.wallMs()),
      appliedTerm: () => state.log?.entryAt(state.lastIndex)?.term,
      isReplaying: () => state.isReplaying && nextEntry() !== undefined,
      getLog: () => state.log,
    });
  }

  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void): () => void {
    const { context } = this.#state;
    const address = context.addressOf({ machine, key });
    if (!context.store.isPlaceholder) listener(context.updateOf(address));
    return context.watchers.follow(address, -1, (update) => {
      const taggedUpdate = { ...update(), ...context.tagOf(context.store.get(address)) };
      listener(this.#state.isReplaying ? withoutEvents(taggedUpdate) : taggedUpdate);
    });
  }
}

/** Removes the emitted and rejected events from a replayed change; they were delivered before. */
function withoutEvents(update: InstanceUpdate): InstanceUpdate {
  return { ...update, emitted: [], rejected: undefined };
}
