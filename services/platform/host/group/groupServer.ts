/**
 * The server of one group: a Raft server that has a write-ahead log and a transport, and holds
 * the group's share of the data. A process hosts one or more such servers behind a single Redis
 * front end.
 */

import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { Status } from '../../../../actors/observing/status.js';
import { noTimeoutMs } from '../../../../actors/overload/waitingCalls.js';
import type { Backpressure } from '../../../../actors/routing/queryEvaluator.js';
import { Router } from '../../../../actors/routing/router.js';
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import type { VersionsByServer } from '../../../../actors/versionStatus.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import type { ProposedEntry, ServerId } from '../../../../machines/state/entry.js';
import { defaultSettings } from '../../../../machines/state/settings.js';
import { EventLogger } from '../../operations/monitoring/eventLogging.js';
import type { LogLevel } from '../../operations/monitoring/logger.js';
import type {
  OnOutcome,
  PortSuccess,
  RunningScript,
  ServerAdmin,
} from '../../redis/commandPort.js';
import type { ReconciledGroup } from '../../sharding/admin/groupReconciler.js';
import type { IdentifiedGroup } from '../../sharding/admin/hostedGroupIdentities.js';
import { stampRemover } from '../../sharding/admin/identityStamp.js';
import type { GroupClient } from '../../sharding/admin/storeAccess.js';
import { groupPeers } from '../../sharding/admin/storeAccess.js';
import type { ShardOrder } from '../../sharding/shards/controlCommands.js';
import type { ShardActivity } from '../../sharding/shards/shardActivity.js';
import type { ShardStatus } from '../../sharding/shards/shardStatus.js';
import { errorTextOf, toPortOutcome } from '../connections/commandOutcome.js';
import type { HostedGroup } from '../connections/hostedGroup.js';
import type { GroupService, GroupStore, GroupStoreHost } from '../groupService.js';
import type { HostPlatform } from '../platform.js';
import type { KvGroupOptions, KvServerOptions } from '../serverOptions.js';
import { AdminCommands } from './adminCommands.js';
import { type GroupStateMachine, groupStateMachine } from './groupStateMachine.js';
import { healthHooks } from './healthQuery.js';
import { IdentityHooks } from './identityHooks.js';
import { statusLines } from './infoFields.js';
import { MemoryLimit } from './memoryLimit.js';
import type { KvReport } from './serverReport.js';

type OnDone = (error: Error | undefined) => void;

/** The options that all groups of a process share. */
export type HostOptions = Omit<KvServerOptions, keyof KvGroupOptions | 'groups'>;

/** What a process provides to each of its group servers. */
export interface GroupHost extends Pick<GroupStoreHost, 'slowLog'> {
  readonly platform: HostPlatform;
  readonly service: GroupService;
  /** Whether the process hosts several groups, which share a CPU and use smaller batches. */
  readonly hasSeveralGroups: boolean;
  /** The memory limit for the data of all hosted groups. `heldBytes` returns the current usage. */
  readonly dataBytesMax: number;
  readonly heldBytes: () => number;
  readonly heapBytes: () => number;
  readonly hostedGroups: () => readonly string[];
  /** Whether any hosted group is still replaying its log. */
  readonly isReplaying: () => boolean;
  readonly redisAddress: string;
  readonly neighbours: GroupStoreHost['neighbours'];
  readonly randomId: () => string;
  /** Whether this is the process's first group. Only that group logs process-wide events. */
  readonly isFirst: boolean;
  /** Logs a one-line notice for the operator; `about` names its subject. */
  readonly log: (about: string, line: string, level?: LogLevel) => void;
}

/** One group's Raft server in this process. It opens no file, socket or timer before `start`. */
export class GroupServer implements HostedGroup, ReconciledGroup, IdentifiedGroup, GroupClient {
  /** The group's name, which is also its Raft cluster id. */
  readonly name: string;
  readonly serverId: ServerId;
  /** Set if the process reaches this group through its other members. */
  isRemoved = false;
  readonly startup: IdentifiedGroup['startup'];
  /** The `CommandPort` for this group's commands and queries, which is this object itself. */
  readonly port = this;
  readonly actor: ServerActor;
  readonly adminCommands: AdminCommands;
  readonly memory: MemoryLimit;
  readonly #router: Router;
  readonly #service: GroupService;
  readonly #store: GroupStore;
  readonly #identity: IdentityHooks;
  /** The group's commit index when this server first learned it from a leader. */
  #replayEndIndex: number | undefined;

