/** The type of every client of replicated actors, and of the options of its lists. */

import type { AnyStateMachine, OutputFrom, Snapshot, SnapshotFrom } from 'xstate';
import type { ReadOptions } from '../../actors/server.js';
import type { ListOrder } from '../platform/operations/admin/actorAdmin.js';
import type { FeedOptions, FeedPage } from './client/feedTypes.js';
import type { ActorConnection } from './client/followChanges.js';
import type { ReplicatedLogic } from './client/replicatedLogic.js';
import type { InstanceFilter } from './reads/listing/listFilter.js';
import type { InstanceCounts } from './reads/listing/scanInstances.js';
import type { FilterOf, LogicOf } from './strictTypes.js';

export type MachinesByName = Readonly<Record<string, AnyStateMachine>>;

/** The part of the result of `replicate` from which a client takes its types. */
export interface HasMachines {
  readonly types?: { readonly machines: MachinesByName; readonly defaulted: PropertyKey };
}

type MachinesOf<R extends HasMachines> = NonNullable<R['types']>['machines'];
type DefaultedOf<R extends HasMachines> = NonNullable<R['types']>['defaulted'];

export interface ListOptions<Name extends string = string>
  extends InstanceFilter,
    ListOrder,
    ReadOptions {
  /** Selects the instances of this machine. Default: all machines. */
  readonly machine?: Name | undefined;
  /** The size of the page, from 1 to 1,000. Default: 100. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page. */
  readonly cursor?: string | undefined;
}

/** {@link ListOptions} with the states and fields of the machines that `K` names. */
export type ListOptionsOf<Ms extends MachinesByName, K extends keyof Ms & string> = Omit<
  ListOptions<K>,
  keyof FilterOf<never>
> &
  FilterOf<Ms[K]>;

/** A snapshot without the members that need the code of the chart, such as `can` and `hasTag`. */
type ChartlessSnapshot<M extends AnyStateMachine> = Snapshot<OutputFrom<M>> &
  Pick<SnapshotFrom<M>, 'value' | 'context' | 'matches'>;

type Listed<Ms extends MachinesByName, Name extends keyof Ms> = {
  [K in Name]: {
    readonly machine: K;
    readonly key: string;
    readonly snapshot: ChartlessSnapshot<Ms[K]>;
  };
}[Name];

/**
 * A client of replicated actors, as in `Client<typeof machines>`. The results of `connect`,
 * `serveMachines`, `createCluster` and `createTestCluster` all have this interface.
 */
export interface Client<R extends HasMachines = HasMachines>
  extends ActorConnection,
    AsyncDisposable {
  /** Returns actor logic for an instance. While that does not exist, its state is empty. */
  actor<K extends DefaultedOf<R> & keyof MachinesOf<R> & string>(
    machine: K,
    key: string,
  ): ReplicatedLogic<MachinesOf<R>[K], ChartlessSnapshot<MachinesOf<R>[K]>>;
  /** Without a default input, `start` demands input if the machine needs more than `key`. */
  actor<K extends keyof MachinesOf<R> & string>(
    machine: K,
    key: string,
  ): LogicOf<MachinesOf<R>[K], ChartlessSnapshot<MachinesOf<R>[K]>>;
  /** Returns a page of the instances that match, by default ordered by machine and key. */
  list<K extends keyof MachinesOf<R> & string = keyof MachinesOf<R> & string>(
    options?: ListOptionsOf<MachinesOf<R>, K>,
  ): Promise<{
    readonly instances: readonly Listed<MachinesOf<R>, K>[];
    readonly cursor: string | undefined;
  }>;
  /** Counts the instances that match. */
  count<K extends keyof MachinesOf<R> & string = keyof MachinesOf<R> & string>(
    options?: Omit<ListOptionsOf<MachinesOf<R>, K>, 'limit' | 'cursor'>,
  ): Promise<InstanceCounts>;
  /**
   * Follows the latest states and the removals of a machine's instances, without end. It throws
   * RAFT_CURSOR_EXPIRED if it cannot continue from `cursor` without missing a change.
   */
  changes<K extends keyof MachinesOf<R> & string>(
    options: FeedOptions<K>,
  ): AsyncIterableIterator<FeedPage<ChartlessSnapshot<MachinesOf<R>[K]>>>;
  /**
   * Waits up to 3 s for the watchers' queued events, and reports those that remain. Then rejects
   * the pending calls, and closes the sockets. Idempotent.
   */
  stop(): Promise<void>;
}
