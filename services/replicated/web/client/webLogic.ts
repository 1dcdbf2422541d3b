/** The XState actor logic of one instance, for a client that reaches it over HTTP. */

import type {
  ActorLogic,
  AnyActorScope,
  AnyStateMachine,
  EmittedFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
} from 'xstate';
import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import type { RaftError } from '../../../../actors/raftError.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { checkCallOptions } from '../../client/checkOptions.js';
import { withClusterTime } from '../../client/clusterTime.js';
import {
  type EventOptions,
  eventFieldsOf,
  type NoSnapshot,
  type RemovedSnapshot,
} from '../../client/eventOptions.js';
import {
  type ActorSelf,
  eventAsSent,
  failureUpdate,
  ProxyActors,
  type ProxyUpdate,
  reportRejection,
  withoutError,
} from '../../client/proxyLogic.js';
import type { CompactedEvent, RejectedEvent } from '../../client/replicatedLogic.js';
import { ResultCalls, type ResultOptions } from '../../client/resultCall.js';
import { copyPacked, type Packed, pack, unpack } from '../../model/packing/pack.js';
import type { OfType, ReplyTo } from '../../step/messages/reply.js';
import { type Address, idOf, type VisibleChange, type VisibleState } from '../protocol.js';
import type { HttpChannel } from './httpChannel.js';
import type { Subscriptions } from './subscriptions.js';
import { type SubmitResult, timeoutMsMax, type WebSender } from './webSender.js';
import {
  type AnyWebSnapshot,
  emptySnapshot,
  type PartialContext,
  snapshotBeforeStart,
  snapshotOf,
  stateOf,
  type WebSnapshot,
  withFailure,
} from './webSnapshot.js';

export interface WebCallOptions {
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the call including retries, in ms (default 30,000). */
  readonly timeoutMs?: number | undefined;
}

export interface WebExecuteOptions<Id extends string | undefined = string | undefined>
  extends WebCallOptions {
  /**
   * An idempotency key of 1 to 128 characters. A call with an id that this user has sent to this
   * instance before is not applied again, and has the outcome of the first call. It has no
   * `snapshot` if the instance has been removed since. Another event under the same id is rejected
   * with the reason `idReused`. Ids are kept for `idKeptMs`. Default: a random id, which covers
   * only the retries of this call.
   */
  readonly id?: Id | undefined;
}

/** Actor logic for `createActor` and `@xstate/react`. Its methods reject with a `RaftError`. */
export interface WebLogic<M extends AnyStateMachine, Context = PartialContext<M>>
  extends Omit<
    ActorLogic<
      WebSnapshot<M, Context>,
      EventFromLogic<M>,
      InputFrom<M> | undefined,
      any,
      EmittedFrom<M> | RejectedEvent | CompactedEvent
    >,
    'start'
  > {
  /** Creates the instance with this input, unless it already exists. */
  start(
    options?: { readonly input?: InputFrom<M> } & WebExecuteOptions<undefined>,
  ): Promise<{ readonly snapshot: WebSnapshot<M, Context>; readonly created: boolean }>;
  /** A call with an `id` has no `snapshot` if it is repeated after its instance was removed. */
  start(
    options?: { readonly input?: InputFrom<M> } & WebExecuteOptions,
  ): Promise<{ readonly snapshot: WebSnapshot<M, Context> | undefined; readonly created: boolean }>;
  /** Called by XState when an actor starts. */
  start(snapshot: WebSnapshot<M, Context>, scope: AnyActorScope): void;
  /**
   * Sends an event, and resolves when it is applied. Rejects if no transition takes it. The event
   * creates a missing instance only if the user may `start` it, and never a workflow. If the user
   * may not read the instance, the snapshot is empty and its `exists` is undefined.
   */
  execute<
    Type extends string,
    HasSnapshot extends boolean = true,
    Id extends string | undefined = undefined,
  >(
    event: EventFromLogic<M> & OfType<Type>,
    options?: WebExecuteOptions<Id> & EventOptions<HasSnapshot>,
  ): Promise<{
    readonly snapshot: WebSnapshot<M, Context> | NoSnapshot<HasSnapshot> | RemovedSnapshot<Id>;
    readonly handled: boolean;
    readonly reply?: ReplyTo<EventFromLogic<M>, Type>;
  }>;
  /**
   * Waits until the instance is final, and resolves with that snapshot. It needs the permission to
   * read. Rejects with the reason `failed`, `ended` or `missing`, and has no time limit by default.
   */
  result(options?: ResultOptions): Promise<WebSnapshot<M, Context> & { readonly status: 'done' }>;
  /**
   * Reads the instance linearizably. Rejects with the reason `missing` for a workflow that has not
   * been started, and `ended` for an instance that has finished and was removed. For any other
   * missing instance, `exists` is false, and the state is the initial one of `chart`, or empty.
   */
  read(options?: WebCallOptions): Promise<WebSnapshot<M, Context>>;
}

