/**
 * Applies the memory limit across groups. Only Redis front ends enforce the limit. A process that
 * forwards writes to remote groups must therefore poll those groups for full servers. A server is
 * full when it is over its memory limit.
 */

import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { DataMemory } from '../redis/commandPort.js';
import type { GroupClient } from '../sharding/admin/storeAccess.js';
import {
  decodeFullServers,
  encodeFullServersQuery,
  type MemoryLimit,
} from './group/memoryLimit.js';

/** The memory state of a process: one limit for the data of all its groups. */
export class GroupsMemory implements DataMemory {
  readonly #groups: readonly { readonly memory: MemoryLimit }[];
  readonly #remoteFullServers: () => readonly ServerId[];

  /** Hosted groups share one limit. `remoteFullServers` lists the other groups' full servers. */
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

  get startupMaxBytes(): number {
    return this.#groups[0]!.memory.startupMaxBytes;
  }

  setMaxBytes(bytes: number): void {
    for (const { memory } of this.#groups) memory.setMaxBytes(bytes);
  }

  /** Whether a server of any group is over its limit. A client may write to any group. */
  get isFull(): boolean {
    return this.#groups.some(({ memory }) => memory.isFull) || this.#remoteFullServers().length > 0;
  }

  get fullServers(): readonly ServerId[] {
    const local = this.#groups.flatMap(({ memory }) => memory.fullServers);
    return [...new Set([...local, ...this.#remoteFullServers()])];
  }
}

export interface RemoteMemoryOptions {
  /** The names of the groups that this process does not host. */
  readonly groups: () => readonly string[];
  readonly connectionTo: (group: string) => Pick<GroupClient, 'query'>;
  readonly clock: Clock;
}

/** Tracks the full servers of the groups that this process does not host. */
export class RemoteMemory {
  readonly #options: RemoteMemoryOptions;
  readonly #fullByGroup = new Map<string, readonly ServerId[]>();
  /** The contents of `#fullByGroup` as one list. It is cached, because every command reads it. */
  #fullServers: readonly ServerId[] = [];
  #cancelNextPoll: Cancel | undefined;
  #isStopped = false;

  constructor(options: RemoteMemoryOptions) {
    this.#options = options;
  }

  /** The remote servers that are over their limit. Each id includes the group's name. */
  get fullServers(): readonly ServerId[] {
    return this.#fullServers;
  }

  /** Polls the remote groups until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    const { groups, connectionTo, clock } = this.#options;
    const names = groups();
    for (const cachedGroup of this.#fullByGroup.keys())
      if (!names.includes(cachedGroup)) this.#fullByGroup.delete(cachedGroup);
    this.#updateFullServers();
    for (const group of names) {
      // This query also tells the group whether the sender is full. Use an empty sender id, so that
      // the group does not record that for a real server.
      connectionTo(group).query(encodeFullServersQuery('', false), (outcome) => {
        // If the query fails, assume that no server is full: a group without a leader accepts no
        // writes anyway.
        this.#fullByGroup.set(
          group,
          outcome.type === 'done' ? decodeFullServers(outcome.value) : [],
        );
        this.#updateFullServers();
      });
    }
    this.#cancelNextPoll = scheduleRetry(clock, 'background', () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextPoll?.();
  }

  #updateFullServers(): void {
    this.#fullServers = [...this.#fullByGroup].flatMap(([group, servers]) =>
      servers.map((id) => `${group}:${id}`),
    );
  }
}
