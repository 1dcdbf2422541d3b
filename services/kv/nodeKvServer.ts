/**
 * One process of the key-value service: a Redis front end, and one Raft server for each group that
 * the process hosts.
 *
 * The folders, each of which imports only from those before it:
 * - `protocol/`: byte encodings, replies and requests.
 * - `store/`: the state machine.
 * - `redis/`: the Redis front end.
 * - `groups/`: routes each command to the group that owns its keys.
 * - `server/`: options, status, admin commands and memory limit of a server.
 * - `hosting/`: runs the groups of a process, and connects to the others.
 *
 * In `hosting/`, `nodeGroupServer.ts` assembles one group's Raft server with its own log and TCP
 * port, `remoteGroup.ts` is the client for a group hosted elsewhere, and `processPort.ts` combines
 * both for the front end. `groupReconciler.ts` joins new groups to the plan and publishes
 * addresses, `leaderBalancer.ts` spreads leaders over processes, and `shardsAdmin.ts` serves
 * RAFTCHART SHARDS and PLAN.
 *
 * The groups start before the front end listens, and stop after it has drained. All groups of a
 * process share one thread and one memory limit.
 */

import type { Status } from '../../actors/observing/status.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { parseAddress } from '../../actors/transport/address.js';
import type { ServerId } from '../../machines/entry.js';
import { addressesOf, replaces, type ShardConfiguration } from '../shards/shardConfiguration.js';
import type { OrderDone } from './adminCommands.js';
import { openDoor } from './checkRedisAuth.js';
import { firstGroup } from './hosting/groupName.js';
import { GroupUpkeep } from './hosting/groupReconciler.js';
import { GroupWays } from './hosting/nodeGroupConnections.js';
import { GroupServer, type HostOptions } from './hosting/nodeGroupServer.js';
import { processPort } from './hosting/processPort.js';
import { RemoteMemory } from './hosting/remoteMemory.js';
import { ShardsOperator } from './hosting/shardsOperator.js';
import type { KvGroupOptions, KvServerOptions } from './kvServerOptions.js';
import { dataBytesMax } from './nodeDataBytesMax.js';
import { clientsWithin, openFilesMax } from './nodeOpenFiles.js';
import type { CommandPort } from './redis/commandPort.js';
import { defaultRedisLimits } from './redis/limits.js';
import { type RedisServer, redisServer } from './redis/nodeRedisServer.js';

const drainMsDefault = 5_000;

type Done = (error: Error | undefined) => void;

/**
 * A key-value server. It opens no file, socket or timer before `start`. With several groups,
 * `status` describes the first, and `transfer` and `snapshot` apply to all.
 */
export interface KvServer {
  start(done: Done): void;
  /** Finishes requests in flight and releases all resources. Idempotent. */
  stop(done: () => void): void;
  /**
   * Transfers leadership to the given server, or to the most up-to-date follower. Calls `done` once
   * another server leads, or with an error, within two election timeouts.
   */
  transfer(to: ServerId | undefined, done: OrderDone): void;
  /** Takes a snapshot. Calls `done` once it is stored, or with an error. */
  snapshot(done: OrderDone): void;
  status(): Status;
  /** The status of each group, by name. */
  statuses(): Readonly<Record<string, Status>>;
  /** Called after each change of role, term or leader, in any of its groups. */
  onChange(listener: (status: Status, group: string) => void): void;
  /** Called if the server stops on its own, after a disk failure or an invariant violation. */
  onFailure(listener: (error: Error) => void): void;
  /** Called when the server has been removed from all its groups and has stopped permanently. */
  onRemoval(listener: () => void): void;
  /** Called with notices for the operator, such as an unreachable or rejected peer. */
  onNotice(listener: (notice: Notice) => void): void;
}

/** A one-line notice for the operator. */
export interface Notice {
  /** The subject: a server's id, or the address of a peer that is not a server. */
  readonly about: string;
  readonly line: string;
}

/** Creates a key-value server. Call `start` to run it. */
export function kvServer(options: KvServerOptions): KvServer {
  return new NodeKvServer(options);
}

