/** End-to-end membership scenarios that run over any transport. */
import { expect } from 'vitest';
import { membersLevel } from '../../machines/change.js';
import type { ServerContext } from '../../machines/context.js';
import type { ServerId } from '../../machines/entry.js';
import { fromReducer } from '../applying/fromReducer.js';
import type { MembersChange } from '../membersFormat.js';
import type { Random } from '../random.js';
import { createServer, foundServer, insideOf, joinServer, type Server } from '../server.js';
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
export interface Ground {
  /**
   * Addresses by server id, including spare ones for joining servers. Scenarios may change them.
   */
  readonly addresses: Record<ServerId, string>;
  readonly transport: (id: ServerId) => Transport;
  readonly clock: Clock;
  readonly random: (id: ServerId) => Random;
  /** `settled` and `eventually` advance time until a promise settles or a condition holds. */
  readonly settled: <T>(promise: Promise<T>) => Promise<T>;
  readonly eventually: (holds: () => boolean) => Promise<void>;
}

/** A test cluster whose membership can change. */
export class ChangingCluster {
  readonly servers = new Map<ServerId, Counter>();
  /** Each server's event types, with the reason for each election that it started. */
  readonly events: Record<ServerId, string[]> = {};
  /** The reasons of rejected handshakes. */
  readonly refusals: string[] = [];
  readonly #ground: Ground;
  readonly #stores = new Map<ServerId, LogStore>();

  constructor(ground: Ground) {
    this.#ground = ground;
  }

  /** Bootstraps and starts these servers. */
  async found(...ids: readonly ServerId[]): Promise<void> {
    const servers = this.#addressesOf(ids);
    for (const id of ids) {
      const store = this.#storeOf(id);
      await this.#ground.settled(foundServer({ id, cluster: 'main', servers, store }));
      await this.start(id, ids);
    }
  }

  /** Starts a joining server, with an empty store and only its own address. */
  async join(id: ServerId): Promise<void> {
    await this.#ground.settled(joinServer({ id, cluster: 'main', store: this.#storeOf(id) }));
    await this.start(id, [id]);
  }

