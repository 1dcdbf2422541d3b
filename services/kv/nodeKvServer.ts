/**
 * One process of the key-value service: a Redis front, and behind it a Raft server over files and
 * TCP, or several, each of another group.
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
 * A server that was made and not yet started: before `start` there is no file, socket or timer.
 * Where it has several groups, `status` is that of the first, and orders are for all of them.
 */
export interface KvServer {
  start(done: Done): void;
  /** Idempotent: answers what was asked already, and leaves nothing behind. */
  stop(done: () => void): void;
  /**
   * Hands leadership over, to the server that is named or to the one whose log is furthest; answers
   * once another server leads, or with why none does, within two election timeouts.
   */
  transfer(to: ServerId | undefined, done: OrderDone): void;
  /** Takes a snapshot of the state here; answers once it is in place, or with why it is not. */
  snapshot(done: OrderDone): void;
  status(): Status;
  /** The same of each group, by its name. */
  statuses(): Readonly<Record<string, Status>>;
  /** Called after each change of role, term or leader, in any of its groups. */
  onChange(listener: (status: Status, group: string) => void): void;
  /** Called if the server stops by itself: its disk failed, or a law did not hold. */
  onFailure(listener: (error: Error) => void): void;
  /** Called when the server was removed from its cluster: it has stopped, for good. */
  onRemoval(listener: () => void): void;
  /**
   * Called with what a person should know of, such as whom this server cannot reach, or refuses;
   * each once.
   */
  onNotice(listener: (notice: Notice) => void): void;
}

/** One line for people. */
export interface Notice {
  /** A server's id, or the address of whoever is none. */
  readonly about: string;
  readonly line: string;
}

/** Makes a server of the options; `start` starts it. */
export function kvServer(options: KvServerOptions): KvServer {
  return new NodeKvServer(options);
}

class NodeKvServer implements KvServer {
  readonly #options: KvServerOptions;
  readonly #clock: Clock = systemClock();
  readonly #groups: readonly GroupServer[];
  /** The same without those from which this server was removed. */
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

  /** A group that goes on without this server is asked elsewhere, as those that never had one. */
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

  /** Where the system allows fewer files than clients may come, a person can change that. */
  #tellFewFiles(filesMax = openFilesMax()): void {
    const clientsMax = clientsWithin(filesMax, defaultRedisLimits.clientsMax);
    if (clientsMax === defaultRedisLimits.clientsMax) return;
    const why = `at most ${clientsMax} are taken, since this process may open ${filesMax} files`;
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

/** The newest of the plans that several groups know. */
function newest(plans: readonly ShardConfiguration[]): ShardConfiguration {
  return plans.reduce((best, plan) => (replaces(plan, best) ? plan : best));
}

/** Where Redis clients find a server: where it listens, or where others find it. */
function frontOf({ id, servers, redisHost = '127.0.0.1', redisPort }: KvServerOptions): string {
  const isAnywhere = redisHost === '0.0.0.0' || redisHost === '::';
  const own = isAnywhere ? parseAddress(servers[id] ?? '') : undefined;
  const { host } = own ?? { host: redisHost };
  return `${host.includes(':') ? `[${host}]` : host}:${redisPort}`;
}

/** Does something with each of them at a time; answers once all are done, with the first error. */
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
