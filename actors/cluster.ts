/**
 * An in-memory cluster in a single process, for experiments, tests and programs that provide their
 * own durability. It runs the production servers with an in-memory transport and store.
 */

import type { Observable, SchedulerLike } from 'rxjs';
import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Settings } from '../machines/state/settings.js';
import { type Codec, jsonCodec, type MakeStateMachine } from './applying/stateMachine.js';
import { copyValue } from './basics/copyValue.js';
import { AsyncClient, type CallOptions, type WatchOptions } from './client/asyncClient.js';
import { flushSenders } from './client/busySenders.js';
import type { RequestPort } from './client/sessionClient.js';
import {
  knownChangeOptions,
  mostAdvancedLog,
  requestMembersChange,
} from './membership/changeMembers.js';
import { clockScheduler } from './observing/clockScheduler.js';
import type { Inspect } from './observing/inspectFeed.js';
import type { Link } from './observing/linkOperators.js';
import { ClusterRpcs, type Rpc } from './observing/rpcs.js';
import { Subject } from './observing/rxjsImports.js';
import { type Stream, toStream } from './observing/stream.js';
import { RaftError } from './raftError.js';
import {
  bootstrapServer,
  type ChangeOptions,
  type Connection,
  createServer,
  internalsOf,
  joinServer,
  type RaftEvent,
  type ReadOptions,
  type Server,
} from './server.js';
import { memoryStore } from './store/memoryStore.js';
import { type Clock, systemClock } from './time/clock.js';
import { memoryNetwork } from './transport/memoryTransport.js';

/** A state machine's factory, which may give the cluster further methods, as `replicate` does. */
export type ClusterStateMachine<C, R, Q, A, Methods> = MakeStateMachine<C, R, Q, A> & {
  clientMethods?(cluster: Connection<C, R, Q, A>): Methods;
};

export interface ClusterOptions<C, R, Q = never, A = never, Methods = unknown> {
  /** The number of servers, from 1 to 7. */
  readonly servers: number;
  /** Creates the state machine of a server, such as the result of `replicate` or `fromReducer`. */
  readonly stateMachine: ClusterStateMachine<C, R, Q, A, Methods>;
  /** Serializes commands, queries and results. Defaults to JSON. */
  readonly codec?: Codec;
  /** Timeouts and limits of the protocol. Default: `defaultSettings`. */
  readonly settings?: Partial<Settings>;
  /** An XState inspector that receives every step of every server. For development. */
  readonly inspect?: Inspect | undefined;
  /** An RxJS operator applied to the RPCs between each pair of servers, e.g. to delay them. */
  readonly link?: Link | undefined;
}

/** The servers to add to and remove from an in-memory cluster, in a single membership change. */
export interface ClusterChange {
  /** Servers to create, start and add. */
  readonly add?: readonly ServerId[] | undefined;
  /** Servers to remove and stop. Their ids cannot be reused. */
  readonly remove?: readonly ServerId[] | undefined;
}

export interface Cluster<C, R, Q = never, A = never> extends Connection<C, R, Q, A> {
  /** Returns the current leader, if there is one. */
  leader(): Server<C, R, Q, A> | undefined;
  /** The current servers. The map reflects membership changes. */
  readonly servers: ReadonlyMap<ServerId, Server<C, R, Q, A>>;
  /** Emits each Raft RPC twice: as outbound at its sender, and as inbound if it arrives. */
  readonly rpcs$: Observable<Rpc>;
  /** An RxJS scheduler on the cluster's clock. */
  readonly scheduler: SchedulerLike;
  /** Adds and removes servers, like `server.changeMembers`: `{ add: ['s4'], remove: ['s1'] }`. */
  changeMembers(change: ClusterChange, options?: ChangeOptions): Promise<void>;
}

const knownOptions: KnownOptions<ClusterOptions<unknown, unknown>> = {
  servers: true,
  stateMachine: true,
  codec: true,
  settings: true,
  inspect: true,
  link: true,
};

/**
 * Bootstraps and starts a cluster. Resolves once it has a leader. A cluster of the result of
 * `replicate` is also a `Client` of those machines.
 *
 * @example
 * ```ts
 * import { createCluster, fromReducer } from 'raftchart';
 *
 * const stateMachine = fromReducer({
 *   initial: 0,
 *   apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
 * });
 * const cluster = await createCluster({ servers: 3, stateMachine });
 * console.log(await cluster.execute(5)); // 5
 * await cluster.stop();
 * ```
 */
