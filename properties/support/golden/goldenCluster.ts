/** The cluster of a golden script: its servers, clients and message delivery. */
import type { SnapshotContent } from '../../../actors/snapshots/snapshotFormat.js';
import type { clientMachine } from '../../../machines/client/client.js';
import type { Call } from '../../../machines/client/clientContext.js';
import { noSnapshot } from '../../../machines/context.js';
import type { ServerId } from '../../../machines/entry.js';
import type { server as serverMachine } from '../../../machines/server.js';
import type { Settings } from '../../../machines/settings.js';
import { configurationEntry, entry, members } from '../script.js';
import type { Given } from '../stage.js';
import { answerOf, type ClientPacket, GoldenClient } from './goldenClient.js';
import { GoldenNetwork, type Packet, type Which } from './goldenNetwork.js';
import { GoldenServer, type Surroundings, type Time } from './goldenServer.js';
import { changes } from './goldenWords.js';

/** The machines that a script runs on. */
export interface Machines {
  readonly server: typeof serverMachine;
  readonly client: typeof clientMachine;
}

/** Maximum number of steps for `settle`. */
const messagesMax = 2_000;

export class GoldenCluster {
  readonly machines: Machines;
  readonly servers = new Map<ServerId, GoldenServer>();
  readonly clients = new Map<string, GoldenClient>();
  readonly time: Time = { nowMs: 0 };
  #settings: Partial<Settings> = {};
  readonly #snapshots = new Map<number, SnapshotContent>();
  readonly #network = new GoldenNetwork();
  readonly #trace: string[] = [];
  #isQuiet = false;

  constructor(machines: Machines) {
    this.machines = machines;
  }

  /** Returns the trace lines since the last call. */
  takeTrace(): readonly string[] {
    return this.#trace.splice(0);
  }

  // ---- servers and clients

  founds(count: number, settings: Partial<Settings>): void {
    this.#settings = { trailingEntriesMax: 0, ...settings };
    const ids = Array.from({ length: count }, (_, at) => `S${at + 1}`);
    for (const id of ids) this.servers.set(id, this.#serverOf(id, ids, { term: 1, log: [1] }));
  }

  /** Replaces a server with one that starts from this log, term and vote. */
  gives(id: ServerId, given: Given & { readonly log: readonly number[] }): void {
    this.server(id);
    this.servers.set(id, this.#serverOf(id, [...this.servers.keys()], given));
  }

  /** Creates a server with an empty log, which can be added to the cluster. */
  joins(id: ServerId): void {
    const nothing = { term: 0, log: [], snapshot: noSnapshot };
    this.servers.set(id, this.#serverOf(id, [], nothing));
  }

  server(id: string): GoldenServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new Error(`there is no server ${id}`);
    if (!server.isUp) throw new Error(`${id} is down`);
    return server;
  }

  client(id: string): GoldenClient {
    const known = this.clients.get(id);
    if (known !== undefined) return known;
    const client = new GoldenClient(id, {
      client: this.machines.client,
      time: this.time,
      send: (content) => this.#network.send({ from: id, to: undefined, content }),
      announce: (line) => void this.#trace.push(line),
    });
    this.clients.set(id, client);
    return client;
  }

  restarts(id: ServerId): void {
    const server = this.servers.get(id);
    if (server?.isUp !== false) throw new Error(`${id} is not down`);
    server.restarts();
  }

  // ---- messages

  /** Delivers the messages in flight from `from` to `to`, or to any recipient. */
  delivers(from: string, to: string | undefined, which: Which): void {
    for (const packet of this.#network.take(from, to, which)) this.#delivers(packet, to);
  }

  /** Delivers all messages that are in flight now, but not those that they cause. */
  deliversAll(): void {
    for (const packet of this.#network.takeAll()) this.#delivers(packet);
  }

  /** Delivers the last delivered message of a link again. */
  deliversAgain(from: string, to: string): void {
    this.#delivers(this.#network.lastDelivery(from, to), to);
  }

  /** Duplicates the messages in flight on a link. */
  doubles(from: string, to: string): void {
    this.#network.double(from, to);
  }

  drops(from: string, to: string | undefined, which: Which): void {
    for (const { content, to: whom } of this.#network.take(from, to, which)) {
      this.#trace.push(`${content.type} from ${from}${whom ? ` to ${whom}` : ''} is lost`);
    }
  }

  dropsAll(): void {
    this.#network.loseAll();
  }

  /**
   * Delivers messages and completes writes among these servers until nothing is left. Their
   * messages to other servers are lost. The trace shows only each server's net change.
   */
  settles(ids: readonly ServerId[]): void {
    this.#quietly(() => {
      for (let count = 0; this.#goesOn(ids); count++) {
        if (count === messagesMax) throw new Error('they do not settle');
      }
    });
  }

  /** Elects the first of these servers, and lets all of them learn its commit index. */
  elects(ids: readonly ServerId[]): void {
    this.#quietly(() => {
      const first = this.server(ids[0]!);
      first.happens({ type: 'timer.election', atMs: this.time.nowMs });
      this.settles(ids);
      first.happens({ type: 'timer.heartbeat', atMs: this.time.nowMs });
      this.settles(ids);
    });
  }

