/**
 * A committed entry is on the disks of a quorum (§5.3: "stored on a majority of the servers") from
 * the moment that the leader commits it. If the leader counted copies that are only in memory, a
 * power failure could lose the entry.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { isQuorum } from '../../../machines/state/quorum.js';
import type { Law, Watch } from '../../../sim/law.js';
import { voterSetsOf } from '../members/voterSets.js';
import { DurableDisks } from './diskModel.js';

export const durableCommits: Law = {
  name: 'Durable Commits',
  sentence: 'A committed entry is durable on a quorum, from its commit on.',
  watch: () => new DurableCommitsWatch(),
};

class DurableCommitsWatch implements Watch {
  readonly sometimes = {
    'an entry was durable on a quorum': 0,
    'a leader committed an entry before syncing its own copy': 0,
  };
  readonly #disks = new DurableDisks();
  /** The terms of the committed entries, by index. */
  readonly #terms: number[] = [];
  /** The voters at the time of the latest commit: one set, or two during joint consensus. */
  #voters: readonly (readonly ServerId[])[] = [];

  started(server: ServerId, step: ServerStep): string | undefined {
    const previousDisk = this.#disks.started(server, step);
    const { lastIndex } = step.after.context.log;
    if (previousDisk === undefined || lastIndex >= previousDisk.lastIndex) return undefined;
    return this.#checkDurableFrom(lastIndex + 1);
  }

  folderReplaced(server: ServerId): void {
    this.#disks.markDamaged(server);
  }

  step(server: ServerId, step: ServerStep): string | undefined {
    for (const { entries, base } of this.#disks.step(server, step)) {
      const firstIndex = base !== undefined ? base.index + 1 : entries[0]?.index;
      if (firstIndex === undefined || firstIndex >= this.#terms.length) continue;
      const violation = this.#checkDurableFrom(firstIndex);
      if (violation !== undefined) return violation;
    }
    const { commitIndex, leadership } = step.after.context;
    if (leadership === undefined || commitIndex <= step.before!.context.commitIndex) {
      return undefined;
    }
    return this.#onCommit(server, step);
  }

  #onCommit(server: ServerId, { after }: ServerStep): string | undefined {
    const { commitIndex, log, configuration } = after.context;
    // A deposed leader may commit late. Keep the recorded voters if a newer leader has already
    // committed further entries.
    if (commitIndex >= this.#terms.length) this.#voters = voterSetsOf(configuration);
    const isDurableOnLeader = this.#disks.of(server)!.holds(commitIndex, log.termAt(commitIndex)!);
    if (!isDurableOnLeader)
      this.sometimes['a leader committed an entry before syncing its own copy']++;
    const firstIndex = Math.max(this.#terms.length, log.firstIndex);
    for (let index = firstIndex; index <= commitIndex; index++) {
      this.#terms[index] = log.termAt(index)!;
      this.sometimes['an entry was durable on a quorum']++;
    }
    return this.#checkDurableFrom(firstIndex);
  }

  /** Checks that the committed entries from `firstIndex` on are durable on a quorum. */
  #checkDurableFrom(firstIndex: number): string | undefined {
    for (let index = firstIndex; index < this.#terms.length; index++) {
      const term = this.#terms[index];
      if (term === undefined) continue;
      const hasEntry = (id: ServerId) =>
        this.#disks.everDamaged.has(id) || this.#disks.of(id)?.holds(index, term) === true;
      if (isQuorum(this.#voters, hasEntry)) continue;
      return `entry ${index} of term ${term} is committed, and not durable on a quorum`;
    }
    return undefined;
  }
}
