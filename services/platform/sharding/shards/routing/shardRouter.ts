/**
 * The shard router: sends each request to the group that owns the request's shards. The Redis front
 * end, `ShardedClient`, the simulator's clients and the lab's clerks all use it. Each supplies the
 * transport and the encoding of redirects; the router knows neither.
 *
 * A group rejects a request for shards that it does not serve, without any effect, so a retry is
 * safe. The router follows MOVED at once, and backs off on TRYAGAIN, for at most `timeoutMs`. It
 * retries nothing else: a command whose outcome is unknown is never sent again.
 *
 * A request for shards that have just started migrating goes to the destination group. There the
 * request usually enters the log after the entry that delivers the shards. The request therefore
 * need not wait for the source group to finish the move.
 *
 * Parts:
 * - `routingTable.ts`: the cache of owners.
 * - `shardSequencer.ts`: per-shard order and batching, for `execute`.
 * - `machineRouter.ts`: the router for any `Shardable`, with transactions and consistent reads.
 * - `routedCall.ts`: the deadline and the abort signal of one of its calls.
 * - `groupQueue.ts`: refuses its commands under overload.
 * - `routedConnection.ts`: that router with promises, on a changing set of groups.
 *
 * Invariant: commands given to `execute` that share a shard take effect in submission order,
 * wherever the shard moves.
 */

import type { Clock } from '../../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../../actors/time/retry.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import type { RoutingTable } from './routingTable.js';
import type { ShardRequest } from './shardRequest.js';
import { type Batching, ShardSequencer } from './shardSequencer.js';

/** Maximum backoff before a retry, in ms. */
const backoffMaxMs = 50;

/**
 * The longest wait before a request for a migrating shard is retried, in ms. The local status may
 * still show the migration by then, but it can be stale if this server lags behind its leader.
 */
const localStatusTtlMs = 20;

/**
 * For this many ms after a move begins, requests go straight to its destination. If the move takes
 * longer, the destination may be down, and a command sent there would have an unknown outcome.
 */
const directSendWindowMs = 100;

/** Number of consecutive redirects after which a request backs off. */
const redirectsBeforeBackoff = 4;

export interface ShardRouterOptions<M, O> {
  readonly routingTable: RoutingTable;
  readonly clock: Clock;
  /** How long a request is retried after its first redirect, in ms. */
  readonly timeoutMs: number;
  /** Whether a request is retried beyond `timeoutMs`, because `send` will end it in time. */
  readonly hasOwnDeadline?: (message: M) => boolean;
  /** Sends a request to one group, and calls `done` once. */
  readonly send: (group: string, request: ShardRequest<M, O>, done: (outcome: O) => void) => void;
  readonly redirectOf: (outcome: O) => ShardObjection | undefined;
  /**
   * Annotates a final outcome with the group that produced it. `wasRedirected` says whether a
   * concurrent request for the same shards may have gone to another group.
   */
  readonly annotate?: (outcome: O, group: string, wasRedirected: boolean) => O;
  /** Returns the outcome of a request that timed out. Default: the last redirect itself. */
  readonly timedOut?: (redirect: ShardObjection) => O;
  /**
   * Handles a request whose shards appear to belong to several groups. By default, the request goes
   * to the owner of its first shard.
   */
  readonly runAcrossGroups?: (request: ShardRequest<M, O>, tableVersion: number) => void;
  /** How commands are batched into log entries. By default, each command gets its own entry. */
  readonly batching?: Batching<M, O> | undefined;
  /** Called after the commands of an event-loop tick have been sent. */
  readonly flush?: () => void;
}

interface RoutedRequest<M, O> {
  readonly request: ShardRequest<M, O>;
  /** The routing table's version when the request was submitted. */
  readonly tableVersion: number;
  /** When the request was first redirected or first sent to a migration's destination. */
  firstRedirectMs: number | undefined;
  hops: number;
  /** The time of the request's latest rejection, in monotonic ms. */
  rejectedMs: number;
  retryAtMs: number;
}

export class ShardRouter<M, O> {
  readonly #options: ShardRouterOptions<M, O>;
  readonly #sequencer: ShardSequencer<M, O>;
  #retryQueue: RoutedRequest<M, O>[] = [];