  // ---- internals

  #serverOf(
    id: ServerId,
    voters: readonly ServerId[],
    { log, ...given }: Given & { readonly log: readonly number[] },
  ): GoldenServer {
    const entries = log.map((term, at) => {
      if (at === 0) return configurationEntry(1, term, members(voters));
      return entry(at + 1, term, new Uint8Array(0));
    });
    const around: Surroundings = {
      machine: this.machines.server,
      time: this.time,
      snapshots: this.#snapshots,
      send: (to, content) => this.#network.send({ from: id, to, content }),
      tell: (line) => void (this.#isQuiet || this.#trace.push(line)),
      announce: (line) => void this.#trace.push(line),
    };
    return new GoldenServer({ id, voters, settings: this.#settings, ...given, entries }, around);
  }

  /** Completes one write or delivers one message among these servers. False if none is left. */
  #goesOn(ids: readonly ServerId[]): boolean {
    const servers = ids.map((id) => this.server(id));
    const writer = servers.find(({ disk }) => disk.waiting.length > 0);
    const storer = servers.find(({ disk }) => disk.chunk !== undefined);
    if (writer !== undefined) writer.saves();
    else if (storer !== undefined) storer.stores();
    else {
      const packet = this.#network.takeOldest(
        ({ from, to }) => ids.includes(from) && to !== undefined && this.servers.has(to),
      );
      if (packet === undefined) return false;
      if (ids.includes(packet.to!)) this.#delivers(packet);
    }
    return true;
  }

  #delivers(packet: Packet, whom?: string): void {
    const { from, content } = packet;
    const to = packet.to ?? whom;
    if (to === undefined) throw new Error(`a call goes to a server: deliver ${from} S1`);
    this.#network.noteDelivery(packet, to);
    if (content.type === 'answer') this.client(to).hears(content);
    else if (content.type === 'call') this.#calls(from, to, content);
    else if (this.servers.get(to)?.isUp) this.server(to).receives(content);
  }

  #calls(from: string, to: string, { number, attempt, call }: ClientPacket & { call: Call }): void {
    const { kind, ...rest } = call;
    if (kind === 'query') throw new Error('queries are reads: read S1');
    this.server(to).isAsked({ kind, ...rest }, (outcome) => {
      const answer = answerOf(outcome);
      const what = answer.type === 'done' ? `done at ${answer.index}` : answer.type;
      this.#trace.push(`${to} -> ${from}: ${what}`);
      this.#network.send({
        from: to,
        to: from,
        content: { type: 'answer', number, attempt, answer },
      });
    });
  }

  /** Runs `run`, and traces only each server's net change. */
  #quietly(run: () => void): void {
    if (this.#isQuiet) return run();
    const before = [...this.servers.values()].map((server) => [server, server.view] as const);
    const start = this.#trace.length;
    this.#isQuiet = true;
    run();
    this.#isQuiet = false;
    const announced = this.#trace.splice(start);
    for (const [server, view] of before) {
      const change = changes(view, server.view);
      if (change !== '') this.#trace.push(`${server.id}: ${change}`);
    }
    this.#trace.push(...announced);
  }
}
