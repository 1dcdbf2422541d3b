/**
 * The mover runs on the source group's leader and carries out the group's unfinished shard moves.
 * It sends the shards' data in chunks, asks the destination to accept or reject them, and records
 * the decision in the log.
 */

import { type Actor, createActor } from 'xstate';
import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../../actors/time/retry.js';
import { invariant } from '../../../../../machines/basics/invariant.js';
import { getActorOwner, setActorOwner } from '../../shardable/actorOwner.js';
import type { MovePrerequisite, Shardable } from '../../shardable/shardable.js';
import type { Shards } from '../../shardable/shardRanges.js';
import type { ShardOrder, ShardVerdict } from '../controlCommands.js';
import type { ShardNeighbours } from '../planning/planExchange.js';
import type { ShardCodec } from '../shardCodec.js';
import { incarnationsOf, isGroupLost, pendingRecoveryOf } from '../shardConfiguration.js';
import type { OpenMove } from '../shardStatus.js';
import type { ShardTable } from '../shardTable.js';
import type { Destinations } from './destinations.js';
import { isMoveResult, type MoveEvent, moveMachine } from './moveMachine.js';
import { chunkBytesMax } from './moveWindow.js';

export interface ShardMoverOptions<C> {
  readonly leaderContext: LeaderContext<C>;
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'give' | 'prerequisiteOf'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  readonly destinations: Pick<Destinations, 'clockOffset'>;
  /** Returns the current shard table. Restoring a snapshot replaces the table. */
  readonly table: () => Pick<ShardTable, 'open' | 'floor' | 'nextMove' | 'plan'>;
  /** Whether a transaction has locked any of the shards. Locked shards may still change. */
  readonly isLocked: (shards: Shards) => boolean;
  /** Called when the destination has decided, before the entry that ends the move is committed. */
  readonly onDecided: (shards: Shards, isTaken: boolean, sentBytes: number) => void;
}

/** How long a move waits for transactions to release their locks, in ms. */
const lockTimeoutMs = 500;

/** Attempts are numbered from `term * attemptsPerTerm`, so a later leader uses higher numbers. */
const attemptsPerTerm = 2 ** 20;

const transferOf = ({ self }: { readonly self: object }) => getActorOwner(self) as Transfer<any>;

/** All moves share this statechart, because `provide` costs more than running a whole move. */
const machine = moveMachine.provide({
  actions: {
    stage: (step) => transferOf(step).stageChunk(step.context.pieces),
    askToDecide: (step) => transferOf(step).requestDecision(step.context.pieces),
    end: (step) => transferOf(step).endMove(step.context.isTaken),
    rest: (step) => transferOf(step).backOff(),
  },
});

export class ShardMover<C> {
  readonly #options: ShardMoverOptions<C>;
  readonly #transfers = new Map<number, Transfer<C>>();
  /** A move with a lower id may have had a transfer before, for example under an earlier leader. */
  #nextMove: number;

  constructor(options: ShardMoverOptions<C>) {
    this.#options = options;
    this.#nextMove = options.table().nextMove;
    this.reconcile();
  }