  constructor(options: HostOptions & KvGroupOptions, host: GroupHost) {
    const { id, settings, cluster, servers } = options;
    const { platform, service, neighbours, log } = host;
    const { clock } = platform;
    this.name = cluster;
    this.serverId = id;
    this.startup = options;
    this.#service = service;
    this.memory = this.#createMemoryLimit(id, host);
    const propose = (entry: ProposedEntry, onSettled: () => void) =>
      'index' in this.actor.propose(entry, onSettled);
    this.#store = service.createStore({
      group: cluster,
      serverId: id,
      platform,
      neighbours,
      memory: this.memory,
      slowLog: host.slowLog,
      log: (line) => log(id, line),
      server: () => this.actor,
      propose,
    });
    const { codec, encodeValue } = service;
    this.#identity = new IdentityHooks({
      group: cluster,
      clock,
      codec,
      status: () => this.shardStatus(),
      peers: groupPeers(codec, (name) => (name === cluster ? this : neighbours.connectionTo(name))),
      randomId: host.randomId,
      log: (line) => log(id, line),
      propose,
    });
    const thrifty = host.hasSeveralGroups || service.isThrifty === true;
    const actorOptions = {
      id,
      clusterId: cluster,
      front: host.redisAddress,
      rejectsLostProposals: true,
      holdLevel: options.holdLevel,
      servers,
      stateMachine: this.#createStateMachine(),
      encodeValue: service.encodeCachedValue ?? encodeValue,
      settings: { thrifty, slowIdleHeartbeats: true, ...settings },
    };
    const warn = (line: string) => log(id, line);
    const { actor, transport } = platform.createServer(actorOptions, options, warn);
    this.actor = actor;
    const random = () => platform.random();
    this.#router = new Router({ actor, transport, clock, encodeValue, random });
    const { electionTimeoutMaxMs } = { ...defaultSettings, ...settings };
    this.adminCommands = new AdminCommands(actor, clock, electionTimeoutMaxMs);
    const notices = new EventLogger(
      () => clock.monotonicMs(),
      (line, level) => log(id, line, level),
    );
    const processWideEvents = new Set<RaftEvent['type']>(['stalled', 'clockJumped', 'clockApart']);
    actor.events$.subscribe((event) => {
      if (host.isFirst || !processWideEvents.has(event.type)) notices.onEvent(event);
      // The server has stopped, so fail the pending requests immediately.
      if (event.type === 'failed' || event.type === 'removed') this.#router.stop();
    });
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') log(notice.peer, notice.reason);
    });
  }

  start(done: OnDone): void {
    this.actor.start((error) => {
      // Moves to this group wait for its memory report, so the report must not wait for the
      // process's other groups, whose disks may hang.
      if (error === undefined) this.memory.start();
      done(error);
    });
  }

  stop(done: () => void): void {
    this.memory.stop();
    this.#router.stop();
    this.actor.stop(done);
  }

  status(): Status {
    return this.actor.status();
  }

  get events$() {
    return this.actor.events$;
  }

  /** The port that accepts every kind of Raft client request, not just commands and queries. */
  get requests(): RequestPort {
    return this.#router;
  }

  /** Times the requests of native clients. */
  get clientTimer(): Router['clientTimer'] {
    return this.#router.clientTimer;
  }

  /** The sharded state machine of the service, for monitoring. */
  get stateMachine(): GroupStore['stateMachine'] {
    return this.#store.stateMachine;
  }

  get isLeader(): boolean {
    return this.actor.isLeader;
  }

  leaderId(): ServerId | undefined {
    return this.actor.leaderId;
  }

  shardStatus(): ShardStatus {
    return this.stateMachine.shardStatus();
  }

  shardActivity(): ShardActivity {
    return this.stateMachine.shardActivity!();
  }

  transfer(to: ServerId): void {
    this.adminCommands.beginTransfer(to);
  }

  applyLagMsOf(follower: ServerId): number {
    return this.actor.lagThrottle.lagMsOf(follower);
  }

  pollVersions(done: (servers: VersionsByServer) => void): void {
    this.actor.pollVersions(done);
  }

  identify(id: string): void {
    this.#identity.identify(id);
  }

  submitControl(command: ShardOrder, done: (error: string | undefined) => void): void {
    const { codec } = this.#service;
    this.execute(codec.order(command), (outcome) => {
      if (outcome.type !== 'done') return done(outcome.reason);
      const result = codec.readAnswer(outcome.value);
      if (result === undefined) return done(errorTextOf(outcome.value));
      done('reason' in result ? result.reason : undefined);
    });
  }

  /** Whether the server has yet to apply entries that were committed before it started. */
  get isReplaying(): boolean {
    const { leaderId, term, committedTerm, knownCommitIndex, lastApplied } = this.actor;
    // A new leader knows what is committed only once an entry of its own term is (§8).
    if (leaderId !== undefined && committedTerm === term) this.#replayEndIndex ??= knownCommitIndex;
    return lastApplied < (this.#replayEndIndex ?? knownCommitIndex);
  }

  /** Whether the server has heard what was committed before it started, and has applied it. */
  get hasReplayed(): boolean {
    return !this.isReplaying && this.#replayEndIndex !== undefined;
  }

  /** Memory used by this group's data, in bytes. */
  get heldBytes(): number {
    return this.#store.heldBytes();
  }

  get heapBytes(): number {
    return this.#store.heapBytes?.() ?? 0;
  }

  runningScript(): RunningScript | undefined {
    return this.#store.runningScript?.();
  }

  /** Appends a command to the group's log, as `CommandPort.execute` describes. */
  execute(bytes: Uint8Array, done: OnOutcome): void {
    this.#router.request(requestOf('command', bytes, noTimeoutMs), respondTo(done));
  }

  query(bytes: Uint8Array, done: OnOutcome, whenWritable?: Backpressure): void {
    this.#router.request(requestOf('query', bytes), respondTo(done), whenWritable);
  }

  /** Runs a long-polling query on this server's state, as `GroupLogs.watch` describes. */
  watch(bytes: Uint8Array, done: OnOutcome): (() => void) | undefined {
    const cancel = this.#store.watchLocally?.(bytes, (value) =>
      done({ type: 'done', index: this.actor.lastApplied, value }),
    );
    if (cancel === undefined) this.#router.request(requestOf('watch', bytes), respondTo(done));
    return cancel;
  }

  flush(): void {
    this.actor.flush();
  }

  peek(query: Uint8Array): PortSuccess {
    return { type: 'done', index: this.actor.lastApplied, value: this.#store.peek(query) };
  }

  members(done: (report: MembersReport | undefined) => void): void {
    done(this.actor.members());
  }

  /** The number of keys, and the number of keys with an expiry. */
  counts() {
    return this.#store.counts();
  }

  /** Returns this server's fields for the Redis INFO command. */
  statusLines(): Record<string, string | number> {
    const { snapshotError: snapshot_error = '' } = this.adminCommands;
    const full_servers = this.memory.fullServers.join(',');
    return {
      ...statusLines(this.status()),
      snapshot_error,
      full_servers,
      ...this.#store.infoFields?.(),
      ...this.#store.counts(),
    };
  }

  /** Implements the RAFTCHART admin commands for this server. */
  readonly admin: ServerAdmin = {
    transfer: (to) => this.adminCommands.beginTransfer(to),
    snapshot: () => this.adminCommands.beginSnapshot(),
    report: () => this.report(),
    members: () => this.actor.members(),
    changeMembers: (change, done) => this.#changeMembers(change, done),
  };

  report(): KvReport {
    const status = this.status();
    const { snapshotError = null, isSnapshotPending } = this.adminCommands;
    return {
      ...status,
      leaderId: status.leaderId ?? null,
      transferTo: this.adminCommands.transferTo ?? null,
      snapshotError,
      ...(isSnapshotPending && { isSnapshotPending }),
      dataBytes: this.memory.usedBytes,
      dataBytesMax: this.memory.limitBytes,
      fullServers: this.memory.fullServers,
      ...this.counts(),
    };
  }

  #changeMembers: ServerAdmin['changeMembers'] = (change, done) => {
    this.#router.request(requestOf('changeMembers', encoder.encode(change)), (response) => {
      if (response.type === 'done') return done(undefined, response.index);
      if (response.type === 'threw') return done(response.message);
      const isUnknown = response.type === 'unknown';
      done(
        isUnknown ? `the change may or may not have started: ${response.reason}` : response.reason,
      );
    });
  };

  /** Returns the state machine of the Raft server. The hooks run in the order of this list. */
  #createStateMachine(): GroupStateMachine {
    const { stateMachine, hooks: storeHooks, limiter, health: service } = this.#store;
    const { codec, stampOpcode } = this.#service;
    const health = healthHooks({ server: () => this.actor, memory: this.memory, service });
    const hooks = [this.#identity, health, this.memory, ...storeHooks];
    const removeStamp = stampRemover(this.name, () => this.shardStatus(), stampOpcode);
    return groupStateMachine(stateMachine, hooks, removeStamp, limiter, codec);
  }

  #createMemoryLimit(id: ServerId, host: GroupHost) {
    const { platform, dataBytesMax: maxBytes, heldBytes, isFirst, log } = host;
    return new MemoryLimit({
      id,
      maxBytes,
      usedBytes: heldBytes,
      heapBytesMax: platform.heapBytesMax,
      heapBytes: host.heapBytes,
      whenFull: () => this.#store.whenFull?.(),
      groupBytes: () => this.heldBytes,
      hostedGroups: host.hostedGroups,
      // Until it hears from a leader, a server has only the data of its snapshot.
      isReplaying: () =>
        host.isReplaying() || (this.#replayEndIndex === undefined && this.actor.lastApplied > 0),
      term: () => this.actor.term,
      clock: platform.clock,
      queryLeader: (query, done) =>
        this.query(query, (outcome) => done(outcome.type === 'done' ? outcome.value : undefined)),
      // Only the first group logs memory notices, because all groups count the same bytes against
      // the same limit.
      report: (line) => isFirst && log(id, line),
    });
  }
}

/** Returns a request that belongs to no session. */
function requestOf(
  kind: ForwardRequest['kind'],
  bytes: Uint8Array,
  timeoutMs?: number,
): ForwardRequest {
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes, timeoutMs };
}

function respondTo(done: OnOutcome): (response: ForwardAnswer) => void {
  return (response) => done(toPortOutcome(response));
}
