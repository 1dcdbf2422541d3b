/**
 * An in-process cluster for tests: the production servers in virtual time, on a simulated network
 * and simulated disks, with faults that the test injects. It is deterministic: two runs of a test
 * are identical, whatever the speed of the machine.
 */

import { map, NEVER, type Observable, type SchedulerLike, Subject, type Subscription } from 'rxjs';
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import {
  AsyncClient,
  type CallOptions,
  knownRequestOptions,
} from '../../actors/client/asyncClient.js';
import { abandonSenders, flushMsMax, hasBusySenders } from '../../actors/client/busySenders.js';
import type { RequestPort } from '../../actors/client/sessionClient.js';
import type { ClusterChange, ClusterStateMachine } from '../../actors/cluster.js';
import { assertKnownChange } from '../../actors/cluster.js';
import {
  type ChangeOptions,
  mostAdvancedLog,
  requestMembersChange,
} from '../../actors/membership/changeMembers.js';
import { clockScheduler } from '../../actors/observing/clockScheduler.js';
import type { Link } from '../../actors/observing/linkOperators.js';
import type { RaftEvent } from '../../actors/observing/raftEvents.js';
import { ClusterRpcs, type Rpc } from '../../actors/observing/rpcs.js';
import { toStream } from '../../actors/observing/stream.js';
import { Router } from '../../actors/routing/router.js';
import type { Connection, ReadOptions } from '../../actors/server.js';
import type { ServerActor } from '../../actors/serverActor.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ForwardRequest, Transport } from '../../actors/transport/transport.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import { roleOf } from '../../machines/server.js';
import type { ServerId } from '../../machines/state/entry.js';
import { lawsFor } from '../../properties/laws/allLaws.js';
import type { Host } from '../../sim/host.js';
import { VirtualLinks } from '../../sim/network/virtualLinks.js';
import { benign } from '../../sim/schedule.js';
import { leaderOf, type SimulatedServer } from '../../sim/simulatedServer.js';
import { Simulation } from '../../sim/simulation.js';
import { exactClock } from '../../sim/time/exactClock.js';
import { epochMs } from '../../sim/time/localTime.js';
import { isThenable } from '../charts/systemUnderTest.js';
import { IdleSkipping } from './idleSkipping.js';
import { VirtualTimeDriver } from './virtualTimeDriver.js';

export interface TestClusterOptions<C, R, Q = never, A = never, Methods = unknown> {
  /** Number of servers, 1 to 7 (default 3). Their ids are `s1`, `s2` and so on. */
  readonly servers?: number;
  /** Number of spare servers that can join later, 0 to 7 (default 0). They get the next ids. */
  readonly newcomers?: number;
  /** Random seed for message delays, disk latencies and election timeouts (default 0). */
  readonly seed?: number;
  /**
   * The date at which virtual time starts, as a `Date` or in ms since 1970. It must lie in the
   * years 1970 to 2999 (default 2020-01-01 in UTC).
   */
  readonly startDate?: Date | number | undefined;
  /** Creates the state machine of a server, such as the result of `replicate` or `fromReducer`. */
  readonly stateMachine: ClusterStateMachine<C, R, Q, A, Methods>;
  /**
   * An RxJS operator that is applied to the RPCs between each pair of servers. Operators such as
   * `delay` run in virtual time. If it throws, the call that advances time rejects with the error.
   */
  readonly link?: Link | undefined;
}

