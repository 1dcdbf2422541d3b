/**
 * A leader's view of durability is correct. A follower's disk holds everything up to its
 * `matchIndex`, which never decreases and stays below `nextIndex` (Figure 2, volatile state on
 * leaders). The leader counts exactly those of its own entries that are on its disk.
 */
import type { Step } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/context.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Leadership } from '../../../machines/leadership.js';
import type { Progress } from '../../../machines/progress.js';
import type { Law, Watch } from '../../../sim/law.js';
import { DurableDisks } from './durableDisks.js';

export const trueProgress: Law = {
  name: 'True Progress',
  sentence:
    'Entries that a leader counts as durable are durable, stay counted, and are not resent.',
  watch: () => new TrueProgressWatch(),
};

class TrueProgressWatch implements Watch {
  readonly sometimes = { 'a leader learned what a follower has': 0 };
  readonly #disks = new DurableDisks();
  /** Servers from whose disks a fault has removed data. */
  readonly #robbed = new Set<ServerId>();

  started(server: ServerId, step: Step): undefined {
    this.#disks.started(server, step);
  }

  folderReplaced(server: ServerId): void {
    this.#disks.forget(server);
    this.#robbed.add(server);
  }

  step(server: ServerId, step: Step): string | undefined {
    this.#disks.step(server, step);
    const { leadership, currentTerm } = step.after.context;
    const { leadership: was, currentTerm: wasTerm } = step.before!.context;
    if (leadership === undefined || leadership === was) return undefined;
    const before = currentTerm === wasTerm ? was : undefined;
    return this.#owned(server, step, leadership) ?? this.#known(server, before, step.after.context);
  }

  #owned(server: ServerId, { event, after }: Step, office: Leadership): string | undefined {
    const { durableIndex, noOpWrite } = office;
    if (!this.#has(server, durableIndex, after.context)) {
      return `${server} counts its own entry ${durableIndex}, which its disk does not have`;
    }
    if (event?.type !== 'persisted' || event.number < noOpWrite) return undefined;
    const { lastIndex } = this.#disks.of(server)!;
    if (durableIndex >= lastIndex) return undefined;
    return `${server} counts its own entries up to ${durableIndex}, and has ${lastIndex} on disk`;
  }

  #known(
    server: ServerId,
    before: Leadership | undefined,
    context: ServerContext,
  ): string | undefined {
    const { progress } = context.leadership!;
    for (const follower in progress) {
      const now = progress[follower]!;
      const was = before?.progress[follower];
      if (now === was) continue;
      const flaw = this.#flaw(follower, was, now, context);
      if (flaw !== undefined) return `${server} about ${follower}: ${flaw}`;
    }
    return undefined;
  }

  #flaw(follower: ServerId, was: Progress | undefined, now: Progress, is: ServerContext) {
    const { matchIndex, nextIndex } = now;
    const known = was?.matchIndex ?? 0;
    if (nextIndex <= matchIndex) return `nextIndex ${nextIndex} is not above matchIndex`;
    if (matchIndex < known) return `matchIndex decreased from ${known} to ${matchIndex}`;
    if (matchIndex === known) return undefined;
    this.sometimes['a leader learned what a follower has']++;
    if (this.#has(follower, matchIndex, is)) return undefined;
    return `entry ${matchIndex} is counted, and not on its disk`;
  }

  #has(server: ServerId, index: number, { log, currentTerm }: ServerContext): boolean {
    const term = log.termAt(index);
    if (term === undefined || this.#robbed.has(server)) return true;
    const disk = this.#disks.of(server);
    // A response can arrive after its sender has overwritten the entry in a later term.
    return disk === undefined || disk.currentTerm > currentTerm || disk.holds(index, term);
  }
}
