/**
 * The clients of a multi-group run. They follow redirects, and cache which group owns each part of
 * the data. The cache may become stale.
 */
import { type Codec, jsonCodec } from '../../actors/applying/stateMachine.js';
import { type OutcomeCallback, SessionClient } from '../../actors/client/sessionClient.js';
import type { Clock } from '../../actors/time/clock.js';
import type { CallOutcome } from '../../machines/client/clientContext.js';
import { ClientPort } from '../clients/clientPort.js';
import { simulatedClientSettings } from '../clients/sessionClients.js';
import type { Operation } from '../run.js';
import type { Simulation } from '../simulation.js';
import { exactClock } from '../time/exactClock.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { GroupLoadItem } from './groupsSchedule.js';

export interface GroupClientOptions {
  /** A unique client number, which is also the key for the client's random draws. */
  readonly client: number;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly clock: Clock;
  /** The groups' codec. Default: JSON. */
  readonly codec?: Codec | undefined;
  /**
   * The client counts as located at the server with this number in each group. That server's
   * network faults also affect the client; see {@link ClientPort}.
   */
  readonly beside?: number | undefined;
  /** The request timeout, in ms. */
  readonly timeoutMs: number;
  /** Whether the client is currently partitioned from a group. */
  readonly isCutOff?: ((group: string) => boolean) | undefined;
}

/**
 * Sends requests to several groups, on behalf of a user or a server. It uses one production session
 * client for each group.
 */
export class GroupClient {
  readonly #options: GroupClientOptions;
  readonly #sessions = new Map<string, SessionClient>();

  constructor(options: GroupClientOptions) {
    this.#options = options;
  }

  /**
   * Sends one request, and returns a function that aborts it. If the state machine throws, the
   * error is passed to `done` like any other outcome.
   */
  send(group: string, kind: 'command' | 'query', request: unknown, done: OutcomeCallback) {
    const session = this.#sessions.get(group) ?? this.#createSession(group);
    this.#sessions.set(group, session);
    const { codec = jsonCodec } = this.#options;
    const requestId = session.submit(kind, codec.encode(request), this.#options.timeoutMs, done);
    return () => session.abort(requestId);
  }

  #createSession(group: string): SessionClient {
    const { client, groups, clock, beside, isCutOff = () => false } = this.#options;
    const simulation = groups.get(group);
    if (simulation === undefined) throw new RangeError(`${group}: there is no such group`);
    const { network, clock: virtualClock } = simulation.surroundings;
    const link = { clock: virtualClock, network, sending: () => {}, moved: () => {} };
    const port = new ClientPort({ client, servers: simulation.servers.length, beside, ...link });
    return new SessionClient({
      port: {
        // While the client is cut off from the group, it gets no response and keeps retrying.
        request: (call, done) => {
          if (!isCutOff(group)) port.request(call, (response) => isCutOff(group) || done(response));
        },
      },
      clock,
      settings: simulatedClientSettings,
    });
  }
}

/** Routing rules: how clients find the group that serves a request. */
export interface Directions {
  /**
   * Returns the data partition that a command or query accesses. Each partition belongs to one
   * group.
   */
  partOf(request: unknown): number | string;
  /**
   * Interprets a redirect. Returns the group to try next, an empty string to retry the same group,
   * or undefined if the outcome is not a redirect.
   */
  whereInstead(outcome: CallOutcome): string | undefined;
}

/** The delay before retrying the same group, in virtual ms. */
const retryDelayMs = 5;
/** The timeout of one request, in virtual ms. */
const timeoutMs = 1_500;
/** A client stops following redirects after this time, in virtual ms. */
const redirectTimeoutMs = 3_000;

export interface GroupClientsOptions {
  readonly clock: VirtualClock;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly directions: Directions;
  /** The group that a client tries when it does not know which group owns the partition. */
  readonly first: string;
}

interface RoutingClient {
  readonly client: GroupClient;
  readonly owners: Map<number | string, string>;
}

export class GroupClients<C, R> {
  readonly history: Operation<C, R>[] = [];
  redirected = 0;
  readonly #options: GroupClientsOptions;
  readonly #clients = new Map<number, RoutingClient>();

  constructor(options: GroupClientsOptions) {
    this.#options = options;
  }

  /** Issues a request. Calls `done` with the recorded operation and the client's raw outcome. */
  request(
    { client: id, command, query, group, abortAfterMs }: Omit<GroupLoadItem<C>, 'at'>,
    done: (operation: Operation<C, R>, outcome: CallOutcome) => void = () => {},
  ): void {
    const { clock, directions, first } = this.#options;
    const { client, owners } = this.#clientOf(id);
    const kind = command === undefined ? 'query' : 'command';
    const input = (command ?? query) as C;
    const calledMs = clock.nowMs;
    const operation: Operation<C, R> = {
      client: id,
      kind,
      input,
      called: calledMs,
      outcome: 'unknown',
    };
    if (group === undefined) this.history.push(operation);
    const dataPartition = directions.partOf(input);
    let abort = () => {};
    const sendTo = (target: string): void => {
      abort = client.send(target, kind, input, (outcome) => {
        const redirect = group === undefined ? directions.whereInstead(outcome) : undefined;
        if (
          redirect === undefined ||
          clock.nowMs - calledMs > (abortAfterMs ?? redirectTimeoutMs)
        ) {
          if (group === undefined && redirect === undefined) owners.set(dataPartition, target);
          recordOutcome(operation, outcome, redirect !== undefined, clock.nowMs);
          return done(operation, outcome);
        }
        this.redirected++;
        clock.schedule(redirect === '' ? retryDelayMs : 0, () => sendTo(redirect || target));
      });
    };
    sendTo(group ?? owners.get(dataPartition) ?? first);
    if (abortAfterMs !== undefined) clock.schedule(abortAfterMs, () => abort());
  }

  get unsettled(): readonly Operation<C, R>[] {
    return this.history.filter(({ returned }) => returned === undefined);
  }

  #clientOf(id: number): RoutingClient {
    let routingClient = this.#clients.get(id);
    if (routingClient !== undefined) return routingClient;
    const { clock, groups } = this.#options;
    const client = new GroupClient({ client: id, groups, clock: exactClock(clock), timeoutMs });
    routingClient = { client, owners: new Map() };
    this.#clients.set(id, routingClient);
    return routingClient;
  }
}

function recordOutcome<C, R>(
  operation: Operation<C, R>,
  outcome: CallOutcome,
  isRedirected: boolean,
  nowMs: number,
): void {
  operation.returned = nowMs;
  if (isRedirected) operation.outcome = 'notDone';
  else operation.outcome = outcome.type === 'threw' ? 'done' : outcome.type;
  if (outcome.type === 'done' && !isRedirected) {
    operation.output = jsonCodec.decode(outcome.bytes) as R;
  }
}
