/**
 * A promise-based connection to all groups of a sharded state machine, while groups join and leave.
 * `connect`, `serveMachines` and `ShardedClient` differ only in where their groups come from.
 */

import { copyValue } from '../../../../../actors/basics/copyValue.js';
import type { CallOptions, WatchOptions } from '../../../../../actors/client/asyncClient.js';
import { knownRequestOptions } from '../../../../../actors/client/asyncClient.js';
import { sendInEnvelope } from '../../../../../actors/client/envelope.js';
import type { RaftError } from '../../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../../actors/server.js';
import type { Clock } from '../../../../../actors/time/clock.js';
import { assertKnownOptions, pickOptions } from '../../../../../machines/basics/knownOptions.js';
import { type ShardConnection, shardsAt } from '../moveShards.js';
import { MachineRouter, type MachineRouterOptions } from './machineRouter.js';
import { OwnerLoader } from './ownerLoader.js';
import { promiseOf, type RequestKind, type RoutedCall, type Settled } from './routedCall.js';

export interface Groups {
  names(): readonly string[];
  /** Returns a group's connection. For a group that has left, any other will redirect. */
  connectionTo(name: string): ShardConnection<any>;
  /** Returns a promise if the group is unknown, and resolves it after an attempt to find it. */
  discover?(name: string): Promise<void> | undefined;
  /** Whether a group whose connection has stopped would get another connection. */
  isReplaced?(name: string): boolean;
}

type GroupMethods = Partial<
  Record<RequestKind, (request: unknown, options?: ReadOptions) => Promise<unknown>>
>;

export class RoutedConnection<C, R, Q, A> {
  readonly clock: Clock;
  readonly owners: OwnerLoader;
  readonly router: MachineRouter<C, R, Q, A>;
  readonly #groups: Groups;
  #statusError: unknown = new Error('there is no group');

  constructor(
    groups: Groups,
    options: Omit<MachineRouterOptions<C, R, Q>, 'routingTable' | 'send'>,
  ) {
    this.clock = options.clock;
    this.#groups = groups;
    this.owners = new OwnerLoader({
      groups: () => groups.names(),
      queryStatus: (group, done) =>
        void shardsAt(groups.connectionTo(group), options.codec).then(done, (error: unknown) => {
          this.#statusError = error;
          done(undefined);
        }),
      clock: this.clock,
    });
    const { routingTable } = this.owners;
    this.router = new MachineRouter({ ...options, routingTable, send: this.#send.bind(this) });
  }

  groupNames(): readonly string[] {
    return this.#groups.names();
  }

  connections(): readonly ShardConnection<any>[] {
    return this.#groups.names().map((name) => this.#groups.connectionTo(name));
  }

  execute(command: C, options?: CallOptions): Promise<R> {
    return this.#call('execute', command, options);
  }

  query(query: Q, options?: ReadOptions): Promise<A> {
    return this.#call('query', query, options);
  }

  watch(query: Q, options?: WatchOptions): Promise<A> {
    return this.#call('watch', query, options);
  }

  /** Starts an operation of `router` once the owners of the shards are known. */
  run<T>(start: (done: (outcome: Settled<T>) => void) => void): Promise<T> {
    return promiseOf((done) =>
      this.owners.whenLoaded((isLoaded) => {
        if (!isLoaded) return done({ error: this.#statusError });
        try {
          start(done);
        } catch (error) {
          done({ error });
        }
      }),
    );
  }

  #call<T>(kind: RequestKind, request: C | Q, options: ReadOptions | undefined): Promise<T> {
    // A group's connection must not apply the envelope again.
    const inner = options && pickOptions(options, knownRequestOptions);
    // The request is encoded only when it leaves its queue, and again after each redirect.
    return sendInEnvelope(request, options, (it) =>
      promiseOf<T>((done) => {
        assertKnownOptions(kind, options, knownRequestOptions);
        this.#submit(this.router.createCall(kind, copyValue(it), done, inner));
      }),
    );
  }

  #submit(call: RoutedCall): void {
    this.owners.whenLoaded((isLoaded) => {
      if (isLoaded) return this.router.submit(call);
      const mayWait = call.hasOwnDeadline && failureOf(this.#statusError).code === 'RAFT_TIMEOUT';
      if (!mayWait) call.settle({ error: this.#statusError });
      else if (call.checkOpen(this.clock.monotonicMs())) this.#submit(call);
    });
  }

  #send(
    group: string,
    kind: RequestKind,
    request: unknown,
    done: (outcome: Settled) => void,
    options?: ReadOptions,
  ): void {
    this.#request(group, kind, request, options).then(
      (value) => done({ value }),
      (error: unknown) => {
        const { code, outcome } = failureOf(error);
        // The group may have been removed, so that its shards are elsewhere.
        if (code === 'RAFT_TIMEOUT' || code === 'RAFT_STOPPED') this.owners.reload();
        const hasLeft = code === 'RAFT_STOPPED' && this.#groups.isReplaced?.(group) === true;
        if (hasLeft && (kind !== 'execute' || outcome === 'notDone'))
          this.#send(group, kind, request, done, options);
        else done({ error });
      },
    );
  }

  async #request(
    group: string,
    kind: RequestKind,
    request: unknown,
    options: ReadOptions | undefined,
  ): Promise<unknown> {
    const discovery = this.#groups.discover?.(group);
    if (discovery !== undefined) await discovery;
    const connection: GroupMethods = this.#groups.connectionTo(group);
    if (connection[kind] === undefined)
      throw new TypeError(`the connection to group ${group} has no ${kind} method`);
    return await connection[kind](request, options);
  }
}

function failureOf(error: unknown): Partial<RaftError> {
  return Object(error) as Partial<RaftError>;
}
