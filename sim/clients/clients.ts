/**
 * Issues the client requests of a run and records their outcomes in the history. Clients without a
 * session send each request once, directly to a server that considers itself leader. Clients with a
 * session use the production `SessionClient`. No client waits for a response before sending its
 * next request.
 */

import { jsonCodec } from '../../actors/applying/stateMachine.js';
import type { EntryOutcome } from '../../actors/outcome.js';
import { proposal } from '../../machines/state/entry.js';
import type { CommandId } from '../law.js';
import type { EventSource } from '../observer.js';
import { draw, purposes } from '../random.js';
import { type LoadItem, sessionClientsFrom } from '../schedule.js';
import { leaderOf, type SimulatedServer } from '../simulatedServer.js';
import { type Operation, pendingOperation, recordResult } from './operation.js';
import { SessionClients, type SessionClientsOptions } from './sessionClients.js';

export interface ClientsOptions<C, R> extends Omit<SessionClientsOptions, 'servers'> {
  readonly seed: number;
  readonly servers: readonly SimulatedServer<C, R>[];
}

export class Clients<C, R> {
  readonly history: Operation<C, R>[] = [];
  readonly #options: ClientsOptions<C, R>;
  readonly #sessions: SessionClients;
  #acknowledgedIndex = 0;

  constructor(options: ClientsOptions<C, R>) {
    this.#options = options;
    this.#sessions = new SessionClients({ ...options, servers: options.servers.length });
  }

  request({ client, command, query, abortAfterMs, stop, server: number }: LoadItem<C>): void {
    if (stop === true) {
      if (client >= sessionClientsFrom) this.#sessions.stop(client);
      return;
    }
    const calledMs = this.#options.clock.nowMs;
    const kind = command === undefined ? 'query' : 'command';
    const input = (command === undefined ? query : command) as C | undefined;
    const operation = pendingOperation<C, R>({ client, kind, input, called: calledMs });
    this.history.push(operation);
    this.#options.tracer.requested(this.history.length - 1, operation);
    if (client >= sessionClientsFrom) return this.#requestInSession(operation, abortAfterMs);
    const server =
      number === undefined ? this.#pickServer(client, calledMs) : this.#options.servers[number];
    if (server?.actor?.snapshot === undefined) this.#complete(operation, 'notDone');
    else if (command === undefined) this.#read(server, operation);
    else this.#propose(server, operation, command);
  }

  /** Marks the operations that were pending in a dead process as `unknown`. */
  markUnknown(operations: readonly Operation<C, R>[]): void {
    for (const operation of operations) this.#complete(operation, 'unknown');
  }

  stop(): void {
    this.#sessions.stopAll();
  }

  /** The pending operations and client shutdowns, except those that wait for a paused server. */
  get unsettled(): readonly Operation[] {
    const onPausedServers = new Set(
      this.#options.servers.flatMap((server) => (server.isPaused ? [...server.waiting] : [])),
    );
    const pendingOperations = this.history.filter(
      (operation) => operation.returned === undefined && !onPausedServers.has(operation),
    );
    return [...pendingOperations, ...this.#sessions.pendingShutdowns];
  }

  /** Picks the server for a request: usually the newest leader, but 25 % of the time any leader. */
  #pickServer(client: number, at: number): SimulatedServer<C, R> | undefined {
    const { seed, servers } = this.#options;
    const leaders = servers.filter((server) => server.actor?.isLeader);
    const randomBits = draw(seed, purposes.client, client, at);
    return randomBits % 4 === 0 ? leaders[(randomBits >>> 8) % leaders.length] : leaderOf(servers);
  }

  #propose(server: SimulatedServer<C, R>, operation: Operation<C, R>, command: C): void {
    server.waiting.add(operation);
    this.#options.tracer.timeline.record('proposal', {
      server: server.number,
      operation: this.history.lastIndexOf(operation),
    });
    const commandIds: CommandId[] = [];
    const settle = (outcome: EntryOutcome) =>
      server.whenRunning(() => this.#onProposalSettled(server, operation, commandIds, outcome));
    const position = server.actor!.propose(proposal('command', jsonCodec.encode(command)), settle);
    if ('refusal' in position) settle({ type: 'notDone', reason: position.reason });
    else commandIds.push(position);
  }

  #onProposalSettled(
    server: SimulatedServer<C, R>,
    operation: Operation<C, R>,
    commandIds: readonly CommandId[],
    outcome: EntryOutcome,
  ): void {
    if (!server.waiting.delete(operation)) return;
    const { type } = outcome;
    const index = type === 'done' ? outcome.index : undefined;
    const result = type === 'done' ? outcome : undefined;
    const outcomeType = type === 'notDone' || type === 'unknown' ? type : 'done';
    this.#complete(operation, outcomeType, result, index);
    const { client } = operation;
    this.#options.observer.client({
      type: 'settled',
      client,
      names: commandIds,
      index,
      outcome: outcomeType,
    });
  }

  #requestInSession(operation: Operation<C, R>, abortAfterMs: number | undefined): void {
    const { client, kind, input } = operation;
    const knownIndices = this.#highestIndices();
    this.#sessions.request(client, { kind, input, abortAfterMs }, (outcome, value, index) => {
      // A request that threw has no index, and no result.
      const hasResult = index !== undefined;
      this.#complete(operation, outcome, hasResult ? { value } : undefined, index);
      // A query that threw has no log index, so it cannot be checked for being a stale read.
      if (kind === 'command' || index === undefined) return;
      this.#reportRead({ number: client, id: `client ${client}` }, index, knownIndices);
    });
  }

  #read(server: SimulatedServer<C, R>, operation: Operation<C, R>): void {
    const knownIndices = this.#highestIndices();
    server.waiting.add(operation);
    const onReadReady = (rejection: string | undefined) => {
      if (!server.waiting.delete(operation)) return;
      if (rejection !== undefined) return this.#complete(operation, 'notDone');
      const query = jsonCodec.encode(operation.input);
      const result = tryQuery(() => server.actor!.stateMachine.query?.(query));
      this.#complete(operation, 'done', result);
      this.#reportRead(server, server.actor!.lastApplied, knownIndices);
    };
    server.actor!.read((rejection) => server.whenRunning(() => onReadReady(rejection)));
  }

  #complete(operation: Operation<C, R>, outcome: Operation['outcome'], result?: Result, index = 0) {
    operation.returned = this.#options.clock.nowMs;
    operation.outcome = outcome;
    if (result !== undefined) recordResult(operation, result.value as R);
    this.#options.tracer.settled(this.history.lastIndexOf(operation), operation);
    if (outcome !== 'done' || operation.kind !== 'command') return;
    this.#acknowledgedIndex = Math.max(this.#acknowledgedIndex, index);
  }

  #highestIndices(): readonly [acknowledged: number, committed: number] {
    let committed = 0;
    for (const { actor } of this.#options.servers) {
      committed = Math.max(committed, actor?.snapshot?.context.commitIndex ?? 0);
    }
    return [this.#acknowledgedIndex, committed];
  }

  #reportRead(
    source: EventSource,
    seenIndex: number,
    knownIndices: readonly [acknowledged: number, committed: number],
  ): void {
    this.#options.observer.ask(source, (watch) =>
      watch.readAnswered?.(source.id, seenIndex, ...knownIndices),
    );
  }
}

/** What an operation returned. One that threw has no result. */
interface Result {
  readonly value: unknown;
}

function tryQuery(query: () => unknown): Result | undefined {
  try {
    return { value: query() };
  } catch {
    return undefined;
  }
}