/** A cluster in virtual time. Time moves only inside `advance`, `eventually` and `settled`. */
export interface TestCluster<C, R, Q = never, A = never> extends Connection<C, R, Q, A> {
  /** Partitions the network into `groups`. A server that is in no group is isolated. */
  partition(...groups: readonly (readonly ServerId[])[]): void;
  /** Ends every partition. */
  heal(): void;
  /** Simulates a power failure: the server stops and loses all writes that were not fsynced. */
  crash(id: ServerId): void;
  /** Restarts a crashed server, which recovers from its disk. */
  restart(id: ServerId): void;
  /** Suspends the server's process, like SIGSTOP, until `resume` is called. */
  pause(id: ServerId): void;
  resume(id: ServerId): void;
  /**
   * Changes the membership, for example `{ add: ['s4'], remove: ['s1'] }`. Added servers are
   * started, and removed ones stop. Resolves and rejects like `server.changeMembers`, but only
   * while virtual time advances.
   */
  changeMembers(change: ClusterChange, options?: ChangeOptions): Promise<void>;
  /** Advances virtual time by `ms`. Rejects on the same errors as `eventually`. */
  advance(ms: number): Promise<void>;
  /**
   * Advances virtual time until `condition` returns a truthy value, and returns that value. A
   * condition that throws counts as false. Rejects if `withinMs` passes first (default 10,000
   * virtual ms). Also rejects if an invariant is violated, or if a real timer or socket is pending.
   */
  eventually<T>(condition: () => T, withinMs?: number): Promise<NonNullable<T>>;
  /** Advances virtual time until `promise` settles, as in `settled(cluster.execute(1))`. */
  settled<T>(promise: PromiseLike<T>, withinMs?: number): Promise<T>;
  /** Returns the leader, or the one with the highest term if several claim to lead. */
  leader(): ServerId | undefined;
  /** Throws `LawBrokenInTest` if the servers have violated a Raft invariant. */
  check(): void;
  /** The cluster's virtual clock. */
  readonly clock: Clock;
  /** An RxJS scheduler on `clock`, for time operators on `rpcs$` and other streams. */
  readonly scheduler: SchedulerLike;
  /** Emits each Raft RPC twice: as outbound at its sender, and as inbound if it arrives. */
  readonly rpcs$: Observable<Rpc>;
  /** A hash of all events so far. Runs that differ have different digests. */
  readonly digest: string;
}

/** The virtual time that the servers need to initialize their stores and start, in ms. */
const bootstrapMs = 10;
const defaultTimeoutMs = 10_000;

const optionNames: KnownOptions<TestClusterOptions<unknown, unknown>> = {
  servers: true,
  newcomers: true,
  seed: true,
  startDate: true,
  stateMachine: true,
  link: true,
};

/**
 * Creates a cluster and starts its servers. There is no leader until virtual time advances. A
 * cluster of the result of `replicate` is also a `Client` of those machines.
 *
 * @example
 * ```ts
 * import { fromReducer } from 'raftchart';
 * import { createTestCluster } from 'raftchart/testing';
 *
 * const stateMachine = fromReducer({
 *   initial: 0,
 *   apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
 * });
 * const cluster = createTestCluster({ servers: 3, seed: 1, stateMachine });
 * const leader = await cluster.eventually(() => cluster.leader());
 * const result = cluster.execute(5);
 * cluster.crash(leader);
 * console.log(await cluster.settled(result)); // 5
 * await cluster.stop();
 * ```
 */
export function createTestCluster<C, R, Q = never, A = never, Methods = unknown>(
  options: TestClusterOptions<C, R, Q, A, Methods>,
): TestCluster<C, R, Q, A> & Methods {
  assertKnownOptions('createTestCluster', options, optionNames);
  const cluster = new SimulatedCluster<C, R, Q, A>(options);
  return Object.assign(cluster, options.stateMachine.clientMethods?.(cluster));
}

class SimulatedCluster<C, R, Q, A> implements TestCluster<C, R, Q, A> {
  readonly clock: Clock;
  readonly events$: Connection<C, R, Q, A>['events$'];
  readonly scheduler: SchedulerLike;
  readonly rpcs$: Observable<Rpc>;
  readonly #rpcs = new ClusterRpcs();
  readonly #links: VirtualLinks | undefined;
  readonly #simulation: Simulation<C, R>;
  readonly #faults: InjectedFaults;
  readonly #timeDriver: VirtualTimeDriver;
  readonly #port: ClusterPort;
  readonly isDirect = true;
  readonly #client: AsyncClient<C, R, Q, A>;
  readonly #events = new Subject<RaftEvent>();
  /** The time that `stop` lets pass for queued events. */
  #flush: Promise<unknown> | undefined;
  /** Spare servers, which stay powered off until they are added. */
  readonly #spareServers: Set<ServerId>;
  readonly #subscriptions = new Map<
    ServerId,
    readonly [actor: ServerActor, events: Subscription]
  >();

