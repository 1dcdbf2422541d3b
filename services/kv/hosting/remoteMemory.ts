/**
 * Polls remote groups for servers that exceed their memory limit. Only front ends enforce the
 * limit, so this process must know of them before it forwards writes to those groups.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import { askWhoIsFull, serversIn } from '../memoryLimit.js';
import type { GroupWay } from './shardsOperator.js';

export interface RemoteMemoryOptions {
  /** The names of the groups that this process does not host. */
  readonly groups: () => readonly string[];
  readonly to: (group: string) => Pick<GroupWay, 'query'>;
  readonly clock: Clock;
}

/** Poll interval in ms, the same as within a group. */
const askMs = 1_000;

export class RemoteMemory {
  readonly #options: RemoteMemoryOptions;
  readonly #full = new Map<string, readonly ServerId[]>();
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: RemoteMemoryOptions) {
    this.#options = options;
  }

  /** Ids are prefixed with the group's name, because they are only unique within a group. */
  get fullServers(): readonly ServerId[] {
    return [...this.#full].flatMap(([group, servers]) => servers.map((id) => `${group}:${id}`));
  }

  /** Polls until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    const { groups, to, clock } = this.#options;
    const names = groups();
    for (const known of this.#full.keys()) if (!names.includes(known)) this.#full.delete(known);
    for (const group of names) {
      // No server has the empty id, so the query does not change any server's state.
      to(group).query(askWhoIsFull('', false), (outcome) => {
        // A group without a leader accepts no writes anyway.
        this.#full.set(group, outcome.type === 'done' ? serversIn(outcome.value) : []);
      });
    }
    this.#cancel = clock.schedule(askMs, () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }
}