export async function createCluster<C, R, Q = never, A = never, Methods = unknown>(
  options: ClusterOptions<C, R, Q, A, Methods>,
): Promise<Cluster<C, R, Q, A> & Methods> {
  assertKnownOptions('createCluster', options, knownOptions);
  const { codec = jsonCodec } = options;
  if (!(Number.isInteger(options.servers) && options.servers >= 1 && options.servers <= 7)) {
    throw new RangeError(`servers: ${options.servers} is not a whole number from 1 to 7`);
  }
  const ids = Array.from({ length: options.servers }, (_, index) => `s${index + 1}`);
  const clock = systemClock();
  const cluster = new MemoryCluster(memoryServerFactory(clock, codec, options), clock, codec);
  for (const id of ids) await cluster.addServer(id, ids);
  const leaderElected = waitForLeader(cluster);
  try {
    await Promise.all([...cluster.servers.values()].map((server) => server.start()));
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  await leaderElected;
  return Object.assign(cluster, options.stateMachine.clientMethods?.(cluster));
}

const knownChanges: KnownOptions<ClusterChange> = { add: true, remove: true };

export function assertKnownChange(change: ClusterChange, options: ChangeOptions | undefined): void {
  assertKnownOptions('changeMembers', change, knownChanges);
  assertKnownOptions('changeMembers', options, knownChangeOptions);
}

/** Creates a server: an initial member if `initialMembers` is given, else a joining server. */
type ServerFactory<C, R, Q, A> = (
  id: ServerId,
  initialMembers?: readonly ServerId[],
) => Promise<Server<C, R, Q, A>>;

/** Returns a factory for servers that share a new in-memory network. */
function memoryServerFactory<C, R, Q, A>(
  clock: Clock,
  codec: Codec,
  { stateMachine, settings = {}, inspect, link }: ClusterOptions<C, R, Q, A>,
): ServerFactory<C, R, Q, A> {
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer, link, clock });
  const makeStateMachine = rejectSharedInstances(stateMachine);
  const dependencies = { stateMachine: makeStateMachine, codec, clock, settings, inspect };
  return async (id, initialMembers) => {
    const identity = { id, cluster: 'memory', store: memoryStore({ defer }) };
    const servers = Object.fromEntries(
      (initialMembers ?? [id]).map((serverId) => [serverId, serverId]),
    );
    await (initialMembers === undefined
      ? joinServer(identity)
      : bootstrapServer({ ...identity, servers }));
    const transport = network.transport(id);
    return createServer({ ...identity, ...dependencies, servers, transport });
  };
}

/**
 * Wraps a state machine factory so that it throws if it returns the same instance twice. Servers
 * that shared an instance would apply each command to it several times.
 */
function rejectSharedInstances<C, R, Q, A>(
  factory: MakeStateMachine<C, R, Q, A>,
): MakeStateMachine<C, R, Q, A> {
  const instances = new Set<unknown>();
  return (id, surroundings) => {
    const machine = factory(id, surroundings);
    if (!instances.has(machine)) instances.add(machine);
    else throw new RangeError('stateMachine: two servers got one object; make a new one each time');
    return machine;
  };
}

/** A new server, which all pending changes that add its id share. */
interface Addition {
  readonly id: ServerId;
  readonly started: Promise<void>;
  changeCount: number;
  mayBeMember: boolean;
}

class MemoryCluster<C, R, Q, A> implements Cluster<C, R, Q, A> {
  readonly servers = new Map<ServerId, Server<C, R, Q, A>>();
  readonly events$: Stream<RaftEvent>;
  readonly #rpcs = new ClusterRpcs();
  readonly rpcs$ = this.#rpcs.rpcs$;
  readonly scheduler: SchedulerLike;
  readonly isDirect = true;
  readonly #createServer: ServerFactory<C, R, Q, A>;
  readonly #events = new Subject<RaftEvent>();
  readonly #clock: Clock;
  readonly #port: RequestPort = {
    request: (request, done) => internalsOf(this.#pickServer()).port.request(request, done),
  };
  /** The cluster's own client. It is not bound to one server, so it can retry on another. */
  readonly #client: AsyncClient<C, R, Q, A>;
  readonly #additions = new Map<ServerId, Addition>();
  #isStopped = false;

