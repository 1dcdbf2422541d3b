/**
 * One server of one group: a Raft server over files and TCP that holds the group's part of the
 * keys. A process has one or several, and one front before them.
 */
import type { MembersReport } from '../../../actors/membersFormat.js';
import type { RaftEvent } from '../../../actors/observing/raftEvents.js';
import type { Status } from '../../../actors/observing/status.js';
import { systemRandom } from '../../../actors/random.js';
import type { WhenRoom } from '../../../actors/routing/queryAnswers.js';
import { Router } from '../../../actors/routing/router.js';
import { ServerActor } from '../../../actors/serverActor.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import type { Clock } from '../../../actors/time/clock.js';
import { tcpTransport } from '../../../actors/transport/tcp/nodeTcpTransport.js';
import type { ForwardAnswer, ForwardRequest } from '../../../actors/transport/transport.js';
import type { ServerId } from '../../../machines/entry.js';
import { defaultSettings } from '../../../machines/settings.js';
import type { ShardNeighbours } from '../../shards/planExchange.js';
import { sharded } from '../../shards/sharded.js';
import type { ShardOrder } from '../../shards/shardOrder.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { ServerOrders } from '../adminCommands.js';
import { EventNotices } from '../eventNotices.js';
import type { HostedGroup } from '../groups/hostedGroup.js';
import { type KvReport, kvReport } from '../kvReport.js';
import type { KvGroupOptions, KvServerOptions } from '../kvServerOptions.js';
import { MemoryLimit } from '../memoryLimit.js';
import type { PortOutcome, PortResult, ServerAdmin } from '../redis/commandPort.js';
import { statusLines } from '../redis/commands/statusLines.js';
import { isNewerCommand } from '../store/kvCommand.js';
import { bytesCodec, shardableKvStateMachine } from '../store/kvStore.js';
import { slotCodec } from '../store/slots.js';
import { groupNumber } from './groupName.js';
import type { KeptGroup } from './groupReconciler.js';
import { errorIn, outcomeOf } from './portOutcome.js';
import type { GroupWay } from './shardsOperator.js';

type Done = (error: Error | undefined) => void;

/** What is the same for all groups of a process. */
export type HostOptions = Omit<KvServerOptions, keyof KvGroupOptions | 'groups'>;

/** What a group's server has of the process that it is in. */
export interface GroupHost {
  readonly clock: Clock;
  /** Whether it has several groups: their batches are small, and they share a processor. */
  readonly isShared: boolean;
  /** What the data of all its groups may take in memory, and takes. */
  readonly dataBytesMax: number;
  readonly heldBytes: () => number;
  readonly neighbours: ShardNeighbours<Uint8Array>;
  /** Whether it tells what befalls the process: one group of it is enough. */
  readonly isFirst: boolean;
  /** Told in a line what a person should know of, and whom it is about. */
  readonly tell: (about: string, line: string) => void;
}

/** Before `start` there is no file, socket or timer. */
export class GroupServer implements HostedGroup, KeptGroup, GroupWay {
  /** That of its cluster. */
  readonly name: string;
  readonly serverId: ServerId;
  /** The way into it. */
  readonly port = this;
  readonly #sharded: ReturnType<typeof shardedStore>;
  readonly actor: ServerActor;
  readonly orders: ServerOrders;
  readonly memory: MemoryLimit;
  readonly #router: Router;
  readonly #store: ReturnType<typeof shardableKvStateMachine>;

