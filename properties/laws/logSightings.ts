/** Log and snapshot situations. */
import type { Step } from '../../actors/serverActor.js';
import type { EventOf, ServerContext } from '../../machines/context.js';
import type { ServerId } from '../../machines/entry.js';
import type { Law, Watch } from '../../sim/law.js';

export const logSightings: Law = {
  name: 'Sightings of Logs',
  sentence: 'Counts situations in logs and snapshots, and is never violated.',
  watch: () => new LogSightings(),
};

class LogSightings implements Watch {
  readonly sometimes = {
    'entries of an earlier term were committed by a later leader': 0,
    'a conflict hint skipped a term': 0,
    'a late duplicate carried what its follower had': 0,
    'commands were committed while a snapshot was installed': 0,
    'the installation of a snapshot began anew': 0,
    'a snapshot was taken of what a snapshot had brought': 0,
  };
  #committed = 0;
  /** The cluster's commit index when each server began to receive a snapshot. */
  readonly #installingSince = new Map<ServerId, number>();
  /** The index of the snapshot from which each server restored its state. */
  readonly #restoredFrom = new Map<ServerId, number>();

  started(server: ServerId, { after }: Step): undefined {
    this.#installingSince.delete(server);
    this.#restoredFrom.set(server, after.context.snapshot.base.index);
  }

  step(server: ServerId, step: Step): undefined {
    const [previous, current] = [step.before!.context, step.after.context];
    if (current.commitIndex > previous.commitIndex) this.#onCommit(previous, current);
    switch (step.event?.type) {
      case 'AppendEntriesResponse':
        return this.#onAppendResponse(step.event, previous, current);
      case 'AppendEntriesRequest':
        return this.#onAppendRequest(step.event, previous, current);
      case 'InstallSnapshotRequest':
        return this.#onSnapshotChunk(server, step.event, previous, current);
      case 'snapshotStored':
        return this.#onSnapshotStored(server, step);
      case 'snapshotTaken':
        return this.#onSnapshotTaken(server, step.event);
      default:
        return undefined;
    }
  }

  #onCommit(previous: ServerContext, current: ServerContext): void {
    this.#committed = Math.max(this.#committed, current.commitIndex);
    if (current.leadership === undefined) return;
    const firstTerm = current.log.termAt(previous.commitIndex + 1);
    if (firstTerm !== undefined && firstTerm < current.currentTerm) {
      this.sometimes['entries of an earlier term were committed by a later leader']++;
    }
  }

  #onAppendResponse(
    event: EventOf<'AppendEntriesResponse'>,
    previous: ServerContext,
    current: ServerContext,
  ) {
    if (event.success || event.conflictTerm === 0 || current.leadership === undefined)
      return undefined;
    const next = current.leadership.progress[event.from]?.nextIndex ?? 0;
    const before = previous.leadership?.progress[event.from]?.nextIndex ?? 0;
    if (next < before && next < event.matchIndex)
      this.sometimes['a conflict hint skipped a term']++;
    return undefined;
  }

  #onAppendRequest(
    { entries, term }: EventOf<'AppendEntriesRequest'>,
    previous: ServerContext,
    current: ServerContext,
  ) {
    if (entries.length === 0 || previous.log !== current.log || term !== current.currentTerm)
      return undefined;
    const { index, term: lastTerm } = entries.at(-1)!;
    if (current.log.termAt(index) === lastTerm && index < current.log.lastIndex) {
      this.sometimes['a late duplicate carried what its follower had']++;
    }
    return undefined;
  }

  #onSnapshotChunk(
    server: ServerId,
    { offset }: EventOf<'InstallSnapshotRequest'>,
    previous: ServerContext,
    current: ServerContext,
  ): undefined {
    if (offset !== 0 || previous.installation === current.installation) return;
    this.#installingSince.set(server, this.#committed);
    if (previous.installation !== undefined)
      this.sometimes['the installation of a snapshot began anew']++;
  }

  #onSnapshotStored(server: ServerId, { effects }: Step): undefined {
    const restore = effects.find((effect) => effect.type === 'restore');
    if (restore === undefined) return;
    this.#restoredFrom.set(server, restore.base.index);
    if (this.#committed > (this.#installingSince.get(server) ?? this.#committed)) {
      this.sometimes['commands were committed while a snapshot was installed']++;
    }
  }

  #onSnapshotTaken(server: ServerId, { snapshot }: EventOf<'snapshotTaken'>): undefined {
    const restoredIndex = this.#restoredFrom.get(server) ?? 0;
    if (restoredIndex > 0 && snapshot.base.index > restoredIndex) {
      this.sometimes['a snapshot was taken of what a snapshot had brought']++;
    }
  }
}
