/** Memory accounting across groups. */
import type { ServerId } from '../../../machines/entry.js';
import type { DataMemory } from '../redis/commandPort.js';
import type { MemoryLimit } from '../server/memoryLimit.js';

/** The memory state of a process: one limit for the data of all its groups. */
export class GroupsMemory implements DataMemory {
  readonly #groups: readonly { readonly memory: MemoryLimit }[];
  readonly #remoteFullServers: () => readonly ServerId[];

  /**
   * All groups count the same bytes against the same limit. `remoteFullServers` returns the full
   * servers of groups that other processes host.
   */
  constructor(
    groups: readonly { readonly memory: MemoryLimit }[],
    remoteFullServers: () => readonly ServerId[],
  ) {
    this.#groups = groups;
    this.#remoteFullServers = remoteFullServers;
  }

  get usedBytes(): number {
    return this.#groups[0]!.memory.usedBytes;
  }

  get maxBytes(): number {
    return this.#groups[0]!.memory.maxBytes;
  }

  /** A client may write to any group, so one full server anywhere is enough. */
  get isFull(): boolean {
    return this.#groups.some(({ memory }) => memory.isFull) || this.#remoteFullServers().length > 0;
  }

  get fullServers(): readonly ServerId[] {
    const local = this.#groups.flatMap(({ memory }) => memory.fullServers);
    return [...new Set([...local, ...this.#remoteFullServers()])];
  }
}
