/**
 * Sends each request to the group that owns the request's slots. A redirected request had no
 * effect, so the router can safely retry it. If no group serves the slots, the router waits for at
 * most `timeoutMs`.
 *
 * A request for slots that have just started migrating goes to the destination group. There the
 * request usually enters the log after the entry that delivers the slots. The request therefore
 * need not wait for the source group to finish the move.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import { errorReply } from '../protocol/reply.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { onlyReads } from '../store/operations/runOperation.js';
import { decodeRedirect } from '../store/slots.js';
import { CrossGroupReads } from './crossGroupReads.js';
import { CrossGroupWrites } from './crossGroupWrites.js';
import type { GroupAccess } from './hostedGroup.js';
import type { RoutingTable } from './routingTable.js';

/** Poll interval for requests that wait to be retried, in ms. */
const pollIntervalMs = 2;

/** Maximum backoff before a retry, in ms. */
const backoffMaxMs = 50;

/**
 * A request for a migrating slot is retried after this many ms, even if the local status still
 * shows the migration. That status may be out of date, because the local server may lag behind its
 * leader.
 */
const localStatusTrustMs = 20;

/**
 * Requests are sent straight to a move's destination during this many ms after the move began. If a
 * move takes longer, its destination may be down, and a command sent there would have an unknown
 * outcome.
 */
const directSendWindowMs = 100;

/** Number of consecutive redirects after which a request backs off. */
const redirectsBeforeBackoff = 4;

export interface ShardRouterOptions {
  readonly routingTable: RoutingTable;
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** A command or query, with the slots that it accesses. There is at least one slot. */
export interface SlotRequest {
  readonly kind: 'execute' | 'query';
  readonly bytes: Uint8Array;
  readonly slots: readonly number[];
  readonly done: (outcome: PortOutcome) => void;
  readonly whenRoom?: Parameters<CommandPort['query']>[2];
  /**
   * If set, a redirect calls this function instead of `done`, and the request is not retried. The
   * caller can then split the request.
   */
  readonly onRedirect?: (() => void) | undefined;
}

interface RoutedRequest {
  readonly request: SlotRequest;
  /** Time of the first redirect, or of the first send to a migration's destination, if any. */
  firstRedirectMs: number | undefined;
  /** How many times the request has been redirected to another group. */
  hops: number;
  /** The time of the request's latest rejection, in monotonic ms. */
  rejectedMs: number;
  retryAtMs: number;
}

export class ShardRouter {
  readonly #options: ShardRouterOptions;
  readonly #crossGroupWrites: CrossGroupWrites;
  readonly #crossGroupReads: CrossGroupReads;
  /** The rejected requests that wait to be retried. */
  #retryQueue: RoutedRequest[] = [];

