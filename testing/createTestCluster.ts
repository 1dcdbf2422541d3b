/**
 * A cluster for tests: the servers that ship, in virtual time, with a network, disks and processes
 * that do what the test says. Nothing in it depends on how fast the machine is; two runs of a test
 * are the same run.
 */
import { Subject, type Subscription } from 'rxjs';
import { jsonCodec, type MakeStateMachine } from '../actors/applying/stateMachine.js';
import { type CallOptions, PromisingClient } from '../actors/client/promisingClient.js';
import type { ClusterChange } from '../actors/cluster.js';
import {
  type ChangeOptions,
  changeMembers,
  furthestLog,
} from '../actors/membership/changeMembers.js';
import type { RaftEvent } from '../actors/observing/raftEvents.js';
import { toStream } from '../actors/observing/stream.js';
import type { Connection, ReadOptions } from '../actors/server.js';
import type { ServerActor } from '../actors/serverActor.js';
import type { Clock } from '../actors/time/clock.js';
import type { ServerId } from '../machines/entry.js';
import { lawsFor } from '../properties/laws/allLaws.js';
import { benign } from '../sim/schedule.js';
import { leaderOf } from '../sim/simulatedServer.js';
import { Simulation } from '../sim/simulation.js';
import { rightClock } from '../sim/time/rightClock.js';
import { ClusterPort } from './clusterPort.js';
import { Plight } from './injectedFaults.js';
import { TimeKeeper } from './timeKeeper.js';

export interface TestClusterOptions<C, R, Q = never, A = never> {
  /** How many, 1 to 7 (3): `s1`, `s2` and so on. */
  readonly servers?: number;
  /** How many more can be added later, 0 to 7 (0): they get the ids that follow. */
  readonly newcomers?: number;
  /** Of all that chance decides: how long messages and disks take, who stands for election (0). */
  readonly seed?: number;
  readonly stateMachine: MakeStateMachine<C, R, Q, A>;
}

/** Virtual time moves only inside `advance`, `eventually` and `settled`. */
export interface TestCluster<C, R, Q = never, A = never> extends Connection<C, R, Q, A> {
  /** Servers of different groups do not hear each other; whoever is in none is alone. */
  partition(...groups: readonly (readonly ServerId[])[]): void;
  /** Ends every partition. */
  heal(): void;
  /** The server loses power, and what its disk had not synced. */
  crash(id: ServerId): void;
  /** Starts a server that has crashed; it recovers from its disk. */
  restart(id: ServerId): void;
  /** The process stands still, until it is resumed: then it goes on as if nothing had been. */
  pause(id: ServerId): void;
  resume(id: ServerId): void;
  /**
   * Changes who belongs to the cluster, for example `{ add: ['s4'], remove: ['s1'] }`: newcomers
   * are started, and those that left stop. Answers and rejects as `server.changeMembers` does,
   * while time moves.
   */
  changeMembers(change: ClusterChange, options?: ChangeOptions): Promise<void>;
  /** Lets so much virtual time pass, ms. Rejects as `eventually` does. */
  advance(ms: number): Promise<void>;
  /**
   * Lets virtual time pass until the condition answers something that is neither false, 0, empty
   * nor missing, and answers that. A condition that throws does not hold yet. Rejects if it does
   * not hold within so long (10,000 virtual ms), if a law is broken, and where a real timer or
   * socket is pending.
   */
  eventually<T>(condition: () => T, withinMs?: number): Promise<NonNullable<T>>;
  /** Lets virtual time pass until a promise has settled, as in `settled(cluster.execute(1))`. */
  settled<T>(promise: PromiseLike<T>, withinMs?: number): Promise<T>;
  /** The server that leads; of several, the one of the highest term. */
  leader(): ServerId | undefined;
  /** Throws `LawBrokenInTest` if the servers have broken a law of Raft. */
  check(): void;
  /** The time of the cluster. */
  readonly clock: Clock;
  /** Of all that has happened so far: two runs that differ have different ones. */
  readonly digest: string;
}

/** By then they have been founded and are starting, virtual ms. */
const foundedMs = 10;
const withinMsDefault = 10_000;

/** Makes a cluster whose servers start. Its time stands still: nobody leads yet. */
export function createTestCluster<C, R, Q = never, A = never>(
  options: TestClusterOptions<C, R, Q, A>,
): TestCluster<C, R, Q, A> {
  return new SimulatedCluster(options);
}

class SimulatedCluster<C, R, Q, A> implements TestCluster<C, R, Q, A> {
  readonly clock: Clock;
  readonly events$: Connection<C, R, Q, A>['events$'];
  readonly #simulation: Simulation<C, R>;
  readonly #plight: Plight;
  readonly #time: TimeKeeper;
  readonly #port: ClusterPort;
  readonly #client: PromisingClient<C, R, Q, A>;
  readonly #events = new Subject<RaftEvent>();
  /** Machines of newcomers, until they are added. */
  readonly #off: Set<ServerId>;
  readonly #heard = new Map<ServerId, readonly [actor: ServerActor, heard: Subscription]>();