  /** Starts a server with the addresses of `knownIds`. */
  async start(id: ServerId, known: readonly ServerId[]): Promise<void> {
    const { clock } = this.#ground;
    const transport = this.#ground.transport(id);
    const random = this.#ground.random(id);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') this.refusals.push(`${id}: ${notice.reason}`);
    });
    const options = { id, cluster: 'main', servers: this.#addressesOf(known), transport, clock };
    const server: Counter = createServer({
      ...options,
      store: this.#storeOf(id),
      stateMachine: counter,
      random,
    });
    this.servers.set(id, server);
    const events: string[] = [];
    this.events[id] = events;
    insideOf(server).actor.events$.subscribe((event) =>
      events.push(event.type === 'electionStarted' ? `stood: ${event.reason}` : event.type),
    );
    await this.#ground.settled(server.start());
  }

  /** Waits for a leader and returns it. */
  async leader(): Promise<ServerActor> {
    const find = () => [...this.servers.values()].find((one) => one.status().role === 'leader');
    await this.#ground.eventually(() => find() !== undefined);
    return insideOf(find()!).actor;
  }

  /**
   * Requests a change until the settled members are exactly `members`, at their current addresses.
   * A change can be lost with its leader, so it is retried on the next one.
   */
  async change(change: MembersChange, members: string): Promise<void> {
    const wanted = members.split(' ').map((id) => `${id} at ${this.#ground.addresses[id]}`);
    for (;;) {
      const leader = await this.leader();
      let found: string | undefined;
      await this.#ground.eventually(() => {
        found = membersAtRest(leader.snapshot?.context);
        return found !== undefined || !leader.isLeader;
      });
      if (found === wanted.join()) return;
      if (found !== undefined) await this.#ground.settled(this.#begin(leader, change));
    }
  }

  #begin(leader: ServerActor, change: MembersChange): Promise<void> {
    return new Promise((resolve, reject) =>
      leader.changeMembers(change, (refusal, _, isForLater = false) => {
        // On a busy machine, peers may look unreachable for a moment.
        if (refusal === undefined || isForLater || refusal.startsWith('too few')) resolve();
        else reject(new Error(refusal));
      }),
    );
  }

  /** Increments the counter through a server, and returns the total. */
  count(id: ServerId): Promise<number> {
    return this.#ground.settled(this.servers.get(id)!.execute(1, { timeoutMs: 60_000 }));
  }

  async stop(...ids: readonly ServerId[]): Promise<void> {
    for (const id of ids.length > 0 ? ids : this.servers.keys())
      await this.#ground.settled(this.servers.get(id)!.stop());
  }

  #storeOf(id: ServerId): LogStore {
    const { clock } = this.#ground;
    const store = this.#stores.get(id) ?? memoryStore({ defer: (run) => clock.defer(run) });
    this.#stores.set(id, store);
    return store;
  }

  #addressesOf(ids: readonly ServerId[]): Record<ServerId, string> {
    return Object.fromEntries(ids.map((id) => [id, this.#ground.addresses[id]!]));
  }
}

/** Formats the voters and their addresses; undefined unless settled and committed. */
function membersAtRest(context: ServerContext | undefined): string | undefined {
  if (context === undefined || context.configuration.index > context.commitIndex) return undefined;
  const { outgoing, wanted, members, level } = context.configuration;
  if (outgoing.length + wanted.length > 0) return undefined;
  const places = members.map(({ id, address }) => `${id} at ${address}`);
  return level < membersLevel ? 'never changed' : places.sort().join();
}

/** A new server replaces another, which learns of its removal. Commands keep working. */
export async function replacesOne(ground: Ground): Promise<void> {
  const cluster = new ChangingCluster(ground);
  await cluster.found('s1', 's2', 's3');
  await cluster.join('s4');
  const leader = await cluster.leader();
  const [removed = '', ...stay] = ['s1', 's2', 's3'].filter((id) => id !== leader.id);
  for (let total = 1; total <= 5; total++) expect(await cluster.count(removed)).toBe(total);
  const members = [...stay, leader.id, 's4'].sort().join(' ');
  await cluster.change({ add: { s4: ground.addresses.s4! }, remove: [removed] }, members);
  await ground.eventually(() => cluster.events[removed]!.includes('removed'));
  expect(cluster.servers.get(removed)!.status().role).toBe('stopped');
  expect(await cluster.count('s4')).toBe(6);
  expect(await cluster.count(leader.id)).toBe(7);
  await cluster.stop();
}

/** A server that was down while all its peers were replaced finds the new ones. */
export async function findsStrangers(ground: Ground): Promise<void> {
  const cluster = new ChangingCluster(ground);
  await cluster.found('s1', 's2', 's3');
  await cluster.leader();
  expect(await cluster.count('s1')).toBe(1);
  await cluster.stop('s3');
  const { s4 = '', s5 = '' } = ground.addresses;
  await cluster.join('s4');
  await cluster.change({ add: { s4 }, remove: ['s1'] }, 's2 s3 s4');
  await cluster.join('s5');
  await cluster.change({ add: { s5 }, remove: ['s2'] }, 's3 s4 s5');
  await cluster.start('s3', ['s1', 's2', 's3']);
  expect(await cluster.count('s3')).toBe(2);
  await cluster.stop();
  expect(cluster.refusals.filter((line) => /knows of no|store/u.test(line))).toEqual([]);
}

/** Servers started with only their own address find their peers in the log. */
export async function findsByLog(ground: Ground): Promise<void> {
  const cluster = new ChangingCluster(ground);
  await cluster.found('s1', 's2', 's3');
  await cluster.leader();
  for (const change of [undefined, { add: { s4: ground.addresses.s4! } }]) {
    if (change !== undefined) {
      await cluster.join('s4');
      await cluster.change(change, 's1 s2 s3 s4');
    }
    const ids = [...cluster.servers.keys()];
    await cluster.stop();
    for (const id of ids) await cluster.start(id, [id]);
    await cluster.leader();
    await cluster.count('s1');
  }
  await cluster.stop();
  expect(cluster.refusals.filter((line) => /knows of no|store/u.test(line))).toEqual([]);
}

/**
 * Servers move to new addresses and find each other through their startup options. A server that
 * was down learns the new addresses from its peers.
 */
export async function findsMoved(ground: Ground): Promise<void> {
  const { addresses } = ground;
  const cluster = new ChangingCluster(ground);
  await cluster.found('s1', 's2', 's3');
  await cluster.change({ move: { s1: addresses.s1! } }, 's1 s2 s3');
  await cluster.stop();
  const { s1, s2 } = addresses;
  [addresses.s1, addresses.s2] = [addresses.s4!, addresses.s5!];
  for (const id of ['s1', 's2']) await cluster.start(id, ['s1', 's2', 's3']);
  expect(await cluster.count('s1')).toBe(1);
  await cluster.change({ move: { s1: addresses.s1, s2: addresses.s2 } }, 's1 s2 s3');
  Object.assign(addresses, { s1, s2 });
  await cluster.start('s3', ['s1', 's2', 's3']);
  expect(await cluster.count('s3')).toBe(2);
  await cluster.stop();
}

/** A removed leader transfers leadership before it stops, so no election timeout is needed. */
export async function removesLeader(ground: Ground): Promise<void> {
  const cluster = new ChangingCluster(ground);
  await cluster.found('s1', 's2', 's3');
  const leader = await cluster.leader();
  const stay = ['s1', 's2', 's3'].filter((id) => id !== leader.id);
  await cluster.change({ remove: [leader.id] }, stay.join(' '));
  await ground.eventually(() => cluster.events[leader.id]!.includes('removed'));
  expect(await cluster.count(stay[0]!)).toBe(1);
  expect(cluster.events[(await cluster.leader()).id]).toContain('stood: transfer');
  await cluster.stop();
}
