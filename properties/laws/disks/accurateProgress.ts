/**
 * A leader correctly tracks which entries are durable. A follower's disk holds every entry up to
 * the follower's `matchIndex`. That index never decreases and stays below `nextIndex` (Figure 2,
 * volatile state on leaders). The leader counts its own copy of an entry exactly when that copy is
 * on its disk.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Leadership } from '../../../machines/state/leadership.js';
import type { Progress } from '../../../machines/state/progress.js';
import type { Law, Watch } from '../../../sim/law.js';
import { DurableDisks } from './diskModel.js';

export const accurateProgress: Law = {
  name: 'True Progress',
  sentence:
    'Entries that a leader counts as durable are durable, stay counted, and are not resent.',
  watch: () => new AccurateProgressWatch(),
};

class AccurateProgressWatch implements Watch {
  readonly sometimes = { 'a leader advanced a follower’s matchIndex': 0 };
  readonly #disks = new DurableDisks();

  started(server: ServerId, step: ServerStep): undefined {
    this.#disks.started(server, step);
  }

  folderReplaced(server: ServerId): void {
    this.#disks.markDamaged(server);
  }

  step(server: ServerId, step: ServerStep): string | undefined {
    this.#disks.step(server, step);
    const { leadership, currentTerm } = step.after.context;
    const { leadership: previous, currentTerm: previousTerm } = step.before!.context;
    if (leadership === undefined || leadership === previous) return undefined;
    const sameTermLeadership = currentTerm === previousTerm ? previous : undefined;
    return (
      this.#checkOwnEntries(server, step, leadership) ??
      this.#checkFollowers(server, sameTermLeadership, step.after.context)
    );
  }

  #checkOwnEntries(server: ServerId, { event, after }: ServerStep, leadership: Leadership) {
    const { durableIndex, noOpWrite } = leadership;
    if (!this.#hasEntry(server, durableIndex, after.context)) {
      return `${server} counts its own entry ${durableIndex}, which its disk does not have`;
    }
    if (event?.type !== 'persisted' || event.number < noOpWrite) return undefined;
    const { lastIndex } = this.#disks.of(server)!;
    if (durableIndex >= lastIndex) return undefined;
    return `${server} counts its own entries up to ${durableIndex}, and has ${lastIndex} on disk`;
  }

  #checkFollowers(server: ServerId, oldLeadership: Leadership | undefined, context: ServerContext) {
    const { progress } = context.leadership!;
    for (const follower in progress) {
      const current = progress[follower]!;
      const previous = oldLeadership?.progress[follower];
      if (current === previous) continue;
      const violation = this.#checkProgress(follower, previous, current, context);
      if (violation !== undefined) return `${server} about ${follower}: ${violation}`;
    }
    return undefined;
  }

  #checkProgress(
    follower: ServerId,
    previous: Progress | undefined,
    current: Progress,
    context: ServerContext,
  ) {
    const { matchIndex, nextIndex } = current;
    const previousMatch = previous?.matchIndex ?? 0;
    if (nextIndex <= matchIndex) return `nextIndex ${nextIndex} is not above matchIndex`;
    if (matchIndex < previousMatch)
      return `matchIndex decreased from ${previousMatch} to ${matchIndex}`;
    if (matchIndex === previousMatch) return undefined;
    this.sometimes['a leader advanced a follower’s matchIndex']++;
    if (this.#hasEntry(follower, matchIndex, context)) return undefined;
    return `entry ${matchIndex} is counted, and not on its disk`;
  }

  #hasEntry(server: ServerId, index: number, { log, currentTerm }: ServerContext): boolean {
    const term = log.termAt(index);
    if (term === undefined || this.#disks.everDamaged.has(server)) return true;
    const disk = this.#disks.of(server);
    // The follower may have moved to a later term, and overwritten the entry, since it responded.
    return disk === undefined || disk.currentTerm > currentTerm || disk.holds(index, term);
  }
}
