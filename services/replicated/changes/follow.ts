/**
 * Subscribes to the changes of one instance, and delivers each once and in order. Servers in this
 * process push their changes; remote servers are long-polled.
 */
import type { EventObject } from 'xstate';
import type { CallOptions, WatchOptions } from '../../../actors/client/promisingClient.js';
import type { Stream } from '../../../actors/observing/stream.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import type { Clock } from '../../../actors/time/clock.js';
import type {
  InstanceAnswer,
  InstanceChange,
  InstanceChanges,
  InstanceQuery,
  InstanceView,
  OfRelease,
} from '../instanceCommand.js';
import type { Packed } from '../packing/pack.js';
import { unpack } from '../packing/unpack.js';
import { type Cancel, instancesHere, type Update, type Watchable } from './watchable.js';

/**
 * A server, cluster or client that runs replicated machines. A custom connection must forward the
 * three methods to one of those, and may use JSON to do so.
 */
export interface ActorConnection {
  /** The connection's clock. Default: the system clock. */
  readonly clock?: Clock;
  execute(command: never, options?: CallOptions): Promise<InstanceAnswer>;
  query(query: never, options?: ReadOptions): Promise<InstanceView | undefined>;
  /** Resolves with {@link InstanceChanges} for a query with `watch`. */
  watch(query: never, options?: WatchOptions): Promise<unknown>;
}

/** Delay before a rejected watch is retried. The server may have been upgraded by then. */
const askAgainMs = 1_000;

/** The callbacks run in a later event-loop tick, never while entries are being applied. */
export interface Follower {
  take(update: Update): void;
  /** Called when the connection has stopped. No updates follow. */
  lost(error: RaftError): void;
}

export function follow(
  connection: ActorConnection,
  query: InstanceQuery,
  clock: Clock,
  follower: Follower,
): Cancel {
  const news = new News(clock, follower);
  const watchables = watchablesOf(connection, query);
  if (watchables.length === 0) return followFromAfar(connection, query, clock, news);
  const cancels = watchables.map((watchable) =>
    watchable.observe(query.machine, query.key, (update) => news.put(update)),
  );
  const { events$ } = connection as { readonly events$?: Stream<unknown> };
  const stopped = () =>
    news.lose(new RaftError('RAFT_STOPPED', 'notDone', 'the connection of this actor has stopped'));
  const events = events$?.subscribe({ complete: stopped });
  return () => {
    news.end();
    events?.unsubscribe();
    for (const cancel of cancels) cancel();
  };
}

/** Returns the newest state of an instance on the servers in this process, without any request. */
export function knownHere(connection: ActorConnection, query: InstanceQuery): Update | undefined {
  let latest: Update | undefined;
  for (const watchable of watchablesOf(connection, query)) {
    const cancel = watchable.observe(query.machine, query.key, (update) => {
      if (latest === undefined || latest.version < update.version) latest = update;
    });
    cancel();
  }
  return latest;
}

/** Returns the instances of each of the connection's servers that runs in this process. */
function watchablesOf(connection: ActorConnection, query: InstanceQuery): readonly Watchable[] {
  const { servers, propose } = connection as ActorConnection & {
    readonly servers?: ReadonlyMap<string, ActorConnection>;
    readonly propose?: unknown;
  };
  if (servers !== undefined) {
    return [...servers.values()].flatMap((server) => watchablesOf(server, query));
  }
  // A connection without `propose` is a client, which would send the query over the network.
  if (propose === undefined) return [];
  const found: Watchable[] = [];
  const local = { ...query, [instancesHere]: (watchable: Watchable) => found.push(watchable) };
  connection.query(local as never, { consistency: 'local' }).catch(() => {});
  return found;
}

/**
 * Deduplicates the updates from one or more servers by version, and delivers them asynchronously.
 */
class News {
  readonly #clock: Clock;
  readonly #follower: Follower;
  #version = -1;
  #hasBegun = false;
  #waiting: Update[] = [];
  #isOver = false;

  constructor(clock: Clock, follower: Follower) {
    this.#clock = clock;
    this.#follower = follower;
  }

  put(update: Update): void {
    if (this.#isOver || update.version <= this.#version) return;
    this.#version = update.version;
    const { isCompacted, ...rest } = update;
    // Skip updates for an instance that does not exist yet. A new subscriber has missed nothing.
    if (update.state === undefined && !this.#hasBegun) return;
    const told = this.#hasBegun && isCompacted === true ? update : rest;
    this.#hasBegun = update.state !== undefined;
    if (this.#waiting.push(told) === 1) this.#clock.defer(() => this.#deliver());
  }

  /** Reports the end of the connection, after the queued updates. */
  lose(error: RaftError): void {
    this.#clock.defer(() => {
      if (!this.#isOver) this.#follower.lost(error);
    });
  }

  end(): void {
    this.#isOver = true;
  }

  #deliver(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const update of waiting) if (!this.#isOver) this.#follower.take(update);
  }
}

function followFromAfar(
  connection: ActorConnection,
  query: InstanceQuery,
  clock: Clock,
  news: News,
): Cancel {
  const over = new AbortController();
  const { signal } = over;
  let cancelNext: Cancel = () => {};
  const ask = (after?: number) => {
    const { machine, key } = query;
    connection.watch({ machine, key, watch: true, after } as never, { signal }).then(
      (answer) => {
        const changes = answer as InstanceChanges;
        for (const update of updatesOf(changes)) news.put(update);
        if (!signal.aborted) ask(changes.version);
      },
      (error: unknown) => {
        if (signal.aborted) return;
        const isStopped = error instanceof RaftError && error.code === 'RAFT_STOPPED';
        if (isStopped) return news.lose(error);
        cancelNext = clock.schedule(askAgainMs, () => ask(after));
      },
    );
  };
  ask();
  return () => {
    news.end();
    cancelNext();
    over.abort();
  };
}

function updatesOf(answer: InstanceChanges): readonly Update[] {
  const { version, release } = answer;
  const ofRelease = release === undefined ? {} : { release };
  if ('changes' in answer) return answer.changes.map((change) => updateOf(change, ofRelease));
  return [{ version, state: answer.snapshot, emitted: [], isCompacted: true, ...ofRelease }];
}

function updateOf(change: InstanceChange, ofRelease: OfRelease): Update {
  const { version, snapshot: state, emitted = [], rejected } = change;
  const update = { version, state, emitted: emitted.map(eventOf), ...ofRelease };
  if (rejected === undefined) return update;
  const { event, message } = rejected;
  return { ...update, rejected: { event: eventOf(event), error: new Error(message) } };
}

function eventOf(packed: Packed): EventObject {
  return unpack(packed, 'event') as EventObject;
}
