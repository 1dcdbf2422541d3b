/**
 * The host: one process of a cluster, with a Raft server for each group that it hosts, and a Redis
 * port for administration. The groups replicate a `GroupService` (`groupService.ts`), which is the
 * key-value store or the actors. The host imports neither.
 *
 * The folders, each of which imports only from those before it:
 * - `protocol/`: the encodings of requests, commands and replies.
 * - `redis/`: the Redis front end, with its users and the administrative commands.
 * - `connections/`: clients for the groups that other processes host.
 * - `group/`: one group's Raft server, with its hooks, status and memory limit.
 *
 * `processCommandPort.ts` combines local and remote groups for the front end.
 *
 * The process also runs the shard administration (`../sharding/admin/`), which reaches the service
 * through its `AdminCodec`. There, `groupReconciler.ts` joins new groups to the plan and publishes
 * addresses, `leaderBalancer.ts` spreads leaders over processes, `shardsAdmin.ts` serves RAFTCHART
 * SHARDS and PLAN, and `relocation.ts` and `shardsCheck.ts` implement the repairs.
 *
 * Sockets, disks and clocks come from a `HostPlatform`: Node's in `nodePlatform.ts`, or the
 * simulator's. A simulated run is synchronous, so the process uses callbacks and never `await`.
 *
 * The groups start before the front end listens, and stop after it has drained. All groups of a
 * process share one thread and one memory limit.
 */

import { randomStoreId } from '../../../actors/bootstrap.js';
import type { RaftEvent } from '../../../actors/observing/raftEvents.js';
import type { RequestTimer } from '../../../actors/observing/requestTimer.js';
import type { Status } from '../../../actors/observing/status.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { LogLevel, LogRecord } from '../operations/monitoring/logger.js';
import type { KvObservation } from '../operations/monitoring/observation.js';
import type { HasMonitoredSource, MonitoredSource } from '../operations/monitoring/source.js';
import { checkRedisAuth, loadRedisUsers } from '../redis/checkRedisAuth.js';
import type { CommandPort } from '../redis/commandPort.js';
import { instrumentPort } from '../redis/commandPort.js';
import { clientBytesMaxFor, defaultRedisLimits } from '../redis/limits.js';
import { RedisServer } from '../redis/redisServer.js';
import { SlowLog } from '../redis/slowLog.js';
import { firstGroup } from '../sharding/admin/groupName.js';
import { GroupReconciler } from '../sharding/admin/groupReconciler.js';
import { GroupRemoval } from '../sharding/admin/groupRemoval.js';
import { displacementMessage, HostedIdentities } from '../sharding/admin/hostedGroupIdentities.js';
import { relocate } from '../sharding/admin/relocation.js';
import { ShardsAdmin, type ShardsAdminOptions } from '../sharding/admin/shardsAdmin.js';
import type { ShardsCheckOptions } from '../sharding/admin/shardsCheck.js';
import { groupPeers } from '../sharding/admin/storeAccess.js';
import {
  isMember,
  isNewerPlan,
  type ShardConfiguration,
} from '../sharding/shards/shardConfiguration.js';
import { GroupConnections } from './connections/groupConnections.js';
import { groupNamesOf } from './connections/hostedGroup.js';
import type { AdminCallback } from './group/adminCommands.js';
import { GroupServer, type HostOptions } from './group/groupServer.js';
import type { GroupService } from './groupService.js';
import { RemoteMemory } from './groupsMemoryLimit.js';
import type { HostPlatform } from './platform.js';
import { ProcessBackups } from './processBackups.js';
import { processPort } from './processCommandPort.js';
import { redisAddressOf } from './redisAddress.js';
import type { KvGroupOptions, KvServerOptions } from './serverOptions.js';

export const defaultDrainMs = 5_000;

type OnDone = (error: Error | undefined) => void;

/**
 * A key-value server. It opens no file, socket or timer before `start`. If it hosts several groups,
 * `status` describes the first group, while `transfer` and `snapshot` apply to all groups.
 */