class NodeKvServer implements KvServer {
  readonly #options: KvServerOptions;
  readonly #clock: Clock = systemClock();
  readonly #groups: readonly GroupServer[];
  /** `#groups` without those from which this server has been removed. */
  readonly #serving: GroupServer[];
  readonly #ways: GroupWays;
  readonly #front: RedisServer;
  readonly #upkeep: GroupUpkeep;
  readonly #elsewhere: RemoteMemory;
  readonly #noticed: ((notice: Notice) => void)[] = [];
  readonly #whenStopped: (() => void)[] = [];
  #state: 'new' | 'stopping' | 'stopped' = 'new';

  constructor(options: KvServerOptions) {
    this.#options = options;
    const { groups = [], ...own } = options;
    const clock = this.#clock;
    const hosted = new Map<string, GroupServer>();
    const plan = () => newest([...hosted.values()].map((group) => group.shardStatus().plan));
    const tell = (about: string, line: string) => this.#tell(about, line);
    const addresses = (group: string) => addressesOf(plan(), group);
    const ways = new GroupWays({
      protection: options,
      clock,
      hosted,
      addressesOf: addresses,
      tell,
    });
    this.#ways = ways;
    const maxBytes = options.dataBytesMax ?? dataBytesMax();
    for (const group of [own, ...groups]) {
      hosted.set(group.cluster, this.#groupServer({ ...own, ...group }, maxBytes));
    }
    this.#groups = [...hosted.values()];
    this.#serving = [...hosted.values()];
    this.#leaveRemoved(hosted);
    const to = (group: string) => ways.to(group);
    const at = (group: string, servers: readonly string[]) => ways.at(group, () => servers);
    const names = { first: firstGroup(options.cluster), own: options.cluster };
    const shards = new ShardsOperator({ ...names, plan, to, at, clock });
    const others = () => Object.keys(plan().groups).filter((name) => !hosted.has(name));
    this.#elsewhere = new RemoteMemory({ groups: others, to, clock });
    const [serving, elsewhere] = [this.#serving, this.#elsewhere];
    this.#front = this.#frontOf(processPort({ groups: serving, to, shards, elsewhere, clock }));
    this.#upkeep = this.#upkeepOf(shards, plan);
  }

  start(done: Done): void {
    const flaw = openDoor(this.#options);
    if (flaw !== undefined) return queueMicrotask(() => done(new Error(flaw)));
    const start = (group: GroupServer, started: Done) => group.start(started);
    ofEach(this.#groups, start, (error) => {
      if (error !== undefined) return this.stop(() => done(error));
      this.#front.listen((failure) => {
        if (failure !== undefined) return this.stop(() => done(failure));
        this.#tellFewFiles();
        for (const { memory } of this.#groups) memory.start();
        this.#elsewhere.start();
        this.#upkeep.start();
        done(undefined);
      });
    });
  }

  stop(done: () => void): void {
    if (this.#state === 'stopped') return done();
    this.#whenStopped.push(done);
    if (this.#state === 'stopping') return;
    this.#state = 'stopping';
    for (const { memory } of this.#groups) memory.stop();
    this.#elsewhere.stop();
    this.#upkeep.stop();
    this.#front.close(() => {
      const stop = (group: GroupServer, stopped: () => void) => group.stop(stopped);
      ofEach(this.#groups, stop, () =>
        this.#ways.close(() => {
          this.#state = 'stopped';
          for (const waiting of this.#whenStopped.splice(0)) waiting();
        }),
      );
    });
  }

  transfer(to: ServerId | undefined, done: OrderDone): void {
    const led = this.#groups.filter(({ actor }) => actor.isLeader);
    const orders = led.length === 0 ? this.#groups.slice(0, 1) : led;
    ofEach(orders, (group, over) => group.orders.transfer(to, over), done);
  }

  snapshot(done: OrderDone): void {
    ofEach(this.#groups, (group, taken) => group.orders.snapshot(taken), done);
  }

  status(): Status {
    return this.#groups[0]!.status();
  }

  statuses(): Readonly<Record<string, Status>> {
    return Object.fromEntries(this.#groups.map((group) => [group.name, group.status()]));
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
    let left = this.#groups.length;
    for (const { actor } of this.#groups) {
      actor.events$.subscribe(({ type }) => type === 'removed' && --left === 0 && listener());
    }
  }

  onNotice(listener: (notice: Notice) => void): void {
    this.#noticed.push(listener);
  }

  #groupServer(options: HostOptions & KvGroupOptions, maxBytes: number): GroupServer {
    const { cluster } = options;
    const isAlone = this.#options.groups === undefined || this.#options.groups.length === 0;
    return new GroupServer(options, {
      clock: this.#clock,
      isShared: !isAlone,
      dataBytesMax: maxBytes,
      heldBytes: () => this.#groups.reduce((sum, { heldBytes }) => sum + heldBytes, 0),
      neighbours: this.#ways,
      isFirst: cluster === this.#options.cluster,
      tell: (about, line) => this.#tell(about, isAlone ? line : `${cluster}: ${line}`),
    });
  }

  /** After this server is removed from a group, the group is treated as remote. */
  #leaveRemoved(hosted: Map<string, GroupServer>): void {
    for (const group of this.#groups) {
      group.events$.subscribe(({ type }) => {
        if (type !== 'removed' || this.#serving.length === 1) return;
        this.#serving.splice(this.#serving.indexOf(group), 1);
        hosted.delete(group.name);
      });
    }
  }

  #upkeepOf(shards: ShardsOperator, plan: () => ShardConfiguration): GroupUpkeep {
    const { id } = this.#options;
    return new GroupUpkeep({
      id,
      front: frontOf(this.#options),
      groups: this.#serving,
      clock: this.#clock,
      plan,
      change: (event, done) =>
        void shards.order(event).then(
          () => done(undefined),
          (error: Error) => done(error.message),
        ),
      tell: (line) => this.#tell(id, line),
    });
  }

  /** Warns if the limit on open files restricts the number of clients. */
  #tellFewFiles(filesMax = openFilesMax()): void {
    const clientsMax = clientsWithin(filesMax, defaultRedisLimits.clientsMax);
    if (clientsMax === defaultRedisLimits.clientsMax) return;
    const why = `at most ${clientsMax} are accepted, since this process may open ${filesMax} files`;
    this.#tell('Redis clients', `${why}; allow more with "ulimit -n", or LimitNOFILE of systemd`);
  }

  #frontOf(port: CommandPort): RedisServer {
    const { redisHost, redisPort, password, drainMs = drainMsDefault } = this.#options;
    return redisServer({
      port,
      isForClusters: this.#options.isForClusters,
      host: redisHost,
      tcpPort: redisPort,
      password,
      lingerMs: drainMs,
      limits: { clientsMax: clientsWithin(openFilesMax(), defaultRedisLimits.clientsMax) },
      report: (line) => this.#tell('Redis clients', line),
    });
  }

  #tell(about: string, line: string): void {
    for (const listener of this.#noticed) listener({ about, line });
  }
}

/** Returns the newest of several plans. */
function newest(plans: readonly ShardConfiguration[]): ShardConfiguration {
  return plans.reduce((best, plan) => (replaces(plan, best) ? plan : best));
}

/** The Redis address to announce. For a wildcard host, it uses the host of the Raft address. */
function frontOf({ id, servers, redisHost = '127.0.0.1', redisPort }: KvServerOptions): string {
  const isAnywhere = redisHost === '0.0.0.0' || redisHost === '::';
  const own = isAnywhere ? parseAddress(servers[id] ?? '') : undefined;
  const { host } = own ?? { host: redisHost };
  return `${host.includes(':') ? `[${host}]` : host}:${redisPort}`;
}

/** Runs an action on all items concurrently. Calls `done` after the last, with the first error. */
function ofEach<T>(
  all: readonly T[],
  run: (one: T, done: (error?: Error) => void) => void,
  done: (error: Error | undefined) => void,
): void {
  let left = all.length;
  let first: Error | undefined;
  for (const one of all) {
    run(one, (error) => {
      first ??= error;
      if (--left === 0) done(first);
    });
  }
}
