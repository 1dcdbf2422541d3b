/**
 * Reads a feed of changes from all groups; see `reads/feeds/readFeed.ts`.
 *
 * Each group has at most one request in flight, so a group that is down holds up no other, and a
 * slow reader holds one page for each group. A page counts only if it continues the present
 * positions of its shards, which the page of another group may have advanced during a move.
 * Each group's leader is told what the caller has processed (`feedProgress.ts`).
 */
import { RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { backoffMs, scheduleRetry, sleep } from '../../../actors/time/retry.js';
import { shardCount } from '../model/state/shardMapping.js';
import {
  formatCursor,
  isSamePosition,
  type Position,
  parseCursor,
} from '../reads/feeds/feedCursor.js';
import type { FeedQuery, FeedStatus, GroupPage, WireChange } from '../reads/feeds/readFeed.js';
import { FeedProgress } from './feedProgress.js';
import type { FeedOptions, FeedPage } from './feedTypes.js';
import { type ActorConnection, groupsOf } from './followChanges.js';
import { sendRequest } from './sendRequest.js';

interface Group {
  readonly progress: FeedProgress;
  /** Set from the start of a request until its response has been handled. */
  request?: AbortController | undefined;
  /** The latest page, if it has left no change behind. */
  caughtUp?: Pick<GroupPage, 'shards' | keyof FeedStatus> | undefined;
  /** The error of the latest request. */
  error?: unknown;
}

type Response = { readonly group: Group } & (
  | { readonly page: GroupPage; readonly from: readonly Position[] }
  | { readonly error: unknown }
);

type WirePage = Omit<FeedPage<never>, 'changes'> & { readonly changes: readonly WireChange[] };

export class FeedReader {
  readonly #connection: ActorConnection;
  readonly #options: FeedOptions & { readonly limit: number };
  readonly #clock: Clock;
  readonly #positions: Position[];
  readonly #groups = new Map<string, Group>();
  readonly #responses: Response[] = [];
  #wake = (): void => {};

  constructor(connection: ActorConnection, options: FeedOptions & { readonly limit: number }) {
    this.#connection = connection;
    this.#options = options;
    this.#clock = connection.clock ?? systemClock();
    this.#positions = parseCursor(options.cursor);
  }

  async *pages(): AsyncGenerator<WirePage, void> {
    const { signal } = this.#options;
    const onAbort = (): void => this.#wake();
    let last = { cursor: formatCursor(this.#positions), isCurrent: false };
    signal?.addEventListener('abort', onAbort);
    try {
      for (;;) {
        await this.#askGroups(last.cursor);
        if (this.#responses.length === 0 && !signal?.aborted)
          await new Promise<void>((resolve) => (this.#wake = resolve));
        signal?.throwIfAborted();
        const changes = this.#accept(this.#responses.shift()!);
        const next = { cursor: formatCursor(this.#positions), isCurrent: this.#isCurrent };
        if (next.cursor === last.cursor && (last.isCurrent || !next.isCurrent)) continue;
        last = next;
        yield { changes, ...next };
      }
    } finally {
      signal?.removeEventListener('abort', onAbort);
      for (const group of this.#groups.values()) leave(group, 'the feed has ended');
    }
  }

  get #isCurrent(): boolean {
    const groups = [...this.#groups.values()];
    return new Set(groups.flatMap(({ caughtUp }) => caughtUp?.shards ?? [])).size === shardCount;
  }

  /** Reports the cursor that the caller has processed, and asks each group that has no request. */
  async #askGroups(cursor: string): Promise<void> {
    const connections = await groupsOf(this.#connection);
    const knownNames = this.#connection.groupNames?.();
    const names = connections.map((_, n) => knownNames?.[n] ?? String(n));
    for (const [name, group] of this.#groups) {
      if (names.includes(name)) continue;
      leave(group, 'the group has left');
      this.#groups.delete(name);
    }
    for (const [n, name] of names.entries()) {
      const group = this.#groups.get(name) ?? {
        progress: new FeedProgress(this.#options.machine, this.#clock),
      };
      this.#groups.set(name, group);
      group.progress.report(connections[n]!, cursor);
      if (group.request !== undefined) continue;
      group.request = new AbortController();
      void this.#ask(group, connections[n]!, group.request.signal);
    }
  }

  async #ask(group: Group, connection: ActorConnection, signal: AbortSignal): Promise<void> {
    const { machine, limit } = this.#options;
    try {
      if (group.caughtUp)
        await group.progress.idleUntil(this.#awaitChange(connection, group.caughtUp, signal));
      else if (group.error !== undefined && !isStopped(group.error))
        await sleep(this.#clock, backoffMs('unavailable'), signal);
      await group.progress.registered;
      signal.throwIfAborted();
      const from = [...this.#positions];
      const query: FeedQuery = { feed: 'page', of: machine, limit, cursor: formatCursor(from) };
      const page = await sendRequest<GroupPage>(connection, 'query', query, { signal });
      this.#responses.push({ group, page, from });
    } catch (error) {
      if (signal.aborted) return;
      this.#responses.push({ group, error });
    }
    this.#wake();
  }

  /** The wait is short while shards are missing, because no change announces a new group. */
  async #awaitChange(
    connection: ActorConnection,
    known: FeedStatus,
    ended: AbortSignal,
  ): Promise<void> {
    const query: FeedQuery = { feed: 'wait', of: this.#options.machine, head: known.head };
    const watch = new AbortController();
    const [{ signal }, end] = [watch, () => watch.abort('the wait has ended')];
    const cancelTimer = this.#isCurrent
      ? undefined
      : scheduleRetry(this.#clock, 'unavailable', end);
    ended.addEventListener('abort', end);
    try {
      let status = known;
      while (status.fingerprint === known.fingerprint && !signal.aborted)
        status = (await connection.watch(query as never, { signal })) as FeedStatus;
    } catch (error) {
      // The read that follows reports a lasting error.
      if (!isStopped(error)) await sleep(this.#clock, backoffMs('unavailable'), signal);
    }
    cancelTimer?.();
  }

  /** Advances the positions, and returns the changes. Throws if a retry cannot help. */
  #accept(response: Response): readonly WireChange[] {
    const { group } = response;
    const previousError = group.error;
    group.request = group.caughtUp = group.error = undefined;
    if ('error' in response) {
      assertTemporary(response.error, previousError);
      group.error = response.error;
      return [];
    }
    const { shards, cursor, changes, head, fingerprint, hasMore, expiry } = response.page;
    if (expiry !== undefined) {
      const message = `the cursor has expired: ${expiry}; start over without a cursor`;
      throw new RaftError('RAFT_CURSOR_EXPIRED', 'notDone', message);
    }
    if (!shards.every((it) => isSamePosition(response.from[it]!, this.#positions[it]))) return [];
    const positions = parseCursor(cursor);
    for (const shard of shards) this.#positions[shard] = positions[shard]!;
    if (!hasMore) group.caughtUp = { shards, head, fingerprint };
    return changes;
  }
}

function leave({ request, progress }: Group, reason: string): void {
  request?.abort(reason);
  progress.stop();
}

function isStopped(error: unknown): boolean {
  return (Object(error) as Partial<RaftError>).code === 'RAFT_STOPPED';
}

function assertTemporary(error: unknown, previousError: unknown): void {
  const { outcome = 'done' } = Object(error) as Partial<RaftError>;
  // The connection to a replaced group stops too, but the next request then gets a new one.
  const hasEnded = isStopped(error) && isStopped(previousError);
  if (outcome === 'done' || hasEnded) throw error;
}