  constructor(options: ShardRouterOptions) {
    const { routingTable } = options;
    this.#options = options;
    const crossGroupOptions = {
      ...options,
      groupOf: (slot: number) => routingTable.groupOf(slot),
      onRedirect: ({ shard, to }: ShardObjection) => {
        if (to !== '') routingTable.learnOwner(shard, to);
      },
    };
    const writes = new CrossGroupWrites(crossGroupOptions);
    this.#crossGroupWrites = writes;
    this.#crossGroupReads = new CrossGroupReads({
      ...crossGroupOptions,
      transact: (command, done) => writes.run(command, done),
    });
  }

  route(request: SlotRequest): void {
    this.sendToOwner({ request, firstRedirectMs: undefined, hops: 0, rejectedMs: 0, retryAtMs: 0 });
  }

  sendToOwner(routed: RoutedRequest): void {
    if (this.#tryDestination(routed)) return;
    const { slots } = routed.request;
    const { routingTable } = this.#options;
    const group = routingTable.groupOf(slots[0]!);
    for (let index = 1; index < slots.length; index++) {
      if (routingTable.groupOf(slots[index]!) !== group)
        return this.#runAcrossGroups(routed.request);
    }
    this.#send(routed.request, group, (outcome) => this.#onOutcome(routed, group, outcome));
  }

  /**
   * Sends the request to the destination of a migration that just began. Returns whether it did.
   */
  #tryDestination(routed: RoutedRequest): boolean {
    const destination = this.#destinationOf(routed.request);
    if (destination === undefined) return false;
    routed.firstRedirectMs ??= this.#options.clock.monotonicMs();
    this.#send(routed.request, destination, (outcome) => {
      const redirect = outcome.type === 'done' ? decodeRedirect(outcome.value) : undefined;
      if (redirect === undefined) this.#onOutcome(routed, destination, outcome);
      else this.#retryLater(routed, migratingError(redirect.shard));
    });
    return true;
  }

  #destinationOf({ slots, onRedirect }: SlotRequest): string | undefined {
    const { routingTable, clock } = this.#options;
    const move = onRedirect === undefined ? routingTable.moveOf(slots[0]!) : undefined;
    // `move.at` comes from the leader's clock, which may be ahead of this process's clock.
    if (move === undefined || Math.abs(clock.wallMs() - move.at) >= directSendWindowMs)
      return undefined;
    return slots.every((slot) => move.first <= slot && slot <= move.last) ? move.to : undefined;
  }

  #send({ kind, bytes, whenRoom }: SlotRequest, group: string, done: SlotRequest['done']): void {
    const { access } = this.#options;
    if (kind === 'execute') access(group).execute(bytes, done);
    else access(group).query(bytes, done, whenRoom);
  }

  /** Handles a request whose slots belong to several groups. */
  #runAcrossGroups({ bytes, done, onRedirect, whenRoom = runImmediately }: SlotRequest): void {
    if (onRedirect !== undefined) onRedirect();
    else if (onlyReads(bytes)) whenRoom(() => this.#crossGroupReads.run(bytes, done));
    else whenRoom(() => this.#crossGroupWrites.run(bytes, done));
  }

  #onOutcome(routed: RoutedRequest, logName: string, outcome: PortOutcome): void {
    if (outcome.type !== 'done') return routed.request.done(outcome);
    const redirect = decodeRedirect(outcome.value);
    if (redirect === undefined) {
      const { index, value } = outcome;
      const wasRedirected = routed.firstRedirectMs !== undefined;
      return routed.request.done({
        type: 'done',
        index,
        value,
        logName,
        wasRedirected,
      });
    }
    routed.firstRedirectMs ??= this.#options.clock.monotonicMs();
    const { why: reason, shard, to } = redirect;
    if (reason === 'moved' && to !== '') this.#options.routingTable.learnOwner(shard, to);
    if (routed.request.onRedirect !== undefined) return routed.request.onRedirect();
    if (reason === 'busy') {
      if (!this.#tryDestination(routed)) this.#retryLater(routed, migratingError(shard));
    } else if (to !== '' && ++routed.hops % redirectsBeforeBackoff !== 0) this.sendToOwner(routed);
    else this.#retryLater(routed, `CLUSTERDOWN no group was found that has slot ${shard}`);
  }

  #retryLater(routed: RoutedRequest, timeoutError: string): void {
    const { clock, timeoutMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const waitedMs = nowMs - routed.firstRedirectMs!;
    if (waitedMs >= timeoutMs) {
      return routed.request.done(
        outcomeWithReply(errorReply(`${timeoutError}; nothing was done, try again`)),
      );
    }
    routed.rejectedMs = nowMs;
    routed.retryAtMs = nowMs + Math.min(waitedMs / 4, backoffMaxMs);
    if (this.#retryQueue.push(routed) === 1) clock.schedule(pollIntervalMs, () => this.#retryDue());
  }

  #retryDue(): void {
    const { clock, routingTable } = this.#options;
    const nowMs = clock.monotonicMs();
    const [due, notDue]: [RoutedRequest[], RoutedRequest[]] = [[], []];
    for (const routed of this.#retryQueue) {
      const isStillMigrating =
        nowMs - routed.rejectedMs < localStatusTrustMs &&
        this.#destinationOf(routed.request) === undefined &&
        routed.request.slots.some((s) => routingTable.isMoving(s));
      (isStillMigrating || nowMs < routed.retryAtMs ? notDue : due).push(routed);
    }
    this.#retryQueue = notDue;
    if (notDue.length > 0) clock.schedule(pollIntervalMs, () => this.#retryDue());
    for (const routed of due) this.sendToOwner(routed);
  }
}

const migratingError = (slot: number) => `TRYAGAIN slot ${slot} is on its way`;
const outcomeWithReply = (value: Uint8Array): PortOutcome => ({ type: 'done', index: 0, value });
const runImmediately = (run: () => void) => run();
