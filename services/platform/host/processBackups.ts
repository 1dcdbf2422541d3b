/**
 * Serves RAFTCHART BACKUP: one backup of the whole cluster for each Redis connection that asks. The
 * process reads the groups that it hosts from its own servers, and connects to the others.
 */
import type { RequestPort } from '../../../actors/client/sessionClient.js';
import { viewIdleMs } from '../../../actors/routing/backupRequests.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { BackupError } from '../operations/backup/backupFormat.js';
import { BackupReader } from '../operations/backup/backupReader.js';
import { memberNames } from '../sharding/shards/identity/groupIdentity.js';
import { addressesOf, type ShardConfiguration } from '../sharding/shards/shardConfiguration.js';
import type { GroupConnection } from './connections/remoteGroup.js';
import type { GroupService } from './groupService.js';

export interface ProcessBackupsOptions {
  readonly clock: Clock;
  readonly service: Pick<GroupService, 'backup'>;
  /** The group to back up while there is no plan. */
  readonly ownGroup: string;
  /** Returns the newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  readonly hosted: (group: string) => { readonly requests: RequestPort } | undefined;
  /** Opens a dedicated connection, so that other requests cannot make it switch servers. */
  readonly connect: (group: string, servers: readonly string[]) => GroupConnection | undefined;
  /** Returns why this process must not contact other groups, if there is a reason. */
  readonly obstacle: () => string | undefined;
  readonly randomId: () => string;
}

interface BackupClient {
  readonly id: number;
  isConnected(): boolean;
}

interface RunningBackup {
  readonly client: BackupClient;
  readonly reader: BackupReader;
  readonly connections: Map<string, GroupConnection>;
  offset: number;
  lastReadMs: number;
}

/** How often the process looks for backups whose clients are gone, in ms. */
const sweepIntervalMs = 500;
/**
 * How long a connection to a group stays open after a backup ends, in ms. This leaves time to tell
 * the group to release its frozen view of the data.
 */
const lingerMs = 100;

export class ProcessBackups {
  readonly #options: ProcessBackupsOptions;
  readonly #backups = new Map<number, RunningBackup>();
  #cancelSweep: Cancel | undefined;

  constructor(options: ProcessBackupsOptions) {
    this.#options = options;
  }

  /** Returns the chunk of a client's backup at `offset`. Offset 0 starts a new backup. */
  read(
    client: BackupClient,
    offset: number,
    done: (error: string | undefined, bytes?: Uint8Array) => void,
  ): void {
    const backup = offset === 0 ? this.#start(client) : this.#backups.get(client.id);
    if (backup?.offset !== offset)
      return done(
        `TRYAGAIN this connection has no backup at offset ${offset}; it may have expired`,
      );
    backup.lastReadMs = this.#options.clock.monotonicMs();
    backup.reader.read((chunk) => {
      if (chunk instanceof BackupError || chunk.length === 0) this.#end(client.id);
      if (chunk instanceof BackupError)
        return done(`${chunk.code === 'BACKUP_INTERRUPTED' ? 'TRYAGAIN' : 'ERR'} ${chunk.message}`);
      backup.offset += chunk.length;
      done(undefined, chunk);
    });
  }

  stop(): void {
    this.#cancelSweep?.();
    for (const id of this.#backups.keys()) this.#end(id);
  }

  #start(client: BackupClient): RunningBackup {
    const { clock, service, randomId } = this.#options;
    this.#end(client.id);
    this.#sweep();
    const connections = new Map<string, GroupConnection>();
    const groups = () => this.#portsOfGroups(connections);
    const reader = new BackupReader({ id: randomId(), ...service.backup, clock, groups });
    const backup = { client, reader, connections, offset: 0, lastReadMs: clock.monotonicMs() };
    this.#backups.set(client.id, backup);
    this.#scheduleSweep();
    return backup;
  }

  #portsOfGroups(connections: Map<string, GroupConnection>): Map<string, RequestPort> | string {
    const { ownGroup, hosted, connect, obstacle } = this.#options;
    const plan = this.#options.plan();
    const ports = new Map<string, RequestPort>();
    for (const name of plan.number === 0 ? [ownGroup] : memberNames(plan)) {
      const local = hosted(name)?.requests;
      if (local !== undefined) {
        ports.set(name, local);
        continue;
      }
      const reason = obstacle();
      if (reason !== undefined) return reason;
      const connection = connections.get(name) ?? connect(name, addressesOf(plan, name));
      if (connection === undefined) return `the addresses of group ${name} are not known here`;
      connections.set(name, connection);
      ports.set(name, connection);
    }
    return ports;
  }

  #scheduleSweep(): void {
    if (this.#backups.size === 0) return;
    this.#cancelSweep ??= this.#options.clock.schedule(sweepIntervalMs, () => {
      this.#cancelSweep = undefined;
      this.#sweep();
      this.#scheduleSweep();
    });
  }

  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [id, { client, lastReadMs }] of this.#backups)
      if (!client.isConnected() || nowMs - lastReadMs >= viewIdleMs) this.#end(id);
  }

  #end(id: number): void {
    const backup = this.#backups.get(id);
    this.#backups.delete(id);
    backup?.reader.close();
    for (const connection of backup?.connections.values() ?? [])
      this.#options.clock.schedule(lingerMs, () => connection.close());
  }
}