export interface ClientServices {
  readonly channel: HttpChannel;
  readonly subscriptions: Subscriptions;
  readonly queue: WebSender;
  readonly whenFailed: 'end' | 'wait';
}

interface PendingEvents {
  count: number;
  onDrained?: (() => void) | undefined;
}

const callTimeoutMs = 30_000;

export class WebProxy {
  readonly #parts: ClientServices;
  readonly #address: Address;
  readonly #chart: AnyStateMachine | undefined;
  readonly #pending = new WeakMap<ActorSelf, PendingEvents>();
  readonly #results: ResultCalls;

  constructor(parts: ClientServices, address: Address, chart: AnyStateMachine | undefined) {
    this.#parts = parts;
    this.#address = address;
    this.#chart = chart;
    this.#results = new ResultCalls(
      idOf(address),
      parts.channel.clock,
      async (after, signal) => {
        const state = await parts.subscriptions.waitForEnd(address, after, signal);
        return state && this.#snapshotOrEmpty(state, false);
      },
      (signal) => this.#read({ signal }),
    );
  }

  /** Returns the XState actor logic. `clientId` lets React tell different clients' logic apart. */
  logic(clientId: string): object {
    const actors = new ProxyActors({
      address: idOf(this.#address),
      follow: (_, onUpdate, input) => this.#follow(input, onUpdate),
      send: (self, event) => this.#send(self, event),
      drain: (self, _, done) => this.#drain(self, done),
    });
    // React's hooks replace their actor when `config` changes, and restore it from the old one.
    const config = `${clientId} ${idOf(this.#address)}`;
    return {
      config,
      transition: actors.transition.bind(actors),
      getInitialSnapshot: (scope: AnyActorScope, input: unknown) => {
        actors.keepInput(scope, input);
        return this.#initialSnapshot();
      },
      // XState calls `start` with a snapshot and a scope. Users call it with options.
      start: (options?: object, scope?: AnyActorScope) =>
        scope?.self === undefined ? this.#start(options) : actors.start(scope.self),
      getPersistedSnapshot: (snapshot: AnyWebSnapshot) => ({
        instance: idOf(this.#address),
        state: stateOf(snapshot),
      }),
      restoreSnapshot: (persisted: object) => this.#restore(persisted),
      execute: (event: EventObject, options?: WebExecuteOptions) => this.#execute(event, options),
      result: (options?: ResultOptions) => this.#results.call(options),
      read: (options?: WebCallOptions) => this.#read(options),
    };
  }

  async #read(options: WebCallOptions = {}): Promise<AnyWebSnapshot> {
    checkCallOptions('read', options);
    const { channel } = this.#parts;
    const request = { op: 'read', ...this.#address, strict: true } as const;
    const { state } = (await channel.call(request, withTimeout(options))).response;
    if (state !== undefined) return this.#snapshotOrEmpty(state, false);
    const initial = snapshotBeforeStart(this.#chart, this.#address.key);
    return withClusterTime(initial, channel.clusterNowMs);
  }

  #snapshotOrEmpty(state: VisibleState | undefined, exists: false | undefined): AnyWebSnapshot {
    if (state === undefined) return emptySnapshot(exists, this.#chart);
    const snapshot = snapshotOf(copyPacked(state), this.#chart);
    return withClusterTime(snapshot, this.#parts.channel.clusterNowMs);
  }

  /**
   * A repeated call has no state if its instance has been removed. The client also repeats a call
   * without an `id`, whose type promises a snapshot, so that call gets an empty one.
   */
  #snapshotAfter(
    { state, isMissing }: SubmitResult,
    id: string | undefined,
  ): AnyWebSnapshot | undefined {
    if (isMissing && id !== undefined) return undefined;
    return this.#snapshotOrEmpty(state, isMissing && false);
  }

  #initialSnapshot(): AnyWebSnapshot {
    const latest = this.#parts.subscriptions.latest(this.#address);
    return withoutError(this.#snapshotOrEmpty(latest?.state, latest && false));
  }

  /** Restores a snapshot from `read` (possibly via JSON) or from `getPersistedSnapshot`. */
  #restore(persisted: object): AnyWebSnapshot {
    if ('matches' in persisted) return withoutError(persisted as AnyWebSnapshot);
    const { instance, state } = persisted as { instance?: string; state?: VisibleState };
    const ownState = instance === idOf(this.#address) ? state : undefined;
    const restored = instance === undefined ? stateOf(persisted as AnyWebSnapshot) : ownState;
    return restored
      ? withoutError(this.#snapshotOrEmpty(restored, false))
      : this.#initialSnapshot();
  }

  async #start({ input, id, ...options }: { readonly input?: unknown } & WebExecuteOptions = {}) {
    checkCallOptions('start', options);
    const start = input === undefined ? {} : { input: packCopy(input, 'input') };
    const submission = { start, events: [], id };
    const result = await this.#parts.queue.submit(this.#address, submission, withTimeout(options));
    const snapshot = this.#snapshotAfter(result, id);
    if (snapshot && result.after !== undefined)
      this.#results.onStarted({ version: result.after, snapshot });
    return { snapshot, created: result.created };
  }

  async #execute(event: EventObject, { id, ...options }: WebExecuteOptions & EventOptions = {}) {
    checkCallOptions('execute', options);
    if (Reflect.get(options, 'until') !== undefined)
      throw new TypeError("a page cannot pass until: 'reply'; make that call in your server");
    const submission = { events: [packCopy(event, 'event')], id, ...eventFieldsOf(options) };
    const result = await this.#parts.queue.submit(this.#address, submission, withTimeout(options));
    const [outcome = { handled: false }] = result.outcomes;
    if (!('handled' in outcome)) throw outcome;
    const { handled, reply } = outcome;
    return {
      ...(!submission.omitsState && { snapshot: this.#snapshotAfter(result, id) }),
      handled,
      ...(reply !== undefined && { reply: unpack(reply, 'reply') }),
    };
  }

  #send(self: ActorSelf, event: EventObject): void {
    const json = JSON.stringify(pack(event, 'event'));
    const pending = this.#pending.get(self) ?? { count: 0 };
    this.#pending.set(self, pending);
    this.#parts.queue.send(this.#address, json, (error) => {
      if (error !== undefined)
        reportRejection(self, idOf(this.#address), eventAsSent(event, json), error);
      if (--pending.count === 0) pending.onDrained?.();
    });
    pending.count++;
  }

  #drain(self: ActorSelf, done: () => void): boolean {
    const pending = this.#pending.get(self);
    if (pending === undefined || pending.count === 0) return false;
    pending.onDrained = done;
    return true;
  }

  /** Subscribes to the instance. If `input` is given, also creates the instance if needed. */
  #follow(input: unknown, onUpdate: (update: ProxyUpdate) => void): Cancel {
    let isCancelled = false;
    let hasExisted = false;
    let unsubscribe: Cancel = () => {};
    const fail = (error: unknown) => {
      if (!isCancelled) onUpdate(failureUpdate(error));
    };
    let initial: Promise<void> | undefined;
    // The actor of a missing instance shows what `read` returns, and stays empty if that rejects.
    const showInitial = async (): Promise<void> => {
      const snapshot = await this.#read({ timeoutMs: timeoutMsMax }).catch(() => undefined);
      if (snapshot && isOfMissing(snapshot) && !hasExisted && !isCancelled)
        onUpdate({ emitted: [], snapshot: () => snapshot });
    };
    const onChange = (change: VisibleChange, isCompacted: boolean) => {
      if (change.state === undefined && hasExisted) {
        return fail(new Error(`${idOf(this.#address)} was removed`));
      }
      hasExisted = change.state !== undefined;
      if (!hasExisted && input === undefined && this.#chart) initial ??= showInitial();
      onUpdate(this.#updateOf(change, isCompacted && hasExisted));
    };
    const subscribe = (onError: (error: RaftError) => void) => {
      if (isCancelled) return;
      unsubscribe = this.#parts.subscriptions.add(this.#address, { onChange, onError });
    };
    if (input === undefined) subscribe(fail);
    else {
      // The app may allow reading only once the instance exists, so retry after it has started.
      subscribe(() => void started.then(() => subscribe(fail), fail));
      const started = this.#start({ input, timeoutMs: timeoutMsMax });
      started.catch(fail);
    }
    return () => {
      isCancelled = true;
      unsubscribe();
    };
  }

  #updateOf(change: VisibleChange, isCompacted: boolean): ProxyUpdate {
    const events = copyPacked(change.emitted ?? []).map(
      (event) => unpack(event, 'event') as EventObject,
    );
    try {
      const received = this.#snapshotOrEmpty(change.state, false);
      const snapshot = this.#parts.whenFailed === 'wait' ? withFailure(received) : received;
      return {
        emitted: isCompacted ? [{ type: '@compacted' }] : events,
        // An actor that was given the result of `read` keeps it while the instance is missing.
        snapshot: (before) => (isOfMissing(before) && isOfMissing(snapshot) ? before : snapshot),
      };
    } catch (error) {
      return failureUpdate(error);
    }
  }
}

function isOfMissing(snapshot: object): boolean {
  return (snapshot as AnyWebSnapshot).exists === false;
}

function withTimeout({ signal, timeoutMs = callTimeoutMs }: CallOptions) {
  if (timeoutMs > 0 && timeoutMs <= timeoutMsMax) return { signal, timeoutMs };
  throw new RangeError(`timeoutMs: ${timeoutMs} is not from 1 to ${timeoutMsMax}`);
}

/** Encodes a copy of a value, because the caller may change the original while it is queued. */
function packCopy(value: unknown, name: string): Packed {
  return copyPacked(pack(value, name));
}