export interface KvServer {
  start(done: OnDone): void;
  /** Finishes requests in flight and releases all resources. Idempotent. */
  stop(done: () => void): void;
  /**
   * Transfers leadership to the given server, or to the most up-to-date follower. Calls `done`
   * within two election timeouts: either as soon as another server leads, or with an error.
   */
  transfer(to: ServerId | undefined, done: AdminCallback): void;
  /** Takes a snapshot. Calls `done` once the snapshot is stored, or with an error. */
  snapshot(done: AdminCallback): void;
  status(): Status;
  /** The status of each group, by name. */
  statuses(): Readonly<Record<string, Status>>;
  /**
   * Registers a listener for each change of role, term or leader in any of this server's groups.
   */
  onChange(listener: (status: Status, group: string) => void): void;
  /**
   * Registers a listener that is called if the server stops on its own, after a disk failure or an
   * invariant violation.
   */
  onFailure(listener: (error: Error) => void): void;
  /**
   * Registers a listener that is called once this server hosts no groups. Either the server was
   * removed from its groups, or they were removed from the cluster. The listener should call
   * `stop`.
   */
  onRemoval(listener: () => void): void;
  /**
   * Registers a listener that is called when a group has been removed from the cluster, just before
   * its server in this process stops.
   */
  onGroupRemoval(listener: (group: string) => void): void;
  /** Registers a listener for notices to the operator, such as an unreachable or rejected peer. */
  onNotice(listener: (notice: Notice) => void): void;
}

/** A one-line notice for the operator. */
export interface Notice {
  /** What the notice is about: a server's id, or the address of a peer that is not a server. */
  readonly about: string;
  readonly line: string;
}