  /** Starts and stops transfers. Call after applying a control command or a snapshot. */
  reconcile(): void {
    const { open: moves, plan, nextMove } = this.#options.table();
    // Moves to a lost group stay open until recovery has determined the shards' owner.
    const activeMoves = moves.filter(({ to }) => !isGroupLost(plan, to));
    const movesById = new Map(activeMoves.map((move) => [move.move, move]));
    for (const [moveId, transfer] of this.#transfers) {
      if (movesById.has(moveId)) continue;
      transfer.onEnded();
      this.#transfers.delete(moveId);
    }
    for (const [moveId, move] of movesById) {
      if (!this.#transfers.has(moveId))
        this.#transfers.set(moveId, new Transfer(this.#options, move, moveId < this.#nextMove));
    }
    this.#nextMove = nextMove;
  }

  /** Stops all transfers, when this server steps down. The next leader resumes them. */
  stop(): void {
    for (const transfer of this.#transfers.values()) transfer.stop();
    this.#transfers.clear();
  }
}

/** Sends the data of one unfinished move to its destination, and records the outcome. */
class Transfer<C> {
  readonly #options: ShardMoverOptions<C>;
  readonly #move: OpenMove;
  readonly #actor: Actor<typeof moveMachine>;
  #attemptCount = 0;
  /** The total size of the chunks sent so far, in all attempts. */
  #sentBytes = 0;
  /** How far the destination's clock is ahead, as of the start of this attempt. */
  #clockOffsetMs = 0;
  #cursor: Uint8Array | undefined;
  #lastChunk: Uint8Array = new Uint8Array(0);
  #cancelTimer: Cancel | undefined;
  #isStopped = false;
  /** Whether the destination has met the prerequisite in this attempt. */
  #isPrerequisiteMet = false;
  /** Whether this leader or an earlier one may have asked the destination to decide. */
  #mayBeDecided: boolean;

  constructor(options: ShardMoverOptions<C>, move: OpenMove, isResumed: boolean) {
    this.#options = options;
    this.#move = move;
    this.#mayBeDecided = isResumed;
    this.#actor = createActor(machine);
    setActorOwner(this.#actor, this);
    this.#actor.start();
  }

  stageChunk(chunkIndex: number): void {
    this.#defer(() => (chunkIndex === 0 ? this.#startAttempt() : this.#stageChunk(chunkIndex)));
  }

  requestDecision(chunkCount: number): void {
    this.#defer(() => this.#requestDecision(chunkCount));
  }

  endMove(isTaken: boolean): void {
    this.#defer(() => this.#proposeEnd(isTaken));
    this.#options.onDecided(this.#move, isTaken, this.#sentBytes);
  }

  backOff(): void {
    this.#cancelTimer = scheduleRetry(this.#options.leaderContext.clock, 'proposal', () =>
      this.#sendEvent({ type: 'wake' }),
    );
  }

  /** Defers `run`, so that nothing is sent during a log entry or a statechart step. */
  #defer(run: () => void): void {
    this.#options.leaderContext.clock.defer(() => this.#isStopped || run());
  }

  /** Called when the entry that ends the move has been applied. */
  onEnded(): void {
    this.#sendEvent({ type: 'ended' });
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    this.#actor.stop();
  }

  /**
   * Waits for the transactions that locked the shards before the move began. Aborting the move
   * after a timeout is safe, because no leader asks the destination to decide while the shards are
   * locked.
   *
   * A recovery ends the wait at once, to break a cycle: the recovery waits for this move, and the
   * transaction may wait for the recovering group.
   */
  #awaitTransactions(startMs: number): void {
    const { clock } = this.#options.leaderContext;
    if (pendingRecoveryOf(this.#options.table().plan) !== undefined) return this.#proposeEnd(false);
    if (clock.monotonicMs() - startMs >= lockTimeoutMs) return this.#proposeEnd(false);
    this.#cancelTimer = scheduleRetry(clock, 'lockedShard', () => {
      if (this.#options.isLocked(this.#move)) this.#awaitTransactions(startMs);
      else this.#startAttempt();
    });
  }

  #startAttempt(): void {
    const { leaderContext, isLocked, destinations } = this.#options;
    if (isLocked(this.#move)) return this.#awaitTransactions(leaderContext.clock.monotonicMs());
    destinations.clockOffset(this.#move.to, (offsetMs) => {
      if (this.#isStopped) return;
      if (offsetMs === undefined) return this.#sendEvent({ type: 'lost' });
      this.#clockOffsetMs = offsetMs;
      this.#attemptCount++;
      this.#cursor = undefined;
      this.#isPrerequisiteMet = false;
      this.#stageChunk(0);
    });
  }

  /**
   * Aborts the move if the destination does not meet the prerequisite. If the destination may have
   * accepted the shards before the prerequisite arose, the move waits for it instead.
   */
  #checkPrerequisite(prerequisite: MovePrerequisite<C>, chunkIndex: number): void {
    this.#options.neighbours.execute(this.#move.to, prerequisite.command).then(
      () => {
        this.#isPrerequisiteMet = true;
        this.#defer(() => this.#stageChunk(chunkIndex));
      },
      (error) => {
        const mayAbort = prerequisite.isUnmet(error) && !this.#mayBeDecided;
        this.#sendEvent({ type: mayAbort ? 'refused' : 'lost' });
      },
    );
  }

  #stageChunk(chunkIndex: number): void {
    const { machine } = this.#options;
    // An upgrade of this group can add a prerequisite between two chunks.
    const prerequisite = this.#isPrerequisiteMet ? undefined : machine.prerequisiteOf?.(this.#move);
    if (prerequisite !== undefined) return this.#checkPrerequisite(prerequisite, chunkIndex);
    invariant(!this.#options.isLocked(this.#move), 'LockedShardsStay');
    const offsetMs = this.#clockOffsetMs;
    const { piece, next } = machine.give(this.#move, this.#cursor, chunkBytesMax, offsetMs);
    this.#cursor = next;
    this.#sentBytes += piece.length;
    if (next !== undefined)
      return this.#sendToDestination({
        order: 'stage',
        ...this.#moveIdentity(),
        place: chunkIndex,
        bytes: piece,
      });
    this.#lastChunk = piece;
    this.#sendEvent({ type: 'last' });
  }

  #requestDecision(chunkCount: number): void {
    const { first, last } = this.#move;
    this.#mayBeDecided = true;
    this.#sendToDestination({
      order: 'decide',
      ...this.#moveIdentity(),
      first,
      last,
      pieces: chunkCount,
      bytes: this.#lastChunk,
    });
  }

  /** Repeats the entry until it is applied. One that has timed out may still take effect. */
  #proposeEnd(isTaken: boolean): void {
    const { move } = this.#move;
    const { leaderContext, codec } = this.#options;
    leaderContext.propose(codec.order({ order: 'end', move, isTaken }), (isApplied) => {
      if (isApplied || this.#isStopped) return;
      const retry = () => this.#proposeEnd(isTaken);
      this.#cancelTimer = scheduleRetry(leaderContext.clock, 'proposal', retry);
    });
  }

  #moveIdentity() {
    const { leaderContext, group: from, table } = this.#options;
    const attempt = leaderContext.term * attemptsPerTerm + this.#attemptCount;
    const { floor, plan } = table();
    const incarnation = incarnationsOf(plan)?.[from];
    return {
      from,
      move: this.#move.move,
      floor,
      attempt,
      ...(incarnation === undefined ? {} : { life: incarnation }),
    };
  }

  #sendToDestination(command: ShardOrder): void {
    const { neighbours, codec } = this.#options;
    const onResult = (result: unknown) => {
      const { verdict } = (codec.readAnswer(result) ?? {}) as Partial<ShardVerdict>;
      this.#sendEvent({ type: isMoveResult(verdict) ? verdict : 'lost' });
    };
    const onNoResponse = () => this.#sendEvent({ type: 'lost' });
    neighbours.execute(this.#move.to, codec.order(command)).then(onResult, onNoResponse);
  }

  #sendEvent(event: MoveEvent): void {
    if (!this.#isStopped && this.#actor.getSnapshot().status === 'active') this.#actor.send(event);
  }
}