  constructor(factory: ServerFactory<C, R, Q, A>, clock: Clock, codec: Codec) {
    this.#createServer = factory;
    this.events$ = toStream(this.#events);
    this.#clock = clock;
    this.scheduler = clockScheduler(clock);
    this.#client = new AsyncClient({ port: this.#port, clock, codec });
  }

  async addServer(id: ServerId, initialMembers?: readonly ServerId[]): Promise<Server<C, R, Q, A>> {
    const server = await this.#createServer(id, initialMembers);
    this.servers.set(id, server);
    this.#rpcs.set(id, server.rpcs$);
    server.events$.subscribe((event) => {
      if (event.type === 'removed') this.servers.delete(id);
      this.#events.next(event);
    });
    return server;
  }

  async changeMembers(change: ClusterChange, options: ChangeOptions = {}): Promise<void> {
    assertKnownChange(change, options);
    options.signal?.throwIfAborted();
    this.#assertRunning();
    const { add = [], remove = [] } = copyValue(change);
    const addresses = Object.fromEntries(add.map((id) => [id, id]));
    const additions = Object.keys(addresses).flatMap((id) => this.#beginAddition(id) ?? []);
    let isRequested = false;
    try {
      const starts = await Promise.allSettled(additions.map(({ started }) => started));
      for (const start of starts) if (start.status === 'rejected') throw start.reason;
      // A stop in the meantime has missed the new servers.
      if (this.#isStopped) throw new RaftError('RAFT_STOPPED', 'notDone', 'the cluster stopped');
      const actors = () => this.#runningServers().map((server) => internalsOf(server).actor);
      const [log, port, clock] = [mostAdvancedLog(actors), this.#port, this.#clock];
      const dependencies = { log, events$: this.#events, port, clock, timeoutMs: 5_000 };
      isRequested = true;
      await requestMembersChange(dependencies, { add: addresses, remove }, options);
    } catch (error) {
      const isNotDone = error instanceof RaftError && error.outcome === 'notDone';
      await this.#endAdditions(additions, isRequested && !isNotDone);
      throw error;
    }
    await this.#endAdditions(additions, true);
    await this.#stopServers(remove);
  }

  /** Returns undefined for a server that is older than all pending changes. */
  #beginAddition(id: ServerId): Addition | undefined {
    if (!this.#additions.has(id) && !this.servers.has(id)) {
      const started = this.addServer(id).then((server) => server.start());
      this.#additions.set(id, { id, started, changeCount: 0, mayBeMember: false });
    }
    const addition = this.#additions.get(id);
    if (addition !== undefined) addition.changeCount++;
    return addition;
  }

  /** Stops each new server whose changes have all ended as not done. */
  async #endAdditions(additions: readonly Addition[], mayBeMember: boolean): Promise<void> {
    const unusedIds: ServerId[] = [];
    for (const addition of additions) {
      addition.mayBeMember ||= mayBeMember;
      if (--addition.changeCount > 0) continue;
      this.#additions.delete(addition.id);
      if (!addition.mayBeMember) unusedIds.push(addition.id);
    }
    await this.#stopServers(unusedIds);
  }

  async #stopServers(ids: readonly ServerId[]): Promise<void> {
    const stopPromises = ids.map(async (id) => this.servers.get(id)?.stop());
    for (const id of ids) this.servers.delete(id);
    await Promise.all(stopPromises);
  }

  leader(): Server<C, R, Q, A> | undefined {
    const termOf = (server: Server<C, R, Q, A>) => internalsOf(server).actor.term;
    return [...this.servers.values()]
      .filter((server) => internalsOf(server).actor.isLeader)
      .toSorted((a, b) => termOf(b) - termOf(a))[0];
  }

  async execute(command: C, options?: CallOptions): Promise<R> {
    this.#assertRunning();
    return this.#client.execute(command, options);
  }

  async query(query: Q, options?: ReadOptions): Promise<A> {
    if (options?.consistency === 'local') return this.#pickServer().query(query, options);
    this.#assertRunning();
    return this.#client.query(query, options);
  }

  /** Runs a watch on one server, and retries it on another if that server stops. */
  async watch(query: Q, options?: WatchOptions): Promise<A> {
    const copy = copyValue({ query, options });
    for (;;) {
      try {
        return await this.#pickServer().watch(copy.query, copy.options);
      } catch (error) {
        const isStopped = error instanceof RaftError && error.code === 'RAFT_STOPPED';
        if (!isStopped || this.#runningServers().length === 0) throw error;
      }
    }
  }

  async stop(): Promise<void> {
    // The watchers of one server need the other servers too.
    const flush = flushSenders([this, ...this.servers.values()], this.#clock);
    if (flush !== undefined) await flush;
    this.#isStopped = true;
    void this.#client.stop();
    await Promise.all([...this.servers.values()].map((server) => server.stop()));
    this.#events.complete();
    this.#rpcs.complete();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #runningServers(): readonly Server<C, R, Q, A>[] {
    return [...this.servers.values()].filter((server) => {
      const { actor } = internalsOf(server);
      return actor.snapshot !== undefined && !actor.isStopped;
    });
  }

  /** Picks the server to send requests to. Any running server forwards them to the leader. */
  #pickServer(): Server<C, R, Q, A> {
    return this.leader() ?? this.#runningServers()[0] ?? [...this.servers.values()][0]!;
  }

  #assertRunning(): void {
    if (this.#runningServers().length > 0) return;
    throw new RaftError('RAFT_STOPPED', 'notDone', 'all servers of the cluster have stopped');
  }
}

function waitForLeader<C, R, Q, A>(cluster: Cluster<C, R, Q, A>): Promise<void> {
  return new Promise((resolve) => {
    const subscription = cluster.events$.subscribe(() => {
      if (cluster.leader() === undefined) return;
      subscription.unsubscribe();
      resolve();
    });
  });
}