  constructor(options: ShardRouterOptions<M, O>) {
    const { routingTable, clock, batching, flush } = options;
    this.#options = options;
    this.#sequencer = new ShardSequencer({
      router: this,
      groupOf: (shard) => {
        const group = routingTable.groupOf(shard);
        return routingTable.isMoving(shard) ? undefined : group;
      },
      shardCount: routingTable.shardCount,
      batching,
      flush,
      clock,
    });
  }

  /** Runs a command after earlier commands on the same shards. `shards` is a non-empty set. */
  execute(command: M, shards: readonly number[], done: (outcome: O) => void): void {
    this.#sequencer.submit(command, shards, done);
  }

  /** Sends a request immediately. If it is redirected, later requests may overtake it. */
  route(request: ShardRequest<M, O>): void {
    this.#sendToOwner({
      request,
      tableVersion: this.#options.routingTable.version,
      firstRedirectMs: undefined,
      hops: 0,
      rejectedMs: 0,
      retryAtMs: 0,
    });
  }

  #sendToOwner(routed: RoutedRequest<M, O>): void {
    const { request } = routed;
    const { shards } = request;
    const { routingTable, runAcrossGroups, send } = this.#options;
    const group = routingTable.groupOf(shards[0]!);
    if (routingTable.isMoving(shards[0]!) && this.#tryDestination(routed)) return;
    for (let index = 1; index < shards.length; index++) {
      if (routingTable.cachedGroupOf(shards[index]!) === group) continue;
      if (request.onRedirect !== undefined) return request.onRedirect();
      if (runAcrossGroups !== undefined) return runAcrossGroups(request, routed.tableVersion);
    }
    send(group, request, (outcome) => this.#onOutcome(routed, group, outcome));
  }

  /** Sends a request to the destination of a move that just began. Returns false if it cannot. */
  #tryDestination(routed: RoutedRequest<M, O>): boolean {
    const destination = this.#destinationOf(routed.request);
    if (destination === undefined) return false;
    const { clock, send, redirectOf } = this.#options;
    routed.firstRedirectMs ??= clock.monotonicMs();
    send(destination, routed.request, (outcome) => {
      const redirect = redirectOf(outcome);
      if (redirect === undefined) this.#onOutcome(routed, destination, outcome);
      else this.#retryLater(routed, { ...redirect, why: 'busy' }, outcome);
    });
    return true;
  }

  #destinationOf({ shards, onRedirect }: ShardRequest<M, O>): string | undefined {
    const { routingTable, clock } = this.#options;
    const move = onRedirect === undefined ? routingTable.moveOf(shards[0]!) : undefined;
    // `move.at` comes from the leader's clock, which may be ahead of this process's clock.
    if (move === undefined || Math.abs(clock.wallMs() - move.at) >= directSendWindowMs)
      return undefined;
    return shards.every((shard) => move.first <= shard && shard <= move.last) ? move.to : undefined;
  }

  #onOutcome(routed: RoutedRequest<M, O>, group: string, outcome: O): void {
    const { routingTable, clock, redirectOf, annotate } = this.#options;
    const { request } = routed;
    const redirect = redirectOf(outcome);
    if (redirect === undefined) {
      const wasRedirected =
        routed.firstRedirectMs !== undefined ||
        routingTable.hasChangedSince(routed.tableVersion, request.shards);
      return request.done(annotate?.(outcome, group, wasRedirected) ?? outcome);
    }
    routed.firstRedirectMs ??= clock.monotonicMs();
    routingTable.learnRedirect(redirect);
    if (request.onRedirect !== undefined && request.shouldSplit?.(redirect) !== false)
      return request.onRedirect(redirect);
    if (redirect.why === 'busy') {
      if (!this.#tryDestination(routed)) this.#retryLater(routed, redirect, outcome);
    } else if (redirect.to !== '' && ++routed.hops % redirectsBeforeBackoff !== 0) {
      this.#sendToOwner(routed);
    } else this.#retryLater(routed, redirect, outcome);
  }

  #retryLater(routed: RoutedRequest<M, O>, redirect: ShardObjection, outcome: O): void {
    const { clock, timedOut, hasOwnDeadline } = this.#options;
    const { timeoutMs = this.#options.timeoutMs, kind, message } = routed.request;
    const nowMs = clock.monotonicMs();
    const waitedMs = nowMs - routed.firstRedirectMs!;
    if (waitedMs >= timeoutMs && kind !== 'watch' && hasOwnDeadline?.(message) !== true)
      return routed.request.done(timedOut?.(redirect) ?? outcome);
    routed.rejectedMs = nowMs;
    routed.retryAtMs = nowMs + Math.min(waitedMs / 4, backoffMaxMs);
    if (this.#retryQueue.push(routed) === 1)
      scheduleRetry(clock, 'lockedShard', () => this.#retryDue());
  }

  #retryDue(): void {
    const { clock, routingTable } = this.#options;
    const nowMs = clock.monotonicMs();
    const [due, notDue]: [RoutedRequest<M, O>[], RoutedRequest<M, O>[]] = [[], []];
    for (const routed of this.#retryQueue) {
      const isStillMigrating =
        nowMs - routed.rejectedMs < localStatusTtlMs &&
        this.#destinationOf(routed.request) === undefined &&
        routed.request.shards.some((shard) => routingTable.isMoving(shard));
      (isStillMigrating || nowMs < routed.retryAtMs ? notDue : due).push(routed);
    }
    this.#retryQueue = notDue;
    if (notDue.length > 0) scheduleRetry(clock, 'lockedShard', () => this.#retryDue());
    for (const routed of due) this.#sendToOwner(routed);
  }
}