/** A server of any service, on any platform. */
export class HostProcess implements KvServer, HasMonitoredSource {
  readonly #options: KvServerOptions;
  readonly #platform: HostPlatform;
  readonly #service: GroupService;
  readonly #clock: Clock;
  readonly #groups: readonly GroupServer[];
  /** The hosted groups of which this server is still a member. */
  readonly #activeGroups: GroupServer[];
  /** The same groups, by name. */
  readonly #hosted = new Map<string, GroupServer>();
  readonly #connections: GroupConnections;
  readonly #identities: HostedIdentities<GroupServer>;
  readonly #port: CommandPort;
  readonly #slowLog = new SlowLog();
  readonly #backups: ProcessBackups;
  readonly #redisServer: RedisServer;
  readonly #reconciler: GroupReconciler;
  readonly #remoteMemory: RemoteMemory;
  readonly #groupRemoval: GroupRemoval<GroupServer>;
  /** The groups whose servers have stopped for good. */
  readonly #removedGroups = new Set<GroupServer>();
  readonly #removalListeners: (() => void)[] = [];
  readonly #groupRemovalListeners: ((group: string) => void)[] = [];
  readonly #noticeListeners: ((notice: Notice) => void)[] = [];
  readonly #logListeners: ((record: LogRecord) => void)[] = [];
  readonly #stopCallbacks: (() => void)[] = [];
  readonly #randomId = (): string =>
    randomStoreId({ integer: (below) => Math.floor(this.#platform.random() * below) });
  #state: 'new' | 'serving' | 'stopping' | 'stopped' = 'new';
  #haveLeaderTasksStarted = false;
  #cancelPlanCheck: Cancel | undefined;
  #commandTimer: RequestTimer | undefined;

  constructor(options: KvServerOptions, platform: HostPlatform, service: GroupService) {
    this.#service = service;
    this.#options = options;
    this.#platform = platform;
    this.#clock = platform.clock;
    const { groups = [], ...ownOptions } = options;
    const clock = this.#clock;
    const hosted = this.#hosted;
    const plan = () => newestPlan(this.#activeGroups);
    const log = (about: string, line: string) => this.#log(about, line);
    const verifiedGroup = (name: string) => {
      const group = hosted.get(name);
      return group !== undefined && this.#identities.isGenuine(group) ? group : undefined;
    };
    const displacedGroup = () => this.#identities.displacedGroup()?.name;
    const obstacle = () => {
      const displaced = displacedGroup();
      return displaced && displacementMessage(displaced);
    };
    const connections = new GroupConnections({
      platform,
      service,
      hosted: verifiedGroup,
      plan,
      obstacle,
      log,
    });
    this.#connections = connections;
    const maxBytes = options.dataBytesMax ?? platform.dataBytesMax();
    for (const group of [ownOptions, ...groups]) {
      hosted.set(group.cluster, this.#createGroupServer({ ...ownOptions, ...group }, maxBytes));
    }
    this.#groups = [...hosted.values()];
    this.#activeGroups = [...hosted.values()];
    for (const group of this.#groups)
      group.events$.subscribe(({ type }) => this.#onGroupEvent(group, type));
    const connectionTo = (group: string) => connections.connectionTo(group);
    const access: ShardsCheckOptions & ShardsAdminOptions = {
      firstGroup: firstGroup(options.cluster),
      ownGroup: options.cluster,
      codec: service.codec,
      connectionTo,
      clock,
      plan,
      hosted: verifiedGroup,
      displacedGroup,
      openAt: (group, servers) => connections.openAt(group, servers),
      randomId: this.#randomId,
      peers: groupPeers(service.codec, connectionTo),
    };
    this.#identities = new HostedIdentities({
      ...access,
      groups: this.#activeGroups,
      relocate: (done) => relocate(access, {}, done),
      log: (line) => log(options.id, line),
    });
    const shardsAdmin = new ShardsAdmin(access);
    this.#groupRemoval = new GroupRemoval({
      ...access,
      groups: () => this.#groups.filter((group) => !this.#removedGroups.has(group)),
      onRemoved: (removed) => this.#stopRemovedGroups(removed),
    });
    const remoteGroupNames = () =>
      Object.keys(plan().groups).filter((name) => !verifiedGroup(name));
    this.#remoteMemory = new RemoteMemory({ groups: remoteGroupNames, connectionTo, clock });
    this.#backups = new ProcessBackups({
      ...access,
      service,
      hosted: verifiedGroup,
      connect: (group, servers) => connections.connect(group, servers),
      obstacle,
    });
    this.#port = processPort({
      groups: this.#activeGroups,
      routed: this.#identities.genuineGroups,
      backups: this.#backups,
      watch: (group, query, done) => connections.watch(group, query, done),
      executeOnce: (group, command, done) => connections.executeOnce(group, command, done),
      shardsAdmin,
      access,
      remoteMemory: this.#remoteMemory,
      slowLog: this.#slowLog,
      frontEnd: service.frontEnd,
    });
    platform.onCommandPort?.(this.#port);
    this.#redisServer = this.#createRedisServer(this.#port);
    this.#reconciler = this.#createReconciler(shardsAdmin, plan);
  }

