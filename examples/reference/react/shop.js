/** Runs a cluster of three servers inside the page, and replicates the shop's orders on it. */
import {
  bootstrapServer,
  createServer,
  memoryNetwork,
  memoryStore,
  replicate,
  systemClock,
} from 'raftchart';
import { createActor } from 'xstate';
import { orderMachine } from '../../order/orderMachine.js';

const cluster = 'shop';
const ids = ['s1', 's2', 's3'];
const addresses = Object.fromEntries(ids.map((id) => [id, id]));
const newsMax = 6;

/**
 * The shop's state, as a store for `useSyncExternalStore`. Its methods act on servers and orders.
 */
export class Shop {
  /** The delays of an order, for the progress bars. */
  delays;
  #machines;
  #network = memoryNetwork(systemClock());
  /** Each server's store, which survives a restart of the server. */
  #stores = new Map(ids.map((id) => [id, memoryStore(systemClock())]));
  #running = new Map();
  /** Resolves when the last stop has finished. A server can restart only after that. */
  #stopping = Promise.resolve();
  #listeners = new Set();
  #view = { servers: ids.map((id) => ({ id, role: 'stopped' })), orders: [], news: [] };

  /** @param {import('../../order/orderMachine.js').Delays} delays */
  constructor(delays) {
    this.delays = delays;
    this.#machines = replicate({ order: orderMachine(delays) });
  }

  /** Bootstraps and starts the three servers. */
  async open() {
    for (const [id, store] of this.#stores) {
      await bootstrapServer({ id, cluster, servers: addresses, store });
    }
    await Promise.all(ids.map((id) => this.start(id)));
  }

  subscribe = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  view = () => this.#view;

  // ---- servers

  async start(id) {
    await this.#stopping;
    if (this.#running.has(id)) return;
    const server = createServer({
      id,
      cluster,
      servers: addresses,
      stateMachine: this.#machines,
      transport: this.#network.transport(id),
      store: this.#stores.get(id),
    });
    this.#running.set(id, server);
    server.applied$.subscribe(() => this.#refreshServers());
    server.events$.subscribe((event) => this.#onServerEvent(id, event));
    await server.start();
    // An actor watches only the servers that were running when it started, so recreate the actors.
    this.#updateView({
      orders: this.#view.orders.map(({ key, actor }) => this.#startActor(key, actor)),
    });
  }

  async restart(id) {
    this.#log(`${id} is back`);
    await this.start(id);
  }

  async stop(id) {
    const server = this.#running.get(id);
    if (server === undefined) return;
    this.#running.delete(id);
    this.#log(`${id} is dead`);
    this.#stopping = server.stop();
    await this.#stopping;
    this.#refreshServers();
  }

  // ---- orders

  /** Places an order under the next number. */
  async place(item) {
    const key = String(this.#view.orders.length + 1);
    this.#updateView({ orders: [...this.#view.orders, this.#startActor(key)] });
    await this.send(key, { type: 'place', item });
  }

  /** Sends an event to an order, and logs a failure. */
  async send(key, event) {
    try {
      const order = this.#logic(key);
      if (event.type === 'place') await order.start();
      await order.execute(event);
    } catch (error) {
      const outcome = error.outcome === 'unknown' ? 'outcome unknown' : 'not done';
      this.#log(`order ${key}, ${event.type}: ${outcome} (${error.message})`);
    }
  }

  #logic(key) {
    const connection = {
      servers: this.#running,
      execute: (command, options) => this.#pickServer().execute(command, options),
      query: (query, options) => this.#pickServer().query(query, options),
      watch: (query, options) => this.#pickServer().watch(query, options),
    };
    return this.#machines.actor(connection, 'order', key);
  }

  /**
   * Picks a server to send to; any server forwards to the leader. A follower is preferred, because
   * it survives the "Kill the leader" button.
   */
  #pickServer() {
    const servers = [...this.#running.values()];
    const follower = servers.find((server) => server.status().role === 'follower');
    const chosen = follower ?? servers[0];
    if (chosen === undefined) throw new Error('no server is alive');
    return chosen;
  }

  #startActor(key, previousActor) {
    previousActor?.stop();
    return { key, actor: createActor(this.#logic(key)).start() };
  }

  // ---- view

  #onServerEvent(id, event) {
    if (event.type === 'electionWon') this.#log(`${id} leads, in term ${event.term}`);
    if (event.type === 'failed') this.#log(`${id} failed: ${event.error.message}`);
    this.#refreshServers();
  }

  #log(line) {
    const last = this.#view.news[0]?.number ?? 0;
    const news = [{ number: last + 1, line }, ...this.#view.news].slice(0, newsMax);
    this.#updateView({ news });
  }

  /** Refreshes the status of each server. A stopped server keeps its last known status. */
  #refreshServers() {
    const servers = ids.map((id, i) => {
      const status = this.#running.get(id)?.status();
      return status ?? { ...this.#view.servers[i], id, role: 'stopped', leaderId: undefined };
    });
    this.#updateView({ servers });
  }

  #updateView(changes) {
    this.#view = { ...this.#view, ...changes };
    for (const listener of this.#listeners) listener();
  }
}
