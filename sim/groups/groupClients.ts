/** The clients of a multi-group run. Each uses the production router with its own routing table. */
import { type Codec, jsonCodec } from '../../actors/applying/stateMachine.js';
import { type OutcomeCallback, SessionClient } from '../../actors/client/sessionClient.js';
import type { Clock } from '../../actors/time/clock.js';
import type { CallOutcome } from '../../machines/client/clientContext.js';
import type { ShardObjection } from '../../services/platform/sharding/shardable/shardable.js';
import { RoutingTable } from '../../services/platform/sharding/shards/routing/routingTable.js';
import { ShardRouter } from '../../services/platform/sharding/shards/routing/shardRouter.js';
import { ClientPort } from '../clients/clientPort.js';
import { type Operation, pendingOperation, recordResult } from '../clients/operation.js';
import { simulatedClientSettings } from '../clients/sessionClients.js';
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
   * The client is treated as running on the same machine as the server with this number in each
   * group. That server's network faults also affect the client; see {@link ClientPort}.
   */
  readonly colocatedWith?: number | undefined;
  /** The request timeout, in ms. */
  readonly timeoutMs: number;
  /** @internal The group of the server that uses this client, if a server does. */
  readonly caller?: string;
  /** Whether the client is currently partitioned from a group. */
  readonly isCutOff?: ((group: string) => boolean) | undefined;
}

/** Sends requests on behalf of a user or a server, through one real session client per group. */
export class GroupClient {
  readonly #options: GroupClientOptions;
  readonly #sessions = new Map<string, SessionClient>();

  constructor(options: GroupClientOptions) {
    this.#options = options;
  }

  /** Sends a request, and returns an abort function. `done` also receives state machine errors. */
  send(group: string, kind: 'command' | 'query', request: unknown, done: OutcomeCallback) {
    const session = this.#sessions.get(group) ?? this.#createSession(group);
    this.#sessions.set(group, session);
    const { codec = jsonCodec, client, groups, timeoutMs, caller } = this.#options;
    const { timeline } = groups.get(group)!;
    const endCall = timeline.beginCall({ client, timeoutMs, caller });
    const requestId = session.submit(kind, codec.encode(request), timeoutMs, (outcome) => {
      endCall(outcome);
      done(outcome);
    });
    return () => session.abort(requestId);
  }

  #createSession(group: string): SessionClient {
    const { client, groups, clock, colocatedWith, isCutOff = () => false } = this.#options;
    const simulation = groups.get(group);
    if (simulation === undefined) throw new RangeError(`${group}: there is no such group`);
    const { network, clock: virtualClock } = simulation.surroundings;
    const servers = simulation.servers.length;
    const port = new ClientPort({ client, servers, colocatedWith, clock: virtualClock, network });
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
  /** Returns the partition that a request accesses. Each partition belongs to one group. */
  partOf(request: unknown): number | string;
  /**
   * Returns the group that an outcome redirects to, or undefined if it is not a redirect. An empty
   * string means that the client should retry in the same group.
   */
  whereInstead(outcome: CallOutcome): string | undefined;
}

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

interface Call {
  readonly input: unknown;
  /** The number of the data partition, which the router treats as a shard. */
  readonly shard: number;
  /** Aborts the attempt in flight. */
  abort: () => void;
}

interface CallResult {
  readonly outcome: CallOutcome;
  readonly redirect: ShardObjection | undefined;
}

interface RoutingClient {
  readonly client: GroupClient;
  readonly router: ShardRouter<Call, CallResult>;
}

export class GroupClients<C, R> {
  readonly history: Operation<C, R>[] = [];
  readonly #options: GroupClientsOptions;
  readonly #clients = new Map<number, RoutingClient>();
  readonly #shardByPartition = new Map<number | string, number>();

  constructor(options: GroupClientsOptions) {
    this.#options = options;
  }

  /** Issues a request. Calls `done` with the recorded operation and the client's raw outcome. */
  request(
    { client: id, command, query, group, abortAfterMs }: Omit<GroupLoadItem<C>, 'at'>,
    done: (operation: Operation<C, R>, outcome: CallOutcome) => void = () => {},
  ): void {
    const { clock } = this.#options;
    const { client, router } = this.#clientOf(id);
    const kind = command === undefined ? 'query' : 'command';
    const input = (command === undefined ? query : command) as C;
    const operation = pendingOperation<C, R>({ client: id, kind, input, called: clock.nowMs });
    const call: Call = { input, shard: this.#shardOf(input), abort: () => {} };
    const finish = ({ outcome, redirect }: CallResult) => {
      recordOutcome(operation, outcome, redirect !== undefined, clock.nowMs);
      done(operation, outcome);
    };
    if (group === undefined) {
      this.history.push(operation);
      router.route({
        kind: kind === 'command' ? 'execute' : 'query',
        message: call,
        shards: [call.shard],
        done: finish,
        timeoutMs: abortAfterMs,
      });
    } else {
      call.abort = client.send(group, kind, input, (outcome) =>
        finish({ outcome, redirect: undefined }),
      );
    }
    if (abortAfterMs !== undefined) clock.schedule(abortAfterMs, () => call.abort());
  }

  get unsettled(): readonly Operation<C, R>[] {
    return this.history.filter(({ returned }) => returned === undefined);
  }

  #shardOf(request: unknown): number {
    const partition = this.#options.directions.partOf(request);
    const shard = this.#shardByPartition.get(partition) ?? this.#shardByPartition.size;
    this.#shardByPartition.set(partition, shard);
    return shard;
  }

  #clientOf(id: number): RoutingClient {
    const existing = this.#clients.get(id);
    if (existing !== undefined) return existing;
    const { groups, directions, first } = this.#options;
    const clock = exactClock(this.#options.clock);
    const client = new GroupClient({ client: id, groups, clock, timeoutMs });
    const router = new ShardRouter<Call, CallResult>({
      routingTable: new RoutingTable({ defaultGroup: () => first }),
      clock,
      timeoutMs: redirectTimeoutMs,
      send(group, { kind, message: call }, done) {
        const { input, shard } = call;
        call.abort = client.send(
          group,
          kind === 'execute' ? 'command' : 'query',
          input,
          (outcome) => {
            const to = directions.whereInstead(outcome);
            const why = to === '' ? 'busy' : 'moved';
            done({ outcome, redirect: to === undefined ? undefined : { why, shard, to } });
          },
        );
      },
      redirectOf: ({ redirect }) => redirect,
    });
    this.#clients.set(id, { client, router });
    return { client, router };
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
    recordResult(operation, jsonCodec.decode(outcome.bytes) as R);
  }
}