  constructor(options: HostOptions & KvGroupOptions, host: GroupHost) {
    const { id, settings, cluster, folder, servers } = options;
    const { clock, tell } = host;
    this.name = cluster;
    this.serverId = id;
    this.#store = shardableKvStateMachine(groupNumber(cluster));
    this.memory = this.#memoryOf(id, host);
    const transport = transportOf(options);
    this.#sharded = shardedStore(this.#store, cluster, host.neighbours);
    this.actor = new ServerActor({
      id,
      clusterId: cluster,
      servers,
      stateMachine: this.memory.beside(this.#sharded),
      transport,
      store: walStore({ disk: nodeDisk(folder, (line) => tell(id, line)) }),
      clock,
      random: systemRandom(),
      settings: { thrifty: host.isShared, ...settings },
    });
    const { actor } = this;
    const encodeValue = (value: unknown) => bytesCodec.encode(value);
    this.#router = new Router({ actor, transport, clock, encodeValue });
    const { electionTimeoutMaxMs } = { ...defaultSettings, ...settings };
    this.orders = new ServerOrders(actor, clock, electionTimeoutMaxMs);
    const notices = new EventNotices(
      () => clock.monotonicMs(),
      (line) => tell(id, line),
    );
    const ofProcess = new Set<RaftEvent['type']>(['stalled', 'clockJumped', 'clockApart']);
    actor.events$.subscribe((event) => {
      if (host.isFirst || !ofProcess.has(event.type)) notices.hear(event);
      // Nobody is left to do what still waits: its clients are told so at once.
      if (event.type === 'failed' || event.type === 'removed') this.#router.stop();
    });
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') tell(notice.peer, notice.reason);
    });
  }

  start(done: Done): void {
    this.actor.start(done);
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

  get isLeader(): boolean {
    return this.actor.isLeader;
  }

  leaderId(): ServerId | undefined {
    return this.actor.leaderId;
  }

  shardStatus(): ShardStatus {
    return this.#sharded.shardStatus();
  }

  transfer(to: ServerId): void {
    this.orders.beginTransfer(to);
  }

  order(order: ShardOrder, done: (refusal: string | undefined) => void): void {
    this.execute(slotCodec.order(order), (outcome) => {
      if (outcome.type !== 'done') return done(outcome.reason);
      const verdict = slotCodec.readAnswer(outcome.value);
      if (verdict === undefined) return done(errorIn(outcome.value));
      done('reason' in verdict ? verdict.reason : undefined);
    });
  }

  /** Bytes of memory that its keys take. */
  get heldBytes(): number {
    return this.#store.heldBytes();
  }

  /** As `CommandPort` has them. */
  execute(bytes: Uint8Array, done: (outcome: PortOutcome) => void): void {
    this.#ask(isNewerCommand(bytes) ? 'newerCommand' : 'command', bytes, done);
  }

  query(bytes: Uint8Array, done: (outcome: PortOutcome) => void, whenRoom?: WhenRoom): void {
    this.#ask('query', bytes, done, whenRoom);
  }

  flush(): void {
    this.actor.flush();
  }

  peek(query: Uint8Array): PortResult {
    return { type: 'done', index: this.actor.lastApplied, value: this.#sharded.query!(query) };
  }

  members(done: (report: MembersReport | undefined) => void): void {
    done(this.actor.members());
  }

  /** How many keys there are, and how many of them expire. */
  counts() {
    return this.#store.counts();
  }

  /** For INFO. */
  statusLines(): Record<string, string | number> {
    const { snapshotError: snapshot_error = '' } = this.orders;
    const full_servers = this.memory.fullServers.join(',');
    return { ...statusLines(this.status()), snapshot_error, full_servers, ...this.#store.counts() };
  }

  /** What whoever operates the cluster may ask of this server alone. */
  readonly operator: ServerAdmin = {
    transfer: (to) => this.orders.beginTransfer(to),
    snapshot: () => this.orders.beginSnapshot(),
    report: () => this.report(),
    members: () => this.actor.members(),
    changeMembers: (change, done) => this.#changeMembers(change, done),
  };

  report(): KvReport {
    return kvReport(this.status(), this.orders.snapshotError, this.memory, this.#store.counts());
  }

  #changeMembers: ServerAdmin['changeMembers'] = (change, done) => {
    this.#request('changeMembers', new TextEncoder().encode(change), (answer) => {
      if (answer.type === 'done') return done(undefined, answer.index);
      if (answer.type === 'threw') return done(answer.message);
      const isOpen = answer.type === 'unknown';
      done(isOpen ? `it may have begun, and may not: ${answer.reason}` : answer.reason);
    });
  };

  #memoryOf(id: ServerId, host: GroupHost) {
    const { clock, dataBytesMax: maxBytes, heldBytes, isFirst, tell } = host;
    return new MemoryLimit({
      id,
      maxBytes,
      usedBytes: heldBytes,
      clock,
      ask: (query, done) =>
        this.query(query, (outcome) => done(outcome.type === 'done' ? outcome.value : undefined)),
      // All groups count the same bytes against the same limit.
      report: (line) => isFirst && tell(id, line),
    });
  }

  #ask(
    kind: ForwardRequest['kind'],
    bytes: Uint8Array,
    done: (outcome: PortOutcome) => void,
    whenRoom?: WhenRoom,
  ): void {
    this.#request(kind, bytes, (answer) => done(outcomeOf(answer)), whenRoom);
  }

  #request(
    kind: ForwardRequest['kind'],
    bytes: Uint8Array,
    done: (answer: ForwardAnswer) => void,
    whenRoom?: WhenRoom,
  ): void {
    const what = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
    this.#router.request(what, done, whenRoom);
  }
}

/** The store with the shards that this group has: the first one has all until some move. */
function shardedStore(
  store: ReturnType<typeof shardableKvStateMachine>,
  group: string,
  neighbours: ShardNeighbours<Uint8Array>,
) {
  const isFirst = groupNumber(group) === 1;
  return sharded(store, { group, isFirst, neighbours, codec: slotCodec });
}

function transportOf({
  listen,
  tls,
  clientToken,
  password,
  plainTextBeyondLoopback,
}: HostOptions & KvGroupOptions) {
  // Who has set a password does not expect another door beside the one that it closes.
  const remoteClientToken = password;
  return tcpTransport({ listen, tls, clientToken, remoteClientToken, plainTextBeyondLoopback });
}
