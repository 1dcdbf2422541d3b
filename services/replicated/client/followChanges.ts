/**
 * Delivers an instance's changes once and in order. A server in this process pushes them; a remote
 * server is long-polled.
 */

import type { EventObject } from 'xstate';
import { copyValue } from '../../../actors/basics/copyValue.js';
import type { CallOptions, WatchOptions } from '../../../actors/client/asyncClient.js';
import { withEnvelope } from '../../../actors/client/envelope.js';
import type { Stream } from '../../../actors/observing/stream.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import type { Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import { type Packed, unpack } from '../model/packing/pack.js';
import { unpackError } from '../model/packing/packedState.js';
import { decodeRejection, encodeRejection } from '../model/rejectionCodec.js';
import type {
  InstanceChange,
  InstanceChanges,
  InstanceQuery,
  Rejected,
  VersionTag,
} from '../model/state/instanceCommand.js';
import { PatchReader } from '../reads/changes/statePatches.js';
import {
  type InstanceUpdate,
  localInstances,
  type Unsubscribe,
  type Watchable,
} from '../reads/changes/watchable.js';

/**
 * A server, cluster or client that runs replicated machines. A custom connection must forward
 * `execute`, `query` and `watch` to such a server, cluster or client. It may serialize the calls as
 * JSON.
 */
export interface ActorConnection {
  /** The connection's clock. Default: the system clock. */
  readonly clock?: Clock;
  /** @internal Whether actors show a state that their chart lacks, instead of failing. */
  readonly isTolerant?: boolean;
  /** @internal Whether commands go straight to one group, which accepts a batch in their place. */
  readonly isDirect?: boolean;
  /** Applies an event to an instance, and resolves with an `InstanceResult`. */
  execute(command: never, options?: CallOptions): Promise<any>;
  /** Reads an instance. Resolves with an `InstanceView`, or undefined if it does not exist. */
  query(query: never, options?: ReadOptions): Promise<any>;
  /** Long-polls for an instance's changes, and resolves with {@link InstanceChanges}. */
  watch(query: never, options?: WatchOptions): Promise<unknown>;
  /** Returns a connection to each group. Only a connection to sharded machines has this method. */
  connections?(): readonly unknown[] | Promise<readonly unknown[]>;
  /** @internal The names of the groups, in the order of `connections`. */
  groupNames?(): readonly string[];
}

export async function groupsOf(connection: ActorConnection): Promise<readonly ActorConnection[]> {
  return ((await connection.connections?.()) ?? [connection]) as readonly ActorConnection[];
}

/** Receives an instance's updates in a later event-loop tick, never while entries are applied. */
export interface Subscriber {
  onUpdate(update: InstanceUpdate): void;
  /** Called if the first response says that the instance does not exist. */
  onMissing?(): void;
  onStopped(error: RaftError): void;
}

export function subscribeToInstance(
  connection: ActorConnection,
  query: InstanceQuery,
  clock: Clock,
  subscriber: Subscriber,
): Unsubscribe {
  const queue = new UpdateQueue(clock, subscriber);
  const watchables = localWatchables(connection, query);
  if (watchables.length === 0) return longPoll(connection, query, clock, queue);
  const unsubscribers = watchables.map((watchable) =>
    watchable.observe(query.machine, query.key, (update) => queue.putShared(update)),
  );
  const { events$ } = connection as { readonly events$?: Stream<unknown> };
  const onComplete = () =>
    queue.fail(
      new RaftError('RAFT_STOPPED', 'notDone', 'the connection of this actor has stopped'),
    );
  const events = events$?.subscribe({ complete: onComplete });
  return () => {
    queue.close();
    events?.unsubscribe();
    for (const cancel of unsubscribers) cancel();
  };
}

/** Returns the newest state of an instance on the servers in this process, without any request. */
export function localStateOf(
  connection: ActorConnection,
  query: InstanceQuery,
): InstanceUpdate | undefined {
  let latest: InstanceUpdate | undefined;
  for (const watchable of localWatchables(connection, query)) {
    const cancel = watchable.observe(query.machine, query.key, (update) => {
      if (latest === undefined || latest.version < update.version) latest = update;
    });
    cancel();
  }
  return copyValue(latest);
}

/** Returns a `Watchable` for each server in this process that the connection reaches. */
function localWatchables(connection: ActorConnection, query: InstanceQuery): readonly Watchable[] {
  const { servers, propose } = connection as ActorConnection & {
    readonly servers?: ReadonlyMap<string, ActorConnection>;
    readonly propose?: unknown;
  };
  if (servers !== undefined) {
    return [...servers.values()].flatMap((server) => localWatchables(server, query));
  }
  // A connection without `propose` is a client, which would send the query over the network.
  if (propose === undefined) return [];
  const watchables: Watchable[] = [];
  const localQuery = {
    ...query,
    [localInstances]: (watchable: Watchable) => watchables.push(watchable),
  };
  connection.query(localQuery as never, { consistency: 'local' }).catch(() => {});
  return watchables;
}