  constructor(options: TestClusterOptions<C, R, Q, A>) {
    const { servers = 3, newcomers = 0, seed = 0, stateMachine, link } = options;
    assertCount('servers', servers, 1);
    assertCount('newcomers', newcomers, 0);
    const startMs = startMsOf(options.startDate ?? epochMs);
    const schedule = {
      ...benign(servers + newcomers, Number.POSITIVE_INFINITY),
      ...(newcomers === 0 ? {} : { founders: servers }),
    };
    const laws = lawsFor();
    this.#simulation = new Simulation<C, R>({ schedule, seed, stateMachine, laws });
    for (const { time } of this.#simulation.servers as readonly Host<C, R>[])
      time.jump(startMs - epochMs, () => {});
    const exact = exactClock(this.#simulation.surroundings.clock);
    // Clients such as `runCron` compare their wall time with the timestamps of the log.
    this.clock = { ...exact, wallMs: () => startMs + Math.floor(exact.monotonicMs()) };
    this.scheduler = clockScheduler(this.clock);
    // Stamp RPCs with the cluster's time, because the servers' own clocks are not comparable.
    this.rpcs$ = this.#rpcs.rpcs$.pipe(map((rpc) => ({ ...rpc, atMs: this.clock.monotonicMs() })));
    const ids = this.#simulation.servers.map(({ id }) => id);
    const { network } = this.#simulation.surroundings;
    this.#links = link && new VirtualLinks(link, ids, network, this.clock, seed);
    const idleSkipping = new IdleSkipping(this.#simulation.servers, this.clock);
    this.#faults = new InjectedFaults(this.#simulation, () => idleSkipping.wake());
    this.#timeDriver = new VirtualTimeDriver(
      this.#simulation,
      () => {
        this.#subscribeToNewServers();
        this.#links?.check();
      },
      link === undefined ? idleSkipping : undefined,
    );
    this.#port = new ClusterPort(this.#simulation.servers, this.clock, idleSkipping);
    this.#client = new AsyncClient({ port: this.#port, clock: this.clock });
    this.events$ = toStream(this.#events);
    this.#simulation.runUntil(bootstrapMs);
    this.#spareServers = new Set(this.#simulation.servers.slice(servers).map(({ id }) => id));
    for (const id of this.#spareServers) this.#faults.begin('crash', id);
    this.#subscribeToNewServers();
  }

  /** The files of all servers, for the project's own searches. */
  get diskImages(): readonly ReadonlyMap<string, Uint8Array>[] {
    return this.#simulation.servers.map(({ disk }) => disk.image());
  }

  get digest(): string {
    return this.#simulation.result().digest;
  }

  execute(command: C, options?: CallOptions): Promise<R> {
    return this.#client.execute(command, options);
  }

  async query(query: Q, options: ReadOptions = {}): Promise<A> {
    assertKnownOptions('query', options, knownRequestOptions);
    const { consistency = 'linearizable', ...rest } = options;
    rest.signal?.throwIfAborted();
    if (consistency === 'linearizable') return this.#client.query(query, rest);
    const { stateMachine } = this.#port.targetServer() ?? {};
    return jsonRoundTrip(stateMachine?.query?.(jsonCodec.encode(query))) as A;
  }

  watch(query: Q, options?: CallOptions): Promise<A> {
    return this.#client.watch(query, options);
  }

  partition(...groups: readonly (readonly ServerId[])[]): void {
    this.#faults.partition(groups);
  }

  heal(): void {
    this.#faults.heal();
  }

  crash(id: ServerId): void {
    this.#faults.begin('crash', id);
  }

  restart(id: ServerId): void {
    this.#faults.end('crash', id);
    this.#subscribeToNewServers();
  }

  pause(id: ServerId): void {
    this.#faults.begin('pause', id);
  }

  resume(id: ServerId): void {
    this.#faults.end('pause', id);
  }

  async changeMembers(change: ClusterChange, options?: ChangeOptions): Promise<void> {
    assertKnownChange(change, options);
    const { add = [], remove = [] } = change;
    const serverIds = this.#simulation.servers.map(({ id }) => id);
    const unknownId = add.find((id) => !serverIds.includes(id));
    if (unknownId !== undefined) {
      const remedy = 'set the option newcomers to provide spare servers';
      throw new RangeError(`there is no ${unknownId}, only ${serverIds.join(', ')}; ${remedy}`);
    }
    for (const id of add) if (this.#spareServers.delete(id)) this.#faults.end('crash', id);
    this.#subscribeToNewServers();
    const addresses = Object.fromEntries(add.map((id) => [id, id]));
    const actors = () => this.#simulation.servers.flatMap(({ actor }) => actor ?? []);
    const [log, port, clock] = [mostAdvancedLog(actors), this.#port.forChange(add), this.clock];
    const dependencies = { log, events$: this.#events, port, clock, timeoutMs: defaultTimeoutMs };
    await requestMembersChange(dependencies, { add: addresses, remove }, options);
  }

  async advance(ms: number): Promise<void> {
    await this.#timeDriver.advance(ms);
  }

  async eventually<T>(condition: () => T, withinMs = defaultTimeoutMs): Promise<NonNullable<T>> {
    let result: T | undefined;
    let cause: unknown;
    const isConditionMet = () => {
      try {
        result = condition();
      } catch (error) {
        [result, cause] = [undefined, error];
      }
      if (isThenable(result))
        throw new TypeError('the condition returned a promise; use settled()');
      return Boolean(result);
    };
    if (await this.#timeDriver.advance(withinMs, isConditionMet)) return result!;
    const message = `condition not met within ${withinMs} ms of virtual time: ${String(condition)}`;
    throw new Error(`${message}\n${this.#faults.describe()}`, { cause });
  }

  async settled<T>(promise: PromiseLike<T>, withinMs = defaultTimeoutMs): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    if (await this.#timeDriver.advance(withinMs, () => isSettled)) return promise;
    const message = `within ${withinMs} ms of virtual time the promise did not settle`;
    throw new Error(`${message}\n${this.#faults.describe()}`);
  }

  leader(): ServerId | undefined {
    return leaderOf(this.#simulation.servers)?.id;
  }

  check(): void {
    this.#timeDriver.check();
  }

  /**
   * Stops the cluster, after up to 3 s of virtual time for its watchers' queued events. Pending
   * requests reject with RAFT_STOPPED.
   */
  async stop(): Promise<void> {
    if (hasBusySenders(this) && this.#timeDriver.canAdvance)
      this.#flush = this.#timeDriver.advance(flushMsMax, () => !hasBusySenders(this));
    try {
      if (this.#flush !== undefined) await this.#flush;
    } finally {
      this.#stopNow();
    }
  }

  #stopNow(): void {
    abandonSenders(this);
    // Do not await the client's `stop`: closing its session needs virtual time, which no longer
    // advances.
    void this.#client.stop();
    this.#timeDriver.stop();
    this.#links?.close();
    this.#events.complete();
    this.#rpcs.complete();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Subscribes to the events of every server process started since the last call. */
  #subscribeToNewServers(): void {
    for (const { id, actor } of this.#simulation.servers) {
      const [subscribedActor, subscription] = this.#subscriptions.get(id) ?? [];
      if (actor === undefined || actor === subscribedActor) continue;
      subscription?.unsubscribe();
      const newSubscription = actor.events$.subscribe((event) => this.#events.next(event));
      this.#subscriptions.set(id, [actor, newSubscription]);
      this.#rpcs.set(id, actor.rpcs$);
    }
  }
}

function startMsOf(date: Date | number): number {
  const ms: unknown = date.valueOf();
  if (typeof ms === 'number' && ms >= 0 && ms < Date.UTC(3000, 0)) return Math.floor(ms);
  throw new RangeError(
    `startDate: ${String(date)} is not a Date or a number of ms in the years 1970 to 2999`,
  );
}

function assertCount(name: string, count: number, min: number): void {
  if (Number.isInteger(count) && count >= min && count <= 7) return;
  throw new RangeError(`${name}: ${count} is not an integer from ${min} to 7`);
}

/** Encodes and decodes `value`, as happens to a result that is sent between servers. */
function jsonRoundTrip(value: unknown): unknown {
  return jsonCodec.decode(jsonCodec.encode(value));
}

type ServerFaultKind = 'crash' | 'pause';
type EndFault = () => void;

/** The faults that a test has injected into its cluster: partitions, crashes and pauses. */
class InjectedFaults {
  readonly #simulation: Simulation<any, any>;
  readonly #beforeChange: () => void;
  /** The function that ends each active fault, keyed by kind and server id. */
  readonly #activeFaults = new Map<string, EndFault>();
  #partitionHealers: readonly EndFault[] = [];

  constructor(simulation: Simulation<any, any>, beforeChange: () => void) {
    this.#beforeChange = beforeChange;
    this.#simulation = simulation;
  }

  /** Drops all messages between different groups. A server that is in no group is isolated. */
  partition(groups: readonly (readonly ServerId[])[]): void {
    this.#beforeChange();
    const groupOf = new Map<number, number>();
    groups.forEach((ids, group) => {
      for (const id of ids) {
        const { number } = this.#serverById(id);
        if (groupOf.has(number)) throw new RangeError(`${id} is in two groups`);
        groupOf.set(number, group);
      }
    });
    const { weather } = this.#simulation.surroundings;
    const cuts = (from: number, to: number) => {
      const [fromGroup, toGroup] = [groupOf.get(from), groupOf.get(to)];
      return from !== to && (fromGroup === undefined || fromGroup !== toGroup);
    };
    this.#partitionHealers = [...this.#partitionHealers, weather.add({ cuts, mattered: () => {} })];
  }

  heal(): void {
    this.#beforeChange();
    for (const end of this.#partitionHealers) end();
    this.#partitionHealers = [];
  }

  /** Starts a fault. Does nothing if that fault is already active. */
  begin(kind: ServerFaultKind, id: ServerId): void {
    this.#beforeChange();
    const { number: server } = this.#serverById(id);
    const key = `${kind} ${id}`;
    if (!this.#activeFaults.has(key))
      this.#activeFaults.set(key, this.#simulation.begin({ kind, server }));
  }

  end(kind: ServerFaultKind, id: ServerId): void {
    this.#beforeChange();
    this.#serverById(id);
    const key = `${kind} ${id}`;
    this.#activeFaults.get(key)?.();
    this.#activeFaults.delete(key);
  }

  /** Summarizes the state of the servers and the network, for error messages. */
  describe(): string {
    const servers = this.#simulation.servers.map(
      (server) => `${server.id} ${describeServer(server)}`,
    );
    const partitionNote = this.#partitionHealers.length > 0 ? '; the network is partitioned' : '';
    return `At ${Math.round(this.#simulation.nowMs)} ms: ${servers.join(', ')}${partitionNote}`;
  }

  #serverById(id: ServerId): SimulatedServer {
    const { servers } = this.#simulation;
    const match = servers.find((server) => server.id === id);
    if (match !== undefined) return match;
    throw new RangeError(`there is no server ${id}, only ${servers.map((s) => s.id).join(', ')}`);
  }
}

function describeServer({ actor, isPaused }: SimulatedServer): string {
  if (actor === undefined || actor.isStopped) return 'is down';
  const { snapshot } = actor;
  if (snapshot === undefined) return 'is starting';
  const { currentTerm, commitIndex } = snapshot.context;
  const pauseNote = isPaused ? ', and is paused' : '';
  return `is ${roleOf(snapshot)} in term ${currentTerm}, committed to ${commitIndex}${pauseNote}`;
}

/** Timeout for a server's response, in virtual ms. */
const responseTimeoutMs = 250;
/** Below any election timeout, so a change notices a crash before the next term. Virtual ms. */
const targetPollMs = 10;
/** How long a server holds a watch open, in virtual ms. Short, so clients notice crashes soon. */
const watchOptions = { holdMs: 100 };

const noServerRunning = { type: 'notDone', reason: 'no server is running' } as const;
const leaderChanged = { type: 'notDone', reason: 'another server leads now' } as const;

/**
 * Connects the cluster's own client directly to the leader. Requests bypass the simulated network,
 * so no injected fault affects them. The leader responds in the same step in which it commits a
 * command, so the response comes before the command's effects can be observed.
 */
class ClusterPort implements RequestPort {
  readonly #servers: readonly SimulatedServer[];
  readonly #clock: Clock;
  readonly #routers = new WeakMap<ServerActor, Router>();
  readonly #idleSkipping: IdleSkipping;

  constructor(servers: readonly SimulatedServer[], clock: Clock, idleSkipping: IdleSkipping) {
    this.#servers = servers;
    this.#idleSkipping = idleSkipping;
    // Suspend watch timeouts while the cluster is idle, so watches are not renewed every 100 ms.
    this.#clock = { ...clock, schedule: (ms, run) => idleSkipping.scheduleWhileAwake(ms, run) };
  }

  request(request: ForwardRequest, done: Parameters<RequestPort['request']>[1]): void {
    if (request.kind !== 'watch') this.#idleSkipping.wake();
    const actor = this.targetServer();
    if (actor === undefined) return done(noServerRunning);
    this.#routerOf(actor).request(request, done);
  }

  /** Returns a port that holds a change of the members while an added server boots. */
  forChange(addedIds: readonly ServerId[]): RequestPort {
    const added = this.#servers.filter(({ id }) => addedIds.includes(id));
    const isBooting = ({ actor, isPaused }: SimulatedServer): boolean =>
      actor?.isStopped === false && !isPaused && actor.snapshot === undefined;
    const send: RequestPort['request'] = (request, done) => {
      if (added.some(isBooting)) this.#clock.schedule(1, () => send(request, done));
      else this.#requestChange(request, done);
    };
    return { request: send };
  }

  /** No session resends a change, so it needs a response even if its server dies. */
  #requestChange(request: ForwardRequest, done: Parameters<RequestPort['request']>[1]): void {
    const target = this.targetServer();
    if (target === undefined) return done(noServerRunning);
    if (target.snapshot!.context.configuration.retired.includes(target.id))
      return done({ type: 'notDone', reason: `${target.id} is being removed` });
    let isPending = true;
    const respond: typeof done = (response) => {
      if (!isPending) return;
      isPending = false;
      done(response);
    };
    const pollTarget = (): void => {
      if (!this.#servers.some(({ actor, isPaused }) => actor === target && !isPaused))
        respond({ type: 'unknown', reason: `${target.id} does not respond` });
      if (isPending) this.#clock.schedule(targetPollMs, pollTarget);
    };
    this.request(request, respond);
    pollTarget();
  }

  /** Returns the leader or, if there is none, any running server. */
  targetServer(): ServerActor | undefined {
    const running = this.#servers.filter(({ actor, isPaused }) => actor?.snapshot && !isPaused);
    return (leaderOf(this.#servers) ?? running[0])?.actor;
  }

  #routerOf(actor: ServerActor): Router {
    const cached = this.#routers.get(actor);
    if (cached !== undefined) return cached;
    const router = new Router({
      actor,
      transport: rejectingTransport,
      clock: this.#clock,
      encodeValue: (value) => jsonCodec.encode(value),
      timeoutMs: responseTimeoutMs,
      watches: watchOptions,
    });
    this.#routers.set(actor, router);
    return router;
  }
}

/** A transport that rejects every forwarded request, so the client retries at the new leader. */
const rejectingTransport: Transport = {
  messages$: NEVER,
  notices$: NEVER,
  forwarded$: NEVER,
  clients$: NEVER,
  open: (_options, done) => done(undefined),
  send: () => {},
  forward: () => ({ request: (_request, respond) => respond(leaderChanged), close: () => {} }),
  close: (done) => done(),
};
