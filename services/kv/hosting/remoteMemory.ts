/**
 * Polls remote groups for servers that exceed their memory limit. Only front ends enforce the
 * limit, so this process must know of them before it forwards writes to those groups.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import { decodeFullServers, encodeFullServersQuery } from '../server/memoryLimit.js';
import type { GroupClient } from './shardsAdmin.js';

export interface RemoteMemoryOptions {
  /** The names of the groups that this process does not host. */
  readonly groups: () => readonly string[];
  readonly connectionTo: (group: string) => Pick<GroupClient, 'query'>;
  readonly clock: Clock;
}

/** Poll interval in ms, the same as within a group. */
const pollIntervalMs = 1_000;

export class RemoteMemory {
  readonly #options: RemoteMemoryOptions;
  readonly #fullByGroup = new Map<string, readonly ServerId[]>();
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: RemoteMemoryOptions) {
    this.#options = options;
  }

  /** Ids are prefixed with the group's name, because they are only unique within a group. */
  get fullServers(): readonly ServerId[] {
    return [...this.#fullByGroup].flatMap(([group, servers]) =>
      servers.map((id) => `${group}:${id}`),
    );
  }

  /** Polls until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    const { groups, connectionTo, clock } = this.#options;
    const names = groups();
    for (const cachedGroup of this.#fullByGroup.keys())
      if (!names.includes(cachedGroup)) this.#fullByGroup.delete(cachedGroup);
    for (const group of names) {
      // No server has the empty id, so the query does not change any server's state.
      connectionTo(group).query(encodeFullServersQuery('', false), (outcome) => {
        // A group without a leader accepts no writes anyway.
        this.#fullByGroup.set(
          group,
          outcome.type === 'done' ? decodeFullServers(outcome.value) : [],
        );
      });
    }
    this.#cancel = clock.schedule(pollIntervalMs, () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }
}