  start(done: OnDone): void {
    const authError = checkRedisAuth(this.#options, this.#platform.sha256);
    if (authError !== undefined) return this.#clock.defer(() => done(new Error(authError)));
    const start = (group: GroupServer, onStarted: OnDone) => group.start(onStarted);
    forEachConcurrently(this.#groups, start, (error) => {
      if (error !== undefined) return this.stop(() => done(error));
      this.#identities.refresh();
      this.#redisServer.listen((listenError) => {
        if (listenError !== undefined) return this.stop(() => done(listenError));
        if (this.#state === 'new') this.#state = 'serving';
        this.#warnAboutFileLimit();
        this.#startShardTasks();
        done(undefined);
      });
    });
  }

  stop(done: () => void): void {
    if (this.#state === 'stopped') return done();
    this.#stopCallbacks.push(done);
    if (this.#state === 'stopping') return;
    this.#state = 'stopping';
    for (const { memory } of this.#groups) memory.stop();
    this.#cancelPlanCheck?.();
    this.#remoteMemory.stop();
    this.#identities.stop();
    this.#reconciler.stop();
    this.#groupRemoval.stop();
    this.#redisServer.close(() => {
      this.#backups.stop();
      const stop = (group: GroupServer, onStopped: () => void) => group.stop(onStopped);
      forEachConcurrently(this.#groups, stop, () =>
        this.#connections.close(() => {
          this.#state = 'stopped';
          for (const callback of this.#stopCallbacks.splice(0)) callback();
        }),
      );
    });
  }

  transfer(targetId: ServerId | undefined, done: AdminCallback): void {
    const ledGroups = this.#groups.filter(({ actor }) => actor.isLeader);
    const targets = ledGroups.length === 0 ? this.#groups.slice(0, 1) : ledGroups;
    forEachConcurrently(
      targets,
      (group, onTransferred) => group.adminCommands.transfer(targetId, onTransferred),
      done,
    );
  }

  snapshot(done: AdminCallback): void {
    forEachConcurrently(
      this.#activeGroups,
      (group, onTaken) => group.adminCommands.snapshot(onTaken),
      done,
    );
  }

  status(): Status {
    return this.#groups[0]!.status();
  }

  statuses(): Readonly<Record<string, Status>> {
    return Object.fromEntries(this.#activeGroups.map((group) => [group.name, group.status()]));
  }

  onChange(listener: (status: Status, group: string) => void): void {
    for (const { actor, name } of this.#groups) {
      actor.events$.subscribe((event) => {
        if (event.type === 'changed') listener(event.status, name);
      });
    }
  }

  onFailure(listener: (error: Error) => void): void {
    for (const { actor } of this.#groups) {
      actor.events$.subscribe((event) => {
        if (event.type === 'failed') listener(event.error);
      });
    }
  }

  onRemoval(listener: () => void): void {
    this.#removalListeners.push(listener);
  }

  onGroupRemoval(listener: (group: string) => void): void {
    this.#groupRemovalListeners.push(listener);
  }

  onNotice(listener: (notice: Notice) => void): void {
    this.#noticeListeners.push(listener);
  }

  /** The connections to all groups, for clients in this process. */
  get connections(): Pick<GroupConnections, 'identityOf' | 'portTo'> {
    return this.#connections;
  }

  /** Returns the names of all groups in the newest known plan, whether hosted here or not. */
  groupNames(): readonly string[] {
    return groupNamesOf(newestPlan(this.#activeGroups), this.#activeGroups);
  }

  /** The servers of the hosted groups, in the order in which their state machines were created. */
  protected get groupServers(): readonly GroupServer[] {
    return this.#groups;
  }

  /** Logs a warning about the whole process. */
  protected warn(message: string): void {
    this.#log(this.#options.id, message);
  }

  /** Adds the requests of native clients, to any hosted group, to a timer. */
  protected timeNativeClients(timer: RequestTimer): void {
    for (const group of this.#groups) timer.include(group.clientTimer);
  }

  monitoredSource(): MonitoredSource {
    const phases = {
      new: 'starting',
      serving: undefined,
      stopping: 'draining',
      stopped: undefined,
    } as const;
    return {
      servers: () => this.#activeGroups,
      commandTimer: () => {
        this.#commandTimer ??= instrumentPort(this.#port, this.#clock);
        return this.#commandTimer;
      },
      password: () => this.#options.password,
      phase: () => phases[this.#state],
      isAwaitingShards: (name) => this.#isAwaitingShards(name),
      keyValue: () => this.#observe(),
      onLog: (listener) => void this.#logListeners.push(listener),
    };
  }

  /**
   * Starts the periodic tasks of a cluster with several groups. A single group runs none of their
   * timers, and looks for a plan only after its log has advanced.
   */
  #startShardTasks(): void {
    if (this.#state !== 'serving') return;
    const { actor } = this.#groups[0]!;
    if (!this.#hasSeveralGroups && newestPlan(this.#groups).number === 0) {
      actor.whenApplied(actor.lastApplied + 1, (rejection) => {
        if (rejection !== undefined || this.#state !== 'serving') return;
        this.#cancelPlanCheck = scheduleRetry(this.#clock, 'proposal', () =>
          this.#startShardTasks(),
        );
      });
      return;
    }
    this.#remoteMemory.start();
    this.#startLeaderTasks();
    this.#groupRemoval.start();
  }

  /** Starts the tasks that no other process can do for a group that this process leads. */
  #startLeaderTasks(): void {
    if (this.#haveLeaderTasksStarted) return;
    this.#haveLeaderTasksStarted = true;
    this.#identities.start();
    this.#reconciler.start();
  }

  #onGroupEvent(group: GroupServer, type: RaftEvent['type']): void {
    // Once this server is removed from a group, that group is treated as remote.
    if (type === 'removed') {
      // That includes the last group, whose other members must finish this process's transactions.
      group.isRemoved = group.shardStatus().plan.number > 0;
      if (group.isRemoved) this.#hosted.delete(group.name);
      this.#dropGroup(group);
    }
    // One group may elect this process while the startup of another is slow, or hangs.
    if (type === 'electionWon' && this.#state === 'new' && this.#hasSeveralGroups)
      this.#clock.defer(() => this.#startLeaderTasks());
  }

  /** The first group always counts, because its log says which other groups have joined. */
  #isAwaitingShards(name: string): boolean {
    const groups = this.#activeGroups;
    return name !== groups[0]!.name && !isMember(newestPlan(groups), name);
  }

  #observe(): KvObservation {
    const { usedBytes, isFull } = this.#port.memory!;
    const keys = this.#activeGroups.map((group) => [group.name, group.counts().keys] as const);
    const isStore = this.#service.backup.service === 'kv';
    const statistics = this.#redisServer.statistics();
    return {
      server: this.#options.id,
      group: this.#options.cluster,
      dataBytes: usedBytes,
      dataBytesMax: this.#groups[0]!.memory.limitBytes,
      isFull,
      keysByGroup: isStore ? Object.fromEntries(keys) : {},
      redis: statistics,
      isAdminPort: !isStore,
    };
  }

  #createGroupServer(options: HostOptions & KvGroupOptions, maxBytes: number): GroupServer {
    const { cluster } = options;
    return new GroupServer(options, {
      platform: this.#platform,
      service: this.#service,
      hasSeveralGroups: this.#hasSeveralGroups,
      slowLog: this.#slowLog,
      dataBytesMax: maxBytes,
      heldBytes: () => this.#groups.reduce((sum, { heldBytes }) => sum + heldBytes, 0),
      heapBytes: () => this.#groups.reduce((sum, { heapBytes }) => sum + heapBytes, 0),
      hostedGroups: () => this.#activeGroups.map(({ name }) => name),
      isReplaying: () => this.#activeGroups.some(({ isReplaying }) => isReplaying),
      redisAddress: redisAddressOf(this.#options),
      neighbours: this.#connections,
      randomId: this.#randomId,
      isFirst: cluster === this.#options.cluster,
      log: (about, line, level) => this.#log(about, line, level, cluster),
    });
  }

  #stopRemovedGroups(groups: readonly GroupServer[]): void {
    for (const group of groups) {
      const message = `${group.name} was removed from the cluster: its server stops`;
      this.#log(this.#options.id, message, 'info');
      for (const listener of this.#groupRemovalListeners) listener(group.name);
      this.#dropGroup(group);
      if (!this.#activeGroups.includes(group)) group.stop(() => {});
    }
  }

  #dropGroup(group: GroupServer): void {
    this.#removedGroups.add(group);
    if (this.#removedGroups.size === this.#groups.length) {
      for (const listener of this.#removalListeners) listener();
    } else if (this.#activeGroups.length > 1 && this.#activeGroups.includes(group)) {
      this.#activeGroups.splice(this.#activeGroups.indexOf(group), 1);
      this.#hosted.delete(group.name);
      this.#identities.refresh();
    }
  }

  #createReconciler(shardsAdmin: ShardsAdmin, plan: () => ShardConfiguration): GroupReconciler {
    const { id } = this.#options;
    return new GroupReconciler({
      id,
      redisAddress: redisAddressOf(this.#options),
      isListening: () => this.#state === 'serving',
      groups: this.#identities.genuineGroups,
      clock: this.#clock,
      plan,
      isDisplaced: () => this.#identities.displacedGroup() !== undefined,
      changePlan: (event, done) => shardsAdmin.changeUnchecked(event, done),
      log: (line) => this.#log(id, line),
    });
  }

  #warnAboutFileLimit(): void {
    const { filesMax, clientsMax } = this.#platform.capClients(defaultRedisLimits.clientsMax);
    if (clientsMax === defaultRedisLimits.clientsMax) return;
    const cause = `at most ${clientsMax} are accepted, as this process may open ${filesMax} files`;
    this.#log(
      this.#clientsName,
      `${cause}; allow more with "ulimit -n", or LimitNOFILE of systemd`,
    );
  }

  #createRedisServer(port: CommandPort): RedisServer {
    const { redisHost, redisPort, password, drainMs = defaultDrainMs } = this.#options;
    const { clientsMax } = this.#platform.capClients(defaultRedisLimits.clientsMax);
    const dataBytesMax = this.#options.dataBytesMax || this.#platform.dataBytesMax();
    const { clientBytesMax = clientBytesMaxFor(dataBytesMax) } = this.#options;
    return new RedisServer(this.#platform, {
      port,
      createService: this.#service.frontEnd.createService,
      isForClusters: this.#options.isForClusters,
      host: redisHost,
      tcpPort: redisPort,
      announce: this.#options.announce,
      password,
      loadUsers:
        this.#options.acl === undefined
          ? undefined
          : () => loadRedisUsers(this.#options, this.#platform.sha256),
      tls: this.#options.redisTls,
      lingerMs: drainMs,
      limits: { clientBytesMax, ...this.#platform.redisLimits, clientsMax },
      report: (line) => this.#log(this.#clientsName, line),
    });
  }

  get #clientsName(): string {
    return this.#platform.clientsName ?? 'Redis clients';
  }

  get #hasSeveralGroups(): boolean {
    return (this.#options.groups?.length ?? 0) > 0;
  }

  /** Emits a notice for the operator. Omit `group` if it concerns the whole process. */
  #log(about: string, message: string, level: LogLevel = 'warn', group?: string): void {
    const { id: server, cluster } = this.#options;
    const record = {
      level,
      server,
      group: group ?? cluster,
      isProcessWide: group === undefined,
      message,
      ...(about !== server && { about }),
    };
    for (const listener of this.#logListeners) listener(record);
    const line = group !== undefined && this.#hasSeveralGroups ? `${group}: ${message}` : message;
    for (const listener of this.#noticeListeners) listener({ about, line });
  }
}

function newestPlan(groups: readonly GroupServer[]): ShardConfiguration {
  let newest = groups[0]!.shardStatus().plan;
  for (let index = 1; index < groups.length; index++) {
    const { plan } = groups[index]!.shardStatus();
    if (isNewerPlan(plan, newest)) newest = plan;
  }
  return newest;
}

/**
 * Runs an action on all items concurrently. Once all have finished, calls `done` with the first
 * error, if any.
 */
function forEachConcurrently<T>(
  items: readonly T[],
  run: (item: T, done: (error?: Error) => void) => void,
  done: (error: Error | undefined) => void,
): void {
  let remainingCount = items.length;
  let firstError: Error | undefined;
  for (const item of items) {
    run(item, (error) => {
      firstError ??= error;
      if (--remainingCount === 0) done(firstError);
    });
  }
}
