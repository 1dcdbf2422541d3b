/** The cluster of a golden script: its servers, clients and message delivery. */
import type { SnapshotContent } from '../../../actors/applying/snapshotContent.js';
import type { clientMachine } from '../../../machines/client/client.js';
import type { Call } from '../../../machines/client/clientContext.js';
import type { server as serverMachine } from '../../../machines/server.js';
import { noSnapshot } from '../../../machines/state/context.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Settings } from '../../../machines/state/settings.js';
import { configurationEntry, entry, members } from '../../../testSupport/charts/script.js';
import type { ServerSetup } from '../../../testSupport/charts/serverHarness.js';
import { type ClientPacket, GoldenClient, responseOf } from './goldenClient.js';
import { GoldenNetwork, type MessageSelection, type Packet } from './goldenNetwork.js';
import { GoldenServer, type ServerEnvironment, type SharedTime } from './goldenServer.js';
import { describeChanges } from './goldenTrace.js';

export interface GoldenMachines {
  readonly server: typeof serverMachine;
  readonly client: typeof clientMachine;
}

/** Maximum number of steps for `settle`. */
const messagesMax = 2_000;

export class GoldenCluster {
  readonly machines: GoldenMachines;
  readonly servers = new Map<ServerId, GoldenServer>();
  readonly clients = new Map<string, GoldenClient>();
  readonly time: SharedTime = { nowMs: 0 };
  readonly network = new GoldenNetwork();
  #settings: Partial<Settings> = {};
  readonly #snapshots = new Map<number, SnapshotContent>();
  readonly #trace: string[] = [];
  #isQuiet = false;

  constructor(machines: GoldenMachines) {
    this.machines = machines;
  }

  /** Returns the trace lines since the last call. */
  takeTrace(): readonly string[] {
    return this.#trace.splice(0);
  }

  // ---- servers and clients