  constructor(options: TestClusterOptions<C, R, Q, A>) {
    const { servers = 3, newcomers = 0, seed = 0, stateMachine } = options;
    assertCount('servers', servers, 1);
    assertCount('newcomers', newcomers, 0);
    const schedule = {
      ...benign(servers + newcomers, Number.POSITIVE_INFINITY),
      ...(newcomers === 0 ? {} : { founders: servers }),
    };
    const laws = lawsFor();
    this.#simulation = new Simulation<C, R>({ schedule, seed, stateMachine, laws });
    this.clock = rightClock(this.#simulation.surroundings.clock);
    this.#plight = new Plight(this.#simulation);
    this.#time = new TimeKeeper(this.#simulation, () => this.#listen());
    this.#port = new ClusterPort(this.#simulation.servers, this.clock);
    this.#client = new PromisingClient({ port: this.#port, clock: this.clock });
    this.events$ = toStream(this.#events);
    this.#simulation.runUntil(foundedMs);
    this.#off = new Set(this.#simulation.servers.slice(servers).map(({ id }) => id));
    for (const id of this.#off) this.#plight.begin('crash', id);
    this.#listen();
  }

  get digest(): string {
    return this.#simulation.result().digest;
  }

  execute(command: C, options?: CallOptions): Promise<R> {
    return this.#client.execute(command, options);
  }

  async query(query: Q, options: ReadOptions = {}): Promise<A> {
    const { consistency = 'linearizable', ...rest } = options;
    if (consistency === 'linearizable') return this.#client.query(query, rest);
    const { stateMachine } = this.#port.entrance() ?? {};
    return carried(stateMachine?.query?.(jsonCodec.encode(query))) as A;
  }

  watch(query: Q, options?: CallOptions): Promise<A> {
    return this.#client.watch(query, options);
  }

  partition(...groups: readonly (readonly ServerId[])[]): void {
    this.#plight.partition(groups);
  }

  heal(): void {
    this.#plight.heal();
  }

  crash(id: ServerId): void {
    this.#plight.begin('crash', id);
  }

  restart(id: ServerId): void {
    this.#plight.end('crash', id);
    this.#listen();
  }

  pause(id: ServerId): void {
    this.#plight.begin('pause', id);
  }

  resume(id: ServerId): void {
    this.#plight.end('pause', id);
  }

  async changeMembers(change: ClusterChange, options?: ChangeOptions): Promise<void> {
    const { add = [], remove = [] } = change;
    const known = this.#simulation.servers.map(({ id }) => id);
    const stranger = add.find((id) => !known.includes(id));
    if (stranger !== undefined) {
      const remedy = 'say how many can be added with the option newcomers';
      throw new RangeError(`there is no ${stranger}, only ${known.join(', ')}; ${remedy}`);
    }
    for (const id of add) if (this.#off.delete(id)) this.#plight.end('crash', id);
    this.#listen();
    const places = Object.fromEntries(add.map((id) => [id, id]));
    const actors = () => this.#simulation.servers.flatMap(({ actor }) => actor ?? []);
    const [log, port, clock] = [furthestLog(actors), this.#port, this.clock];
    const parts = { log, events$: this.#events, port, clock, timeoutMs: withinMsDefault };
    await changeMembers(parts, { add: places, remove }, options);
  }

  async advance(ms: number): Promise<void> {
    await this.#time.move(ms);
  }

  async eventually<T>(condition: () => T, withinMs = withinMsDefault): Promise<NonNullable<T>> {
    let answer: T | undefined;
    let cause: unknown;
    const holds = () => {
      try {
        answer = condition();
      } catch (error) {
        [answer, cause] = [undefined, error];
      }
      if (isPromise(answer)) throw new TypeError('a promise is always true: give it to settled()');
      return Boolean(answer);
    };
    if (await this.#time.move(withinMs, holds)) return answer!;
    const message = `within ${withinMs} ms of virtual time this did not hold: ${String(condition)}`;
    throw new Error(`${message}\n${this.#plight.told()}`, { cause });
  }

  async settled<T>(promise: PromiseLike<T>, withinMs = withinMsDefault): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    if (await this.#time.move(withinMs, () => isSettled)) return promise;
    const message = `within ${withinMs} ms of virtual time the promise did not settle`;
    throw new Error(`${message}\n${this.#plight.told()}`);
  }

  leader(): ServerId | undefined {
    return leaderOf(this.#simulation.servers)?.id;
  }

  check(): void {
    this.#time.check();
  }

  /** Ends at once; what was asked and has no answer rejects with RAFT_STOPPED. */
  async stop(): Promise<void> {
    // Its session would end in virtual time, of which there is no more.
    void this.#client.stop();
    this.#time.stop();
    this.#events.complete();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Listens to each process that has been started since. */
  #listen(): void {
    for (const { id, actor } of this.#simulation.servers) {
      const [known, heard] = this.#heard.get(id) ?? [];
      if (actor === undefined || actor === known) continue;
      heard?.unsubscribe();
      const listening = actor.events$.subscribe((event) => this.#events.next(event));
      this.#heard.set(id, [actor, listening]);
    }
  }
}

function assertCount(name: string, count: number, least: number): void {
  if (Number.isInteger(count) && count >= least && count <= 7) return;
  throw new RangeError(`${name}: ${count} is not a whole number from ${least} to 7`);
}

function isPromise(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';
}

/** As an answer crosses between servers. */
function carried(value: unknown): unknown {
  return jsonCodec.decode(jsonCodec.encode(value));
}
