/**
 * State Machine Safety: if a server has applied an entry at an index, no server ever applies a
 * different one there (Figure 3, §5.4.3). Entries are compared when they are committed, and again
 * when they are applied. Each server applies every index once and in order, except those that a
 * snapshot covers.
 */
import type { Applied, ServerStep } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';
import { sameContent } from './logMatching.js';

export const stateMachineSafety: Law = {
  name: 'State Machine Safety',
  sentence:
    'No two servers apply different entries at the same index, and each applies them in order.',
  watch: () => new StateMachineSafetyWatch(),
};

class StateMachineSafetyWatch implements Watch {
  readonly sometimes = {
    'an entry was applied by two servers': 0,
    'a snapshot was installed': 0,
    'a server started from a snapshot': 0,
  };
  readonly #committed: { readonly entry: Entry; readonly server: ServerId }[] = [];
  readonly #lastApplied = new Map<ServerId, number>();

  started(server: ServerId, { after }: ServerStep): string | undefined {
    const { base } = after.context.snapshot;
    this.#lastApplied.set(server, base.index);
    if (base.index === 0) return undefined;
    this.sometimes['a server started from a snapshot']++;
    return this.#checkSnapshotTerm(server, base);
  }

  step(server: ServerId, { before, after, effects }: ServerStep): string | undefined {
    const { commitIndex, log, snapshot } = after.context;
    const previousCommit = before!.context.commitIndex;
    for (let index = previousCommit + 1; index <= commitIndex; index++) {
      const entry = log.entryAt(index);
      if (entry === undefined && index <= snapshot.base.index) continue;
      const violation = this.#checkEntry(server, entry!, 'committed');
      if (violation !== undefined) return violation;
    }
    if (!effects.some(({ type }) => type === 'restore')) return undefined;
    this.sometimes['a snapshot was installed']++;
    this.#lastApplied.set(server, snapshot.base.index);
    return this.#checkSnapshotTerm(server, snapshot.base);
  }

  applied(server: ServerId, { entry }: Applied): string | undefined {
    const lastAppliedIndex = this.#lastApplied.get(server) ?? 0;
    if (entry.index !== lastAppliedIndex + 1)
      return `${server} applied entry ${entry.index} after ${lastAppliedIndex}`;
    this.#lastApplied.set(server, entry.index);
    const isOtherServer = this.#committed[entry.index]?.server !== server;
    if (isOtherServer) this.sometimes['an entry was applied by two servers']++;
    return this.#checkEntry(server, entry, 'applied');
  }

  #checkSnapshotTerm(server: ServerId, { index, term }: Pick<Entry, 'index' | 'term'>) {
    const committedTerm = this.#committed[index]?.entry.term ?? term;
    if (committedTerm === term) return undefined;
    return `${server} has a snapshot up to entry ${index} of term ${term}, not ${committedTerm}`;
  }

  #checkEntry(server: ServerId, entry: Entry, verb: string): string | undefined {
    const firstCommitted = this.#committed[entry.index];
    if (firstCommitted === undefined) {
      this.#committed[entry.index] = { entry, server };
      return undefined;
    }
    if (firstCommitted.entry.term === entry.term && sameContent(firstCommitted.entry, entry))
      return undefined;
    const terms =
      `of term ${entry.term}, not ${firstCommitted.entry.term} ` +
      `as ${firstCommitted.server} did`;
    return `${server} ${verb} entry ${entry.index} ${terms}`;
  }
}
