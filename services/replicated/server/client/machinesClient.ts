/** The client that `connect` returns: a connection that also works without the machines' code. */

import type { AnyStateMachine, OutputFrom, Snapshot, SnapshotFrom } from 'xstate';
import { copyValue } from '../../../../actors/basics/copyValue.js';
import { type CallOptions } from '../../../../actors/client/asyncClient.js';
import { flushSenders } from '../../../../actors/client/busySenders.js';
import { Deadline } from '../../../../actors/client/deadline.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { type ChartOutline } from '../../../platform/operations/admin/chartOutline.js';
import { readCatalog } from '../../admin/createActorAdmin.js';
import type { FeedOptions, FeedPage } from '../../client/feedTypes.js';
import type { ActorConnection } from '../../client/followChanges.js';
import { MachineAccess } from '../../client/machineAccess.js';
import type { ReplicatedLogic } from '../../client/replicatedLogic.js';
import { findUnknownState } from '../../reads/listing/knownStates.js';
import type { InstanceCounts } from '../../reads/listing/scanInstances.js';
import type { ListOptions, ListOptionsOf, MachinesByName } from '../../replicate.js';
import type { LogicOf } from '../../strictTypes.js';
import type { RemoteGroups } from './remoteGroups.js';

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
 * A connection to the instances of all groups. Its methods `actor`, `list`, `count` and `changes`
 * are those of the machines, but need only their types.
 */
export interface MachinesClient<
  Ms extends MachinesByName = MachinesByName,
  Defaulted extends keyof Ms = keyof Ms,
> extends ActorConnection,
    AsyncDisposable {
  /** Returns actor logic for an instance. While that does not exist, its state is empty. */
  actor<K extends Defaulted & string>(
    machine: K,
    key: string,
  ): ReplicatedLogic<Ms[K], ChartlessSnapshot<Ms[K]>>;
  /** Without a default input, `start` demands input if the machine needs more than `key`. */
  actor<K extends keyof Ms & string>(
    machine: K,
    key: string,
  ): LogicOf<Ms[K], ChartlessSnapshot<Ms[K]>>;
  /** Returns a page of the instances that match, by default ordered by machine and key. */
  list<K extends keyof Ms & string = keyof Ms & string>(
    options?: ListOptionsOf<Ms, K>,
  ): Promise<{ readonly instances: readonly Listed<Ms, K>[]; readonly cursor: string | undefined }>;
  /** Counts the instances that match. */
  count<K extends keyof Ms & string = keyof Ms & string>(
    options?: Omit<ListOptionsOf<Ms, K>, 'limit' | 'cursor'>,
  ): Promise<InstanceCounts>;
  /**
   * Follows the latest states and the removals of a machine's instances, without end. It throws
   * RAFT_CURSOR_EXPIRED if it cannot continue from `cursor` without missing a change.
   */
  changes<K extends keyof Ms & string>(
    options: FeedOptions<K>,
  ): AsyncIterableIterator<FeedPage<ChartlessSnapshot<Ms[K]>>>;
  /**
   * Waits up to 3 s for the watchers' queued events, and reports those that remain. Then rejects
   * the pending calls, and closes the sockets. Idempotent.
   */
  stop(): Promise<void>;
}

/** How often the client reads the names of the machines, which a deploy may change, in ms. */
const catalogIntervalMs = 5_000;

export async function machinesClient(
  groups: RemoteGroups,
  connectOptions: CallOptions,
  version?: number,
): Promise<MachinesClient> {
  const { clock } = groups;
  const connecting = new Deadline(clock, connectOptions);
  const connection = await groups.connect(connectOptions);
  // A name keeps its meaning after a deploy has renamed its machine.
  const storedNames = new Map<string, string>();
  const known = new Map<string, { readonly hosted: { readonly name: string } }>();
  const withoutCode = version === undefined ? ('unversioned' as const) : ('versioned' as const);
  const versionCode = { version: 1, migrate: undefined, traps: false, storedNames, withoutCode };
  const charts = new Map<string, ChartOutline>();
  const chartsOf = (machine: string | undefined): readonly ChartOutline[] =>
    [...charts].flatMap(([name, chart]) => ((machine ?? name) === name ? chart : []));
  const access = new MachineAccess(versionCode, known, chartsOf);
  const readNames = async (options?: CallOptions): Promise<void> => {
    const catalog = await readCatalog(connection, options);
    versionCode.version = version ?? catalog.release;
    for (const { name, storedName, chart } of catalog.machines) {
      charts.set(name, chart);
      storedNames.set(name, storedName);
      known.set(name, { hosted: { name: storedName } });
    }
  };
  let cancelTimer: Cancel | undefined;
  const readNamesLater = (): void => {
    cancelTimer = clock.schedule(catalogIntervalMs, () => {
      readNames().catch(() => {});
      readNamesLater();
    });
  };
  /** The servers may have got a machine a moment ago, so they decide whether it exists. */
  const accessFor = (name: string): MachineAccess =>
    known.has(name)
      ? access
      : new MachineAccess(versionCode, new Map([[name, { hosted: { name } }]]), chartsOf);
  /** Reads the names that a filter needs, and returns the filter with the time that remains. */
  const prepare = async (given: ListOptions = {}): Promise<ListOptions> => {
    // `list` and `count` explain what is wrong with such options.
    if (typeof given !== 'object' || given === null) return given;
    const deadline = new Deadline(clock, copyValue(given));
    const { machine, state, signal, timeoutMs } = given;
    const isKnown =
      machine !== undefined &&
      known.has(machine) &&
      findUnknownState(state, chartsOf(machine)) === undefined;
    if (!isKnown) await readNames({ signal, timeoutMs });
    return deadline.nextOptions();
  };
  const stop = (): Promise<void> => {
    cancelTimer?.();
    return flushSenders([client], clock)?.then(() => groups.stop()) ?? groups.stop();
  };
  await readNames(connecting.nextOptions());
  readNamesLater();
  const client: MachinesClient = {
    clock,
    isTolerant: true,
    isDirect: connection.isDirect === true,
    execute: connection.execute.bind(connection),
    query: connection.query.bind(connection),
    watch: connection.watch.bind(connection),
    groupNames: () => groups.names(),
    connections: () => groups.names().map((name) => groups.connectionTo(name)),
    actor: (name: string, key: string) => accessFor(name).actor(client, name, key, true) as never,
    list: async (options) => access.list(client, await prepare(options as ListOptions)) as never,
    count: async (options) => access.count(client, await prepare(options as ListOptions)),
    async *changes(options) {
      await prepare({ machine: options?.machine, signal: options?.signal });
      yield* access.changes(client, options);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
  return client;
}