  bootstrap(count: number, settings: Partial<Settings>): void {
    this.#settings = { trailingEntriesMax: 0, ...settings };
    const ids = Array.from({ length: count }, (_, index) => `S${index + 1}`);
    for (const id of ids) this.servers.set(id, this.#serverOf(id, ids, { term: 1, log: [1] }));
  }

  /** Replaces a server with one that starts from this log, term and vote. */
  setServerState(id: ServerId, setup: ServerSetup & { readonly log: readonly number[] }): void {
    this.server(id);
    this.servers.set(id, this.#serverOf(id, [...this.servers.keys()], setup));
  }

  /** Creates a server with an empty log, which can be added to the cluster. */
  addEmptyServer(id: ServerId): void {
    const emptyState = { term: 0, log: [], snapshot: noSnapshot };
    this.servers.set(id, this.#serverOf(id, [], emptyState));
  }

  server(id: string): GoldenServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new Error(`there is no server ${id}`);
    if (!server.isUp) throw new Error(`${id} is down`);
    return server;
  }

  client(id: string): GoldenClient {
    const existing = this.clients.get(id);
    if (existing !== undefined) return existing;
    const client = new GoldenClient(id, {
      client: this.machines.client,
      time: this.time,
      send: (content) => this.network.send({ from: id, to: undefined, content }),
      announce: (line) => void this.#trace.push(line),
    });
    this.clients.set(id, client);
    return client;
  }

  restart(id: ServerId): void {
    const server = this.servers.get(id);
    if (server?.isUp !== false) throw new Error(`${id} is not down`);
    server.restarts();
  }

  // ---- messages

  /** Delivers the messages in flight from `from` to `to`, or to any recipient. */
  deliver(from: string, to: string | undefined, selection: MessageSelection): void {
    for (const packet of this.network.take(from, to, selection)) this.#deliverPacket(packet, to);
  }

  /** Delivers all messages that are in flight now, but not those that they cause. */
  deliverAll(): void {
    for (const packet of this.network.takeAll()) this.#deliverPacket(packet);
  }

  /** Delivers the last delivered message of a link again. */
  deliverAgain(from: string, to: string): void {
    this.#deliverPacket(this.network.lastDelivery(from, to), to);
  }

  drop(from: string, to: string | undefined, selection: MessageSelection): void {
    for (const { content, to: recipient } of this.network.take(from, to, selection)) {
      this.#trace.push(
        `${content.type} from ${from}${recipient ? ` to ${recipient}` : ''} is lost`,
      );
    }
  }

  /**
   * Delivers messages and completes writes among these servers until nothing is left. Their
   * messages to other servers are lost. The trace shows only each server's net change.
   */
  settle(ids: readonly ServerId[]): void {
    this.#quietly(() => {
      for (let count = 0; this.#stepOnce(ids); count++) {
        if (count === messagesMax) throw new Error('they do not settle');
      }
    });
  }

  /** Elects the first of these servers, and lets all of them learn its commit index. */
  elect(ids: readonly ServerId[]): void {
    this.#quietly(() => {
      const first = this.server(ids[0]!);
      first.step({ type: 'timer.election' });
      this.settle(ids);
      first.step({ type: 'timer.heartbeat' });
      this.settle(ids);
    });
  }

  // ---- internals

  #serverOf(
    id: ServerId,
    voters: readonly ServerId[],
    { log, ...setup }: ServerSetup & { readonly log: readonly number[] },
  ): GoldenServer {
    const entries = log.map((term, index) => {
      if (index === 0) return configurationEntry(1, term, members(voters));
      return entry(index + 1, term, new Uint8Array(0));
    });
    const environment: ServerEnvironment = {
      machine: this.machines.server,
      time: this.time,
      snapshots: this.#snapshots,
      send: (to, content) => this.network.send({ from: id, to, content }),
      trace: (line) => {
        if (!this.#isQuiet) this.#trace.push(line);
      },
      announce: (line) => void this.#trace.push(line),
    };
    return new GoldenServer(
      { id, voters, settings: this.#settings, ...setup, entries },
      environment,
    );
  }

  /** Completes one write or delivers one message among these servers. False if none is left. */
  #stepOnce(ids: readonly ServerId[]): boolean {
    const servers = ids.map((id) => this.server(id));
    const withPendingWrite = servers.find(({ disk }) => disk.pendingWrites.length > 0);
    const withPendingChunk = servers.find(({ disk }) => disk.chunk !== undefined);
    if (withPendingWrite !== undefined) withPendingWrite.saveWrites();
    else if (withPendingChunk !== undefined) withPendingChunk.storeChunk();
    else {
      const packet = this.network.takeOldest(
        ({ from, to }) => ids.includes(from) && to !== undefined && this.servers.has(to),
      );
      if (packet === undefined) return false;
      if (ids.includes(packet.to!)) this.#deliverPacket(packet);
    }
    return true;
  }

  #deliverPacket(packet: Packet, recipient?: string): void {
    const { from, content } = packet;
    const to = packet.to ?? recipient;
    if (to === undefined) throw new Error(`a call goes to a server: deliver ${from} S1`);
    this.network.noteDelivery(packet, to);
    if (content.type === 'answer') this.client(to).receive(content);
    else if (content.type === 'call') this.#handleCall(from, to, content);
    else if (this.servers.get(to)?.isUp) this.server(to).receives(content);
  }

  #handleCall(
    from: string,
    to: string,
    { number, attempt, call }: ClientPacket & { call: Call },
  ): void {
    const { kind, ...rest } = call;
    if (kind === 'query') throw new Error('queries are reads: read S1');
    this.server(to).propose({ kind, ...rest }, (outcome) => {
      const answer = responseOf(outcome);
      const summary = answer.type === 'done' ? `done at ${answer.index}` : answer.type;
      this.#trace.push(`${to} -> ${from}: ${summary}`);
      this.network.send({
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
      const change = describeChanges(view, server.view);
      if (change !== '') this.#trace.push(`${server.id}: ${change}`);
    }
    this.#trace.push(...announced);
  }
}
