/** The interface through which a monitor reads the servers of a process. */
import type { RequestTimer } from '../../../../actors/observing/requestTimer.js';
import { internalsOf } from '../../../../actors/server.js';
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { ShardedStateMachine } from '../../sharding/shards/sharded.js';
import type { LogRecord } from './logger.js';
import type { KvObservation } from './observation.js';

/** A key-value server with all its groups, or one embedded server. */
export interface MonitoredSource {
  /** Returns the current Raft servers. There is at least one, and the list may shrink. */
  servers(): readonly MonitoredServer[];
  /** Returns the timer for client commands. Calling this turns timing on, at a small cost. */
  commandTimer(): RequestTimer;
  /** Returns the password, which closes a live view that has no token. */
  password?(): string | undefined;
  /** Returns why the service accepts no clients, or undefined if it does accept them. */
  phase?(): 'starting' | 'draining' | undefined;
  /** Whether a group is new, and has not joined the groups that divide the shards. */
  isAwaitingShards?(group: string): boolean;
  keyValue?(): KvObservation;
  /** Registers a listener for log records, if the service writes its own log messages. */
  onLog?(listener: (record: LogRecord) => void): void;
}

export interface MonitoredServer extends ShardReporting {
  /** The name of the server's group. */
  readonly name: string;
  readonly actor: ServerActor;
  /** The state machine of an embedded server, as the app created it. */
  readonly stateMachine?: object;
}

type ShardReporting = Partial<
  Pick<ShardedStateMachine<never, never>, 'shardStatus' | 'shardActivity'>
>;

/** Implemented by a service that consists of more than one Raft server. */
export interface HasMonitoredSource {
  monitoredSource(): MonitoredSource;
}

/** The result of `createServer`, `createCluster` or `kvServer`. */
type Target = { status(): unknown } | { readonly servers: ReadonlyMap<string, unknown> };

/**
 * The result of `createServer`, `createCluster` or `kvServer`, or a list of them. The keys of a
 * `Map` replace the cluster names of embedded servers.
 */
export type Monitorable = Target | readonly Target[] | ReadonlyMap<string, Target>;

/** Maps each server to its name, if `targets` gives one. The result can differ between calls. */
export function serversOf(targets: Monitorable): ReadonlyMap<object, string | undefined> {
  const entries: (readonly [string | undefined, any])[] =
    targets instanceof Map ? [...targets] : [targets].flat().map((target) => [undefined, target]);
  return new Map(
    entries.flatMap(([name, target]) => {
      const servers: object[] =
        target?.servers instanceof Map ? [...target.servers.values()] : [target];
      return servers.map((server) => [server, name] as const);
    }),
  );
}

/** Returns a server's source. Throws a TypeError unless `createServer` or `kvServer` made it. */
export function sourceOf(server: object, name?: string): MonitoredSource {
  const service = server as Partial<HasMonitoredSource> | undefined;
  if (typeof service?.monitoredSource === 'function') return service.monitoredSource();
  const internals = internalsOf(server) as ReturnType<typeof internalsOf> | undefined;
  if (internals === undefined)
    throw new TypeError('expected the result of createServer, createCluster or kvServer');
  const { actor, timer, stateMachine } = internals;
  const shards: ShardReporting = stateMachine;
  const monitored: MonitoredServer = {
    name: name ?? actor.dependencies.clusterId,
    actor,
    stateMachine,
    ...(shards.shardActivity && {
      shardStatus: () => shards.shardStatus!(),
      shardActivity: () => shards.shardActivity!(),
    }),
  };
  return { servers: () => [monitored], commandTimer: () => timer };
}
