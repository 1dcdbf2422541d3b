/**
 * The rebalancer runs on a group's leader. It starts moves, a few shards at a time, for the shards
 * that the plan assigns to other groups. Progress is in the log, so a new leader resumes it. A move
 * starts only when the plan's rate limit allows it and the destination has memory for it.
 */

import { type Actor, createActor } from 'xstate';
import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../../actors/time/retry.js';
import type { Shardable } from '../../shardable/shardable.js';
import {
  clipRanges,
  overlap,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import type { PlanExchange } from '../planning/planExchange.js';
import type { ShardCodec } from '../shardCodec.js';
import { pendingRecoveryOf } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import type { Destinations } from './destinations.js';
import { MoveRateLimit } from './moveRateLimit.js';
import { MoveWindow } from './moveWindow.js';
import { type RebalanceEvent, rebalanceMachine } from './rebalanceMachine.js';

export interface RebalancerOptions<C> {
  readonly leaderContext: LeaderContext<C>;
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'fit' | 'bytesOf'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly exchange: Pick<PlanExchange<C>, 'sendPlan'>;
  readonly destinations: Pick<Destinations, 'reserve' | 'unblock'>;
  readonly status: () => ShardStatus;
  /** Whether the other groups have been sent the current plan, so that moves may start. */
  readonly mayBegin: () => boolean;
}

/** The longest time that a throttled move waits before it checks its limits again, in ms. */
const throttleMaxMs = 200;

export class Rebalancer<C> {
  readonly #options: RebalancerOptions<C>;
  readonly #streams = new Map<string, MoveStream<C>>();
  readonly #windows = new Map<string, MoveWindow>();
  /** Ranges whose `begin` command is proposed but not yet applied. */
  readonly #proposedRanges = new Set<Shards>();
  readonly #rateLimit: MoveRateLimit;

  constructor(options: RebalancerOptions<C>) {
    this.#options = options;
    this.#rateLimit = new MoveRateLimit(options.leaderContext.clock, () => this.#bytesPerSecond());
    this.reconcile();
  }

  /** Starts the planned moves. Call after applying a control command or a snapshot. */
  reconcile(): void {
    for (const stream of this.#streams.values()) stream.reconcile();
    const destinations = new Set(this.#shardsToMove().map(({ group }) => group));
    for (const destination of destinations) this.#startStreams(destination);
    // Drop the flow-control windows: their measurements will be stale by the next rebalance.
    if (this.#streams.size === 0) this.#windows.clear();
  }

  /** Starts as many parallel sequences of moves to a destination as its window allows. */
  #startStreams(destination: string): void {
    const { machine } = this.#options;
    const moveWindow = this.#windows.get(destination) ?? new MoveWindow(machine.fit?.bind(machine));
    this.#windows.set(destination, moveWindow);
    for (let streamIndex = 0; streamIndex < moveWindow.concurrency; streamIndex++) {
      const streamKey = `${streamIndex} ${destination}`;
      if (this.#streams.has(streamKey)) continue;
      const onEnded = () => {
        this.#streams.delete(streamKey);
        if (streamIndex === 0) this.#options.destinations.unblock(destination);
      };
      const nextShards = () =>
        streamIndex < moveWindow.concurrency
          ? this.#shardsToMove().find(({ group }) => group === destination)
          : undefined;
      const proposed = this.#proposedRanges;
      const options = { ...this.#options, destination, moveWindow, nextShards, proposed, onEnded };
      this.#streams.set(streamKey, new MoveStream({ ...options, rateLimit: this.#rateLimit }));
    }
  }

  /** Reports the destination's decision, before the entry that ends the move commits. */
  onDecided(shards: Shards, isTaken: boolean, sentBytes: number): void {
    if (this.#options.machine.bytesOf === undefined) this.#rateLimit.record(sentBytes);
    for (const stream of this.#streams.values()) stream.onDecided(shards, isTaken);
  }

  /**
   * Returns this group's share of the cluster's rate limit. The limit is divided among all groups
   * except this group's destinations, since any of those groups may be sending too.
   */
  #bytesPerSecond(): number | undefined {
    const { moveBytesPerSecond, groups, leaving } = this.#options.status().plan;
    if (moveBytesPerSecond === undefined) return undefined;
    const groupCount = Object.keys({ ...groups, ...leaving }).length;
    return moveBytesPerSecond / Math.max(1, groupCount - this.#windows.size);
  }

  stop(): void {
    for (const stream of this.#streams.values()) stream.stop();
    this.#streams.clear();
  }

  /** Returns the shards that the plan assigns to other groups and that are not moving yet. */
  #shardsToMove(): readonly ShardRange[] {
    const { group, status, mayBegin } = this.#options;
    const { owned, open, plan } = status();
    if (pendingRecoveryOf(plan) !== undefined || !mayBegin()) return [];
    const assignedElsewhere = plan.ranges.filter((range) => range.group !== group);
    const misplacedShards = owned.flatMap((ownedRange) =>
      clipRanges(assignedElsewhere, ownedRange),
    );
    const movingShards = [...open, ...this.#proposedRanges];
    return movingShards.reduce<readonly ShardRange[]>(subtractRange, misplacedShards);
  }
}

interface MoveStreamOptions<C> extends RebalancerOptions<C> {
  readonly destination: string;
  readonly moveWindow: MoveWindow;
  readonly rateLimit: MoveRateLimit;
  /** Returns the next shards to move, or undefined if none may move now. */
  readonly nextShards: () => ShardRange | undefined;
  readonly proposed: Set<Shards>;
  readonly onEnded: () => void;
}

interface MoveInFlight {
  readonly shards: Shards;
  readonly startMs: number;
  readonly commitMs: number;
}

class MoveStream<C> {
  readonly #options: MoveStreamOptions<C>;
  readonly #actor: Actor<typeof rebalanceMachine>;
  #moveInFlight: MoveInFlight | undefined;
  #retryCount = 0;
  #throttleMs = 0;
  #cancelBackoff: Cancel | undefined;
  #isStopped = false;

  constructor(options: MoveStreamOptions<C>) {
    this.#options = options;
    const { clock } = options.leaderContext;
    // Defer effects, so that nothing is sent while a log entry or a statechart step is in progress.
    const deferred = (run: () => void) => () => clock.defer(() => this.#isStopped || run());
    this.#actor = createActor(
      rebalanceMachine.provide({
        actions: {
          ask: deferred(() => this.#probeDestination()),
          begin: deferred(() => this.#beginMove()),
          throttle: () => {
            this.#cancelBackoff = clock.schedule(this.#throttleMs, () => this.#send('wake'));
          },
          rest: () => {
            const wake = () => this.#send('wake');
            this.#cancelBackoff = scheduleRetry(clock, 'move', wake, this.#retryCount++);
          },
        },
      }),
    );
    this.#actor.subscribe({ complete: options.onEnded });
    this.#actor.start();
  }

  reconcile(): void {
    const inFlight = this.#moveInFlight;
    if (inFlight === undefined) return;
    const { owned, open } = this.#options.status();
    if (open.some((move) => overlap(move, inFlight.shards))) return;
    this.#finishMove(inFlight, !owned.some((ownedRange) => overlap(ownedRange, inFlight.shards)));
  }

  /** Handles the destination's decision. The next move may start before `end` is committed. */
  onDecided(shards: Shards, isTaken: boolean): void {
    const inFlight = this.#moveInFlight;
    if (inFlight === undefined || !overlap(inFlight.shards, shards)) return;
    this.#finishMove(inFlight, isTaken);
  }

  #finishMove({ startMs, commitMs }: MoveInFlight, isTaken: boolean): void {
    this.#moveInFlight = undefined;
    if (!isTaken) return this.#send('refused');
    const { moveWindow, leaderContext } = this.#options;
    moveWindow.recordMove(leaderContext.clock.monotonicMs() - startMs, commitMs);
    this.#retryCount = 0;
    this.#send('taken');
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelBackoff?.();
    this.#actor.stop();
  }

  #probeDestination(): void {
    const { exchange, destination, moveWindow, leaderContext } = this.#options;
    const sentMs = leaderContext.clock.monotonicMs();
    exchange.sendPlan(destination, (status) => {
      if (status === undefined) return this.#send('silent');
      moveWindow.recordResponse(leaderContext.clock.monotonicMs() - sentMs);
      this.#send('alive');
    });
  }

  #beginMove(): void {
    const { nextShards, destination: to, moveWindow, rateLimit } = this.#options;
    const { leaderContext, codec, proposed, status } = this.#options;
    const misplacedShards = nextShards();
    if (misplacedShards === undefined) return this.#send('nothingDue');
    const shards = moveWindow.nextRange(misplacedShards, rateLimit.moveBytesMax);
    this.#throttleMs = Math.min(this.#admit(shards), throttleMaxMs);
    if (this.#throttleMs > 0) return this.#send('throttled');
    proposed.add(shards);
    const sentMs = leaderContext.clock.monotonicMs();
    leaderContext.propose(codec.order({ order: 'begin', ...shards, to }), () => {
      proposed.delete(shards);
      const isOpen = status().open.some((move) => overlap(move, shards) && move.to === to);
      const startMs = leaderContext.clock.monotonicMs();
      if (isOpen) this.#moveInFlight = { shards, startMs, commitMs: startMs - sentMs };
      this.#send(isOpen ? 'begun' : 'notBegun');
    });
  }

  /** Returns how long a move must wait, in ms. If that is 0, reserves bandwidth and memory. */
  #admit(shards: Shards): number {
    const { rateLimit, machine, destinations, destination } = this.#options;
    const delayMs = rateLimit.delayMs();
    if (delayMs > 0) return delayMs;
    const bytes = machine.bytesOf?.(shards) ?? 0;
    const outcome = destinations.reserve(destination, shards, bytes);
    if (outcome === 'blocked') return throttleMaxMs;
    // Poll for the destination's report with exponential backoff.
    if (outcome === 'unknown') return 2 * this.#throttleMs + 1;
    rateLimit.record(bytes);
    return 0;
  }

  #send(type: RebalanceEvent['type']): void {
    if (this.#isStopped || this.#actor.getSnapshot().status !== 'active') return;
    this.#actor.send({ type });
  }
}
