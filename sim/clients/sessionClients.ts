/**
 * Runs the simulated clients that use sessions. Each is a production `SessionClient`, and is
 * connected to one server at a time.
 */

import { jsonCodec } from '../../actors/applying/stateMachine.js';
import { SessionClient } from '../../actors/client/sessionClient.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ForwardRequest } from '../../actors/transport/transport.js';
import type { clientMachine } from '../../machines/client/client.js';
import {
  type CallOutcome,
  type ClientSettings,
  defaultClientSettings,
} from '../../machines/client/clientContext.js';
import type { OutcomeType } from '../../machines/state/outcome.js';
import type { CommandId, ObservedClientEvent } from '../law.js';
import type { Network } from '../network/network.js';
import type { Observer } from '../observer.js';
import { exactClock } from '../time/exactClock.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Tracer } from '../tracer.js';
import { ClientPort } from './clientPort.js';
import { type Operation, pendingOperation } from './operation.js';

/** Retries and timeouts are shorter than in production, since a simulation lasts seconds. */
export const simulatedClientSettings: ClientSettings = {
  ...defaultClientSettings,
  patienceMs: 300,
  retryMaxMs: 80,
};
const timeoutMs = 1_500;

/** Receives a request's outcome. `index` is a command's log index, or the index a read saw. */
export type OutcomeCallback = (outcome: OutcomeType, value?: unknown, index?: number) => void;

interface TrackedClient {
  readonly session: SessionClient;
  /** The ids under which each pending command was sent, keyed by its encoded bytes. */
  readonly commandIds: Map<Uint8Array, CommandId[]>;
}

export interface SessionClientsOptions {
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly servers: number;
  readonly observer: Observer;
  readonly tracer: Tracer;
  /** Overrides of {@link simulatedClientSettings}. */
  readonly settings?: Partial<ClientSettings> | undefined;
  /** Replaces the client statechart. */
  readonly machine?: typeof clientMachine | undefined;
}

export interface SessionRequest {
  readonly kind: 'command' | 'query';
  readonly input: unknown;
  /** The client aborts the request after this time, in virtual ms. */
  readonly abortAfterMs?: number | undefined;
}

export class SessionClients {
  readonly #options: SessionClientsOptions;
  readonly #clock: Clock;
  readonly #clients: TrackedClient[] = [];
  readonly #pendingShutdowns = new Set<Operation>();

  constructor(options: SessionClientsOptions) {
    this.#options = options;
    this.#clock = exactClock(options.clock);
  }

  request(clientNumber: number, request: SessionRequest, done: OutcomeCallback): void {
    const { kind, input, abortAfterMs } = request;
    const { clock, observer, tracer } = this.#options;
    const client = (this.#clients[clientNumber] ??= this.#newClient(clientNumber));
    const bytes = jsonCodec.encode(input);
    const commandIds: CommandId[] = [];
    client.commandIds.set(bytes, commandIds);
    const endCall = tracer.timeline.beginCall({ client: clientNumber, timeoutMs });
    const call = client.session.submit(kind, bytes, timeoutMs, (outcome) => {
      endCall(outcome);
      client.commandIds.delete(bytes);
      if (kind === 'command') observer.client(settledEvent(clientNumber, commandIds, outcome));
      if (outcome.type === 'done') done('done', jsonCodec.decode(outcome.bytes), outcome.index);
      else done(outcome.type === 'threw' ? 'done' : outcome.type);
    });
    if (abortAfterMs === undefined) return;
    clock.schedule(abortAfterMs, () => client.session.abort(call));
  }

  /** Stops a client, even one that has never sent a request. Idempotent. */
  stop(clientNumber: number): void {
    const client = (this.#clients[clientNumber] ??= this.#newClient(clientNumber));
    const calledMs = this.#options.clock.nowMs;
    const request = { kind: 'command', input: 'stop' } as const;
    const stop = pendingOperation({ client: clientNumber, ...request, called: calledMs });
    this.#pendingShutdowns.add(stop);
    client.session.stop(() => this.#pendingShutdowns.delete(stop));
  }

  stopAll(): void {
    // The array is sparse, and `forEach` skips its holes.
    this.#clients.forEach((_client, clientNumber) => {
      this.stop(clientNumber);
    });
  }

  /** The client shutdowns that are still in progress, represented as pending operations. */
  get pendingShutdowns(): readonly Operation[] {
    return [...this.#pendingShutdowns];
  }

  #newClient(clientNumber: number): TrackedClient {
    const { clock, network, servers, observer, machine } = this.#options;
    const settings = { ...simulatedClientSettings, ...this.#options.settings };
    const commandIds = new Map<Uint8Array, CommandId[]>();
    const port = new ClientPort({
      client: clientNumber,
      servers,
      clock,
      network,
      onSend: (request) => recordCommandId(commandIds.get(request.bytes), request),
      onFailover: () => observer.client({ type: 'moved', client: clientNumber }),
    });
    return {
      session: new SessionClient({ port, clock: this.#clock, settings, machine }),
      commandIds,
    };
  }
}

/** Returns the event that tells the invariants the outcome of a session client's command. */
export function settledEvent(
  client: number,
  commandIds: readonly CommandId[],
  outcome: CallOutcome,
): ObservedClientEvent {
  return {
    type: 'settled',
    client,
    names: commandIds,
    outcome: outcome.type === 'threw' ? 'done' : outcome.type,
    index: outcome.type === 'done' ? outcome.index : undefined,
  };
}

function recordCommandId(commandIds: CommandId[] | undefined, request: ForwardRequest): void {
  const { kind, sessionId, sequence } = request;
  const isSameId = (id: CommandId) =>
    'sessionId' in id && id.sessionId === sessionId && id.sequence === sequence;
  if (kind === 'command' && commandIds?.some(isSameId) === false)
    commandIds.push({ sessionId, sequence });
}
