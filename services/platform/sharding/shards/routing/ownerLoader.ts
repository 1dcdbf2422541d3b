/**
 * Fills a routing table by asking the remote groups for their shards. A redirect names only one
 * shard, but shards move in ranges, so each redirect to a remote group reloads the table. So
 * does a cycle of redirects.
 */
import type { Clock } from '../../../../../actors/time/clock.js';
import type { ShardStatus } from '../shardStatus.js';
import { RoutingTable, type RoutingTableOptions } from './routingTable.js';

/** Once one group has answered, a load waits this long for the others, in ms. */
const stragglerWaitMs = 500;

export interface OwnerLoaderOptions extends Pick<RoutingTableOptions, 'hosted' | 'shardCount'> {
  readonly groups: () => readonly string[];
  /** Queries a group's status. Calls `done` once, with undefined if the query fails. */
  readonly queryStatus: (group: string, done: (status: ShardStatus | undefined) => void) => void;
  readonly clock: Pick<Clock, 'schedule'>;
}

export class OwnerLoader {
  readonly routingTable: RoutingTable;
  readonly #options: OwnerLoaderOptions;
  readonly #pendingGroups = new Set<string>();
  #waiters: ((isLoaded: boolean) => void)[] = [];
  #hasAnyStatus = false;
  #cancelWait: (() => void) | undefined;

  constructor(options: OwnerLoaderOptions) {
    this.#options = options;
    const { hosted = [], shardCount = 0 } = options;
    this.routingTable = new RoutingTable({
      hosted,
      shardCount,
      defaultGroup: () => hosted[0]?.name ?? options.groups()[0]!,
      onMoved: (_, to, isCycle) => {
        if (isCycle || !hosted.some(({ name }) => name === to)) this.reload();
      },
    });
  }

  /**
   * Calls `done` once the first load has ended. `isLoaded` is false if no group replied. Callbacks
   * run in the order in which they were registered.
   */
  whenLoaded(done: (isLoaded: boolean) => void): void {
    if (this.#hasAnyStatus && this.#waiters.length === 0) return done(true);
    if (this.#waiters.push(done) === 1) this.reload();
  }

  /** Reloads the table. Call it when a group fails, because that group's shards may have moved. */
  reload(): void {
    const groups = this.#options.groups().filter((group) => !this.#pendingGroups.has(group));
    for (const group of groups) this.#pendingGroups.add(group);
    for (const group of groups)
      this.#options.queryStatus(group, (status) => this.#onStatus(group, status));
    if (this.#pendingGroups.size === 0) this.#notifyWaiters();
  }

  #onStatus(group: string, status: ShardStatus | undefined): void {
    this.#pendingGroups.delete(group);
    if (status !== undefined) {
      this.routingTable.learnStatus(group, status);
      this.#hasAnyStatus = true;
    }
    if (this.#pendingGroups.size === 0) this.#notifyWaiters();
    else if (this.#hasAnyStatus && this.#waiters.length > 0)
      this.#cancelWait ??= this.#options.clock.schedule(stragglerWaitMs, () =>
        this.#notifyWaiters(),
      );
  }

  #notifyWaiters(): void {
    this.#cancelWait?.();
    this.#cancelWait = undefined;
    for (const waiter of this.#waiters.splice(0)) waiter(this.#hasAnyStatus);
  }
}
