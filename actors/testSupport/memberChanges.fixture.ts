/** End-to-end membership scenarios that run over any transport. */

import { expect } from 'vitest';
import { hasChangedMembers } from '../../machines/state/configuration.js';
import type { ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { fromReducer } from '../applying/fromReducer.js';
import type { Random } from '../basics/random.js';
import type { MembersChange } from '../membersFormat.js';
import { bootstrapServer, createServer, internalsOf, joinServer, type Server } from '../server.js';
import type { ServerActor } from '../serverActor.js';
import type { LogStore } from '../store/logStore.js';
import { memoryStore } from '../store/memoryStore.js';
import type { Clock } from '../time/clock.js';
import type { Transport } from '../transport/transport.js';

type Counter = Server<number, number, void, number>;

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

/** The network, clock and randomness that a scenario runs on. */
export interface TestEnvironment {
  /**
   * Addresses by server id, including spare ones for joining servers. Scenarios may change them.
   */
  readonly addresses: Record<ServerId, string>;
  readonly transport: (id: ServerId) => Transport;
  readonly clock: Clock;
  readonly random: (id: ServerId) => Random;
  /** `settled` and `eventually` advance time until a promise settles or a condition holds. */
  readonly settled: <T>(promise: Promise<T>) => Promise<T>;
  readonly eventually: (condition: () => boolean) => Promise<void>;
}

/** A test cluster whose membership can change. */
export class ChangingCluster {
  readonly servers = new Map<ServerId, Counter>();
  /** Each server's event types, with the reason for each election that it started. */
  readonly events: Record<ServerId, string[]> = {};
  /** The reasons of rejected handshakes. */
  readonly rejections: string[] = [];
  readonly #env: TestEnvironment;
  readonly #stores = new Map<ServerId, LogStore>();

  constructor(env: TestEnvironment) {
    this.#env = env;
  }

  /** Bootstraps and starts these servers. */
  async bootstrap(...ids: readonly ServerId[]): Promise<void> {
    const servers = this.#addressesOf(ids);
    for (const id of ids) {
      const store = this.#storeOf(id);
      await this.#env.settled(bootstrapServer({ id, cluster: 'main', servers, store }));
      await this.start(id, ids);
    }
  }

  /** Starts a joining server, with an empty store and only its own address. */
  async join(id: ServerId): Promise<void> {
    await this.#env.settled(joinServer({ id, cluster: 'main', store: this.#storeOf(id) }));
    await this.start(id, [id]);
  }

  /** Starts a server with the addresses of `knownIds`. */
  async start(id: ServerId, knownIds: readonly ServerId[]): Promise<void> {
    const { clock } = this.#env;
    const transport = this.#env.transport(id);
    const random = this.#env.random(id);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') this.rejections.push(`${id}: ${notice.reason}`);
    });
    const options = { id, cluster: 'main', servers: this.#addressesOf(knownIds), transport, clock };
    const server: Counter = createServer({
      ...options,
      store: this.#storeOf(id),
      stateMachine: counter,
      random,
    });
    this.servers.set(id, server);
    const events: string[] = [];
    this.events[id] = events;
    internalsOf(server).actor.events$.subscribe((event) =>
      events.push(event.type === 'electionStarted' ? `stood: ${event.reason}` : event.type),
    );
    await this.#env.settled(server.start());
  }

  /** Waits for a leader and returns it. */
  async leader(): Promise<ServerActor> {
    const find = () =>
      [...this.servers.values()].find((server) => server.status().role === 'leader');
    await this.#env.eventually(() => find() !== undefined);
    return internalsOf(find()!).actor;
  }

  /**
   * Requests a change until the settled members are exactly `members`, at their current addresses.
   * A change can be lost with its leader, so it is retried on the next one.
   */
  async change(change: MembersChange, members: string): Promise<void> {
    const wanted = members.split(' ').map((id) => `${id} at ${this.#env.addresses[id]}`);
    for (;;) {
      const leader = await this.leader();
      let current: string | undefined;
      await this.#env.eventually(() => {
        current = settledMembers(leader.snapshot?.context);
        return current !== undefined || !leader.isLeader;
      });
      if (current === wanted.join()) return;
      if (current !== undefined) await this.#env.settled(this.#begin(leader, change));
    }
  }

  #begin(leader: ServerActor, change: MembersChange): Promise<void> {
    return new Promise((resolve, reject) =>
      leader.changeMembers(change, (rejection, _, isRetryable = false) => {
        // On a busy machine, peers may look unreachable for a moment.
        if (rejection === undefined || isRetryable || rejection.startsWith('too few')) resolve();
        else reject(new Error(rejection));
      }),
    );
  }

  /** Increments the counter through a server, and returns the total. */
  increment(id: ServerId): Promise<number> {
    return this.#env.settled(this.servers.get(id)!.execute(1, { timeoutMs: 60_000 }));
  }

  async stop(...ids: readonly ServerId[]): Promise<void> {
    for (const id of ids.length > 0 ? ids : this.servers.keys())
      await this.#env.settled(this.servers.get(id)!.stop());
  }

  #storeOf(id: ServerId): LogStore {
    const { clock } = this.#env;
    const store = this.#stores.get(id) ?? memoryStore({ defer: (run) => clock.defer(run) });
    this.#stores.set(id, store);
    return store;
  }

  #addressesOf(ids: readonly ServerId[]): Record<ServerId, string> {
    return Object.fromEntries(ids.map((id) => [id, this.#env.addresses[id]!]));
  }
}

/** Formats the voters and their addresses; undefined unless settled and committed. */
function settledMembers(context: ServerContext | undefined): string | undefined {
  if (context === undefined || context.configuration.index > context.commitIndex) return undefined;
  const { outgoing, wanted, members, level } = context.configuration;
  if (outgoing.length + wanted.length > 0) return undefined;
  const descriptions = members.map(({ id, address }) => `${id} at ${address}`);
  return !hasChangedMembers({ level }) ? 'never changed' : descriptions.sort().join();
}

/** A new server replaces another, which learns of its removal. Commands keep working. */
export async function replacesServer(env: TestEnvironment): Promise<void> {
  const cluster = new ChangingCluster(env);
  await cluster.bootstrap('s1', 's2', 's3');
  await cluster.join('s4');
  const leader = await cluster.leader();
  const [removed = '', ...remaining] = ['s1', 's2', 's3'].filter((id) => id !== leader.id);
  for (let total = 1; total <= 5; total++) expect(await cluster.increment(removed)).toBe(total);
  const members = [...remaining, leader.id, 's4'].sort().join(' ');
  await cluster.change({ add: { s4: env.addresses.s4! }, remove: [removed] }, members);
  await env.eventually(() => cluster.events[removed]!.includes('removed'));
  expect(cluster.servers.get(removed)!.status().role).toBe('stopped');
  expect(await cluster.increment('s4')).toBe(6);
  expect(await cluster.increment(leader.id)).toBe(7);
  await cluster.stop();
}

/** A server that was down while all its peers were replaced finds the new ones. */
export async function findsReplacedPeers(env: TestEnvironment): Promise<void> {
  const cluster = new ChangingCluster(env);
  await cluster.bootstrap('s1', 's2', 's3');
  await cluster.leader();
  expect(await cluster.increment('s1')).toBe(1);
  await cluster.stop('s3');
  const { s4 = '', s5 = '' } = env.addresses;
  await cluster.join('s4');
  await cluster.change({ add: { s4 }, remove: ['s1'] }, 's2 s3 s4');
  await cluster.join('s5');
  await cluster.change({ add: { s5 }, remove: ['s2'] }, 's3 s4 s5');
  await cluster.start('s3', ['s1', 's2', 's3']);
  expect(await cluster.increment('s3')).toBe(2);
  await cluster.stop();
  expect(cluster.rejections.filter((line) => /knows of no|store/u.test(line))).toEqual([]);
}

/** Servers started with only their own address find their peers in the log. */
export async function findsPeersInLog(env: TestEnvironment): Promise<void> {
  const cluster = new ChangingCluster(env);
  await cluster.bootstrap('s1', 's2', 's3');
  await cluster.leader();
  for (const change of [undefined, { add: { s4: env.addresses.s4! } }]) {
    if (change !== undefined) {
      await cluster.join('s4');
      await cluster.change(change, 's1 s2 s3 s4');
    }
    const ids = [...cluster.servers.keys()];
    await cluster.stop();
    for (const id of ids) await cluster.start(id, [id]);
    await cluster.leader();
    await cluster.increment('s1');
  }
  await cluster.stop();
  expect(cluster.rejections.filter((line) => /knows of no|store/u.test(line))).toEqual([]);
}

/**
 * Servers move to new addresses and find each other through their startup options. A server that
 * was down learns the new addresses from its peers.
 */
export async function findsMovedPeers(env: TestEnvironment): Promise<void> {
  const { addresses } = env;
  const cluster = new ChangingCluster(env);
  await cluster.bootstrap('s1', 's2', 's3');
  await cluster.change({ move: { s1: addresses.s1! } }, 's1 s2 s3');
  await cluster.stop();
  const { s1, s2 } = addresses;
  [addresses.s1, addresses.s2] = [addresses.s4!, addresses.s5!];
  for (const id of ['s1', 's2']) await cluster.start(id, ['s1', 's2', 's3']);
  expect(await cluster.increment('s1')).toBe(1);
  await cluster.change({ move: { s1: addresses.s1, s2: addresses.s2 } }, 's1 s2 s3');
  Object.assign(addresses, { s1, s2 });
  await cluster.start('s3', ['s1', 's2', 's3']);
  expect(await cluster.increment('s3')).toBe(2);
  await cluster.stop();
}

/** A removed leader transfers leadership before it stops, so no election timeout is needed. */
export async function removesLeader(env: TestEnvironment): Promise<void> {
  const cluster = new ChangingCluster(env);
  await cluster.bootstrap('s1', 's2', 's3');
  const leader = await cluster.leader();
  const remaining = ['s1', 's2', 's3'].filter((id) => id !== leader.id);
  await cluster.change({ remove: [leader.id] }, remaining.join(' '));
  await env.eventually(() => cluster.events[leader.id]!.includes('removed'));
  expect(await cluster.increment(remaining[0]!)).toBe(1);
  expect(cluster.events[(await cluster.leader()).id]).toContain('stood: transfer');
  await cluster.stop();
}