/** Deduplicates updates from one or more servers by version, and defers their delivery. */
class UpdateQueue {
  readonly #clock: Clock;
  readonly #subscriber: Subscriber;
  #revision = -1;
  #instanceExists = false;
  #pendingUpdates: InstanceUpdate[] = [];
  #isClosed = false;

  constructor(clock: Clock, subscriber: Subscriber) {
    this.#clock = clock;
    this.#subscriber = subscriber;
  }

  /** Queues a copy of an update that a local server also gives to other subscribers. */
  putShared(update: InstanceUpdate): void {
    if (update.version <= this.#revision) return;
    const { rejected, ...copy } = copyValue(update);
    if (rejected === undefined) return this.put(copy);
    const error = watcherErrorOf(encodeRejection(rejected.error));
    this.put({ ...copy, rejected: { event: rejected.event, error } });
  }

  put(update: InstanceUpdate): void {
    if (this.#isClosed || update.version <= this.#revision) return;
    if (this.#revision < 0 && update.state === undefined) this.#reportMissing();
    this.#revision = update.version;
    // Skip updates for an instance that does not exist yet. Clear `isCompacted` (changes were
    // skipped) on the first update, because a new subscriber has missed nothing.
    if (update.state === undefined && !this.#instanceExists) return;
    const queuedUpdate = this.#instanceExists ? update : withoutCompaction(update);
    this.#instanceExists = update.state !== undefined;
    if (this.#pendingUpdates.push(queuedUpdate) === 1) this.#clock.defer(() => this.#deliver());
  }

  /** Delivers the queued updates, and then reports that the connection has stopped. */
  fail(error: RaftError): void {
    this.#clock.defer(() => {
      if (!this.#isClosed) this.#subscriber.onStopped(error);
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  #reportMissing(): void {
    this.#clock.defer(() => {
      if (!this.#isClosed) this.#subscriber.onMissing?.();
    });
  }

  #deliver(): void {
    const pending = this.#pendingUpdates;
    this.#pendingUpdates = [];
    for (const update of pending) if (!this.#isClosed) this.#subscriber.onUpdate(update);
  }
}

function withoutCompaction(update: InstanceUpdate): InstanceUpdate {
  const { isCompacted: _, ...rest } = update;
  return rest;
}

function longPoll(
  connection: ActorConnection,
  query: InstanceQuery,
  clock: Clock,
  queue: UpdateQueue,
): Unsubscribe {
  const abortController = new AbortController();
  const { signal } = abortController;
  const reader = new PatchReader();
  let cancelRetry: Unsubscribe = () => {};
  const poll = (after?: number): void => {
    const { machine, key } = query;
    const options = withEnvelope({ signal, keepOpen: true }, reader.envelope());
    connection.watch({ machine, key, watch: true, after } as never, options).then(
      (response) => {
        const changes = response as InstanceChanges;
        const updates = updatesOf(changes);
        for (const update of updates) queue.put(update);
        const pollAgain = () => signal.aborted || poll(changes.version);
        // An actor unsubscribes when it gets a final state, so a poll before that would be wasted.
        if (updates.at(-1)?.state?.status === 'done') clock.defer(pollAgain);
        else pollAgain();
      },
      (error: unknown) => {
        if (signal.aborted) return;
        const isStopped = error instanceof RaftError && error.code === 'RAFT_STOPPED';
        if (isStopped) return queue.fail(error);
        // The server may have been upgraded by the time of the retry.
        cancelRetry = scheduleRetry(clock, 'background', () => poll(after));
      },
    );
  };
  poll();
  return () => {
    queue.close();
    cancelRetry();
    // The default reason is an exception with a stack, which costs as much as a step.
    abortController.abort('the subscription has ended');
  };
}

function updatesOf(response: InstanceChanges): readonly InstanceUpdate[] {
  const { version: revision, release: machinesVersion, awaitsMigration } = response;
  const versionTag =
    machinesVersion === undefined
      ? {}
      : { release: machinesVersion, ...(awaitsMigration && { awaitsMigration }) };
  if ('changes' in response) return response.changes.map((change) => updateOf(change, versionTag));
  return [
    { version: revision, state: response.snapshot, emitted: [], isCompacted: true, ...versionTag },
  ];
}

function updateOf(change: InstanceChange, versionTag: VersionTag): InstanceUpdate {
  const { version: revision, snapshot: state, emitted = [], rejected } = change;
  const update = { version: revision, state, emitted: emitted.map(unpackEvent), ...versionTag };
  if (rejected === undefined) return update;
  const { event, message, ...details } = rejected;
  const error = watcherErrorOf({ ...details, error: message });
  return { ...update, rejected: { event: unpackEvent(event), error } };
}

/** A watcher has made no call, so its error has the name and code of the machine's own. */
function watcherErrorOf(rejected: Rejected): Error {
  const { message, origin, reason, cause } = decodeRejection(rejected);
  return Object.assign(unpackError({ ...rejected.cause, message }), { origin, reason, cause });
}

function unpackEvent(packed: Packed): EventObject {
  return unpack(packed, 'event') as EventObject;
}
