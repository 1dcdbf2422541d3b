/**
 * A model of each server's disk, built by observing the server's writes. A write counts only once
 * it has been reported durable. A restart reveals the disk's real content. The durability
 * invariants use this model instead of trusting the servers' own state.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { Persist } from '../../../machines/state/effects.js';
import type { ServerId } from '../../../machines/state/entry.js';

const noWrites: readonly Persist[] = [];

/** A model of one server's persistent state (Figure 2). Entries are represented by their terms. */
export class DurableDisk {
  currentTerm = 0;
  votedFor: ServerId | undefined;
  /** The index just before the log's first entry. A snapshot covers everything up to it. */
  baseIndex = 0;
  lastIndex = 0;
  /** The term of each log entry by index, from `baseIndex` on. */
  readonly #terms: number[] = [0];
  /** The writes that have not been reported durable yet, in order. */
  pending: Persist[] = [];

  /** Builds the model from the state that a server has recovered. */
  static recovered({ currentTerm, votedFor, log }: ServerContext): DurableDisk {
    const disk = new DurableDisk();
    disk.#resetLog(log.base.index, log.base.term);
    for (let index = log.firstIndex; index <= log.lastIndex; index++) {
      disk.#terms[index] = log.termAt(index)!;
    }
    disk.lastIndex = log.lastIndex;
    disk.currentTerm = currentTerm;
    disk.votedFor = votedFor;
    return disk;
  }

  /** Returns a copy without the pending writes. */
  copy(): DurableDisk {
    const copy = new DurableDisk();
    copy.#resetLog(this.baseIndex, this.#terms[this.baseIndex]!);
    for (let index = this.baseIndex; index <= this.lastIndex; index++) {
      copy.#terms[index] = this.#terms[index]!;
    }
    copy.lastIndex = this.lastIndex;
    copy.currentTerm = this.currentTerm;
    copy.votedFor = this.votedFor;
    return copy;
  }

  /** Returns the term at `index`, or undefined if the index is outside the log. */
  termAt(index: number): number | undefined {
    return index < this.baseIndex || index > this.lastIndex ? undefined : this.#terms[index];
  }

  /** Whether the disk has this entry, or a snapshot that covers it. */
  holds(index: number, term: number): boolean {
    return index < this.baseIndex || this.termAt(index) === term;
  }

  /** Splits a write into its parts, in the order they reach the disk: vote, log base, entries. */
  static partsOf(write: Persist): readonly Persist[] {
    const { base, entries } = write;
    const termAndVote = { ...write, base: undefined, entries: [] };
    const logResetParts = base === undefined ? [] : [{ ...termAndVote, base }];
    return [
      termAndVote,
      ...logResetParts,
      ...entries.map((entry) => ({ ...termAndVote, entries: [entry] })),
    ];
  }

  /** Records a write, or a part of one, as durable. */
  apply({ currentTerm, votedFor, base, entries }: Persist): void {
    this.currentTerm = currentTerm;
    this.votedFor = votedFor;
    if (base !== undefined) this.#resetLog(base.index, base.term);
    for (const { index, term } of entries) {
      this.#terms[index] = term;
      this.lastIndex = index;
    }
  }

  #resetLog(index: number, term: number): void {
    this.baseIndex = index;
    this.lastIndex = index;
    this.#terms[index] = term;
  }
}

export class DurableDisks {
  readonly #disks = new Map<ServerId, DurableDisk>();
  /** Servers with a damaged disk, whose state after a restart the model cannot predict. */
  readonly #damagedServers = new Set<ServerId>();
  /** Servers that have ever lost data from their disks through an injected fault. */
  readonly everDamaged = new Set<ServerId>();

  of(server: ServerId): DurableDisk | undefined {
    return this.#disks.get(server);
  }

  /** Records a server's start. Returns the model of its disk before the restart, if known. */
  started(server: ServerId, { after }: ServerStep): DurableDisk | undefined {
    const previousDisk = this.#damagedServers.delete(server) ? undefined : this.#disks.get(server);
    this.#disks.set(server, DurableDisk.recovered(after.context));
    return previousDisk;
  }

  /** Marks a disk as damaged, but keeps its model, because a running server still writes to it. */
  markDamaged(server: ServerId): void {
    this.#damagedServers.add(server);
    this.everDamaged.add(server);
  }

  /** Records the writes that a step issues. Returns the writes that became durable in this step. */
  step(server: ServerId, { event, before, after, effects }: ServerStep): readonly Persist[] {
    if (after.context.writeNumber !== before!.context.writeNumber) {
      const { pending } = this.#diskOf(server, before!.context);
      for (const effect of effects) if (effect.type === 'persist') pending.push(effect);
    }
    return event?.type === 'persisted' ? this.#markDurable(server, event.number) : noWrites;
  }

  #markDurable(server: ServerId, writeNumber: number): readonly Persist[] {
    const disk = this.#disks.get(server);
    if (disk === undefined) return noWrites;
    const firstPending = disk.pending.findIndex((write) => write.number > writeNumber);
    const durableWrites = disk.pending.splice(
      0,
      firstPending < 0 ? disk.pending.length : firstPending,
    );
    for (const write of durableWrites) disk.apply(write);
    return durableWrites;
  }

  #diskOf(server: ServerId, context: ServerContext): DurableDisk {
    let disk = this.#disks.get(server);
    if (disk === undefined) {
      disk = DurableDisk.recovered(context);
      this.#disks.set(server, disk);
    }
    return disk;
  }
}
