/**
 * What a process needs from its platform: sockets, disks, clocks and resource limits.
 * Implementations must contain no logic, because the simulator replaces Node's with its own.
 */

import type { ServerActor } from '../../../actors/serverActor.js';
import type { ServerActorOptions } from '../../../actors/serverActorOptions.js';
import type { Transport } from '../../../actors/transport/transport.js';
import type { CommandPort } from '../redis/commandPort.js';
import type { RedisLimits } from '../redis/limits.js';
import type { RedisPlatform } from '../redis/platform.js';
import type { GroupConnection } from './connections/remoteGroup.js';
import type { KvGroupOptions } from './serverOptions.js';

export interface HostPlatform extends RedisPlatform {
  /** Creates the Raft server that `group` describes. `warn` logs a notice about the disk. */
  createServer(
    options: PortableServerOptions,
    group: KvGroupOptions,
    warn: (line: string) => void,
  ): { readonly actor: ServerActor; readonly transport: Transport };
  /** Connects to a group. Calls `onRejected` on failed handshakes; throws on bad addresses. */
  connect(
    target: ConnectionTarget,
    onRejected: (peer: string, reason: string) => void,
  ): GroupConnection;
  /** Creates a promise. The simulator supplies its own kind, which calls handlers synchronously. */
  createPromise<T>(
    executor: (resolve: (value: T) => void, reject: (reason: unknown) => void) => void,
  ): Promise<T>;
  /** Overrides limits of the Redis front end. The simulator lowers them to cause backpressure. */
  readonly redisLimits?: Partial<RedisLimits> | undefined;
  /** Receives the port of the Redis front end. The simulator observes its calls. */
  readonly onCommandPort?: ((port: CommandPort) => void) | undefined;
  /** Returns the default memory limit for the data, in bytes. */
  dataBytesMax(): number;
  /** The limit for the part of the data that is on the JavaScript heap. Default: none. */
  readonly heapBytesMax?: number;
  /** Caps the `wanted` number of Redis clients to what the limit on open files allows. */
  capClients(wanted: number): { readonly clientsMax: number; readonly filesMax?: number };
}

/** The options of a Raft server that do not depend on the platform. */
export type PortableServerOptions = Omit<
  ServerActorOptions,
  'transport' | 'store' | 'clock' | 'random'
>;

export interface ConnectionTarget {
  readonly cluster: string;
  /** The addresses of the group's servers. */
  readonly servers: readonly string[];
  readonly requestsMax: number;
}
