/**
 * The mover runs on the source group's leader and carries out the group's open moves. It sends the
 * shards' data in chunks, asks the destination to decide, and records the decision in the log.
 */
import { type Actor, createActor } from 'xstate';
import type { Office } from '../../actors/applying/office.js';
import type { Cancel } from '../../actors/time/clock.js';
import { own, ownerOf } from './actorOwner.js';
import { isOfMove, type MoveEvent, moveMachine } from './move.js';
import { pieceBytesMax } from './moveSize.js';
import type { ShardNeighbours } from './planExchange.js';
import type { Shardable } from './shardable.js';
import type { ShardCodec } from './shardCodec.js';
import { isLost } from './shardConfiguration.js';
import type { ShardOrder, ShardVerdict } from './shardOrder.js';
import type { Shards } from './shardRanges.js';
import type { OpenMove } from './shardStatus.js';
import type { ShardTable } from './shardTable.js';

export interface ShardMoverOptions<C> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'give'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  /** Returns the current shard table, which restoring a snapshot replaces. */
  readonly table: () => Pick<ShardTable, 'open' | 'floor' | 'plan'>;
  /** Whether a transaction has locked any of the shards, which may then still change. */
  readonly isHeld: (shards: Shards) => boolean;
  /** Called when the destination has decided, before the entry that ends the move is committed. */
  readonly decided: (shards: Shards, isTaken: boolean) => void;
}

/** Retry delay after a missing response, in ms. */
const restMs = 100;

/** Poll interval and timeout while waiting for transactions to release their locks, in ms. */
const heldLookMs = 2;
const heldMsMax = 500;

/** Attempt numbers are `term * attemptsPerTerm + n`, so a later leader's are always higher. */
const attemptsPerTerm = 2 ** 20;

const driveOf = ({ self }: { readonly self: object }) => ownerOf(self) as Drive<any>;

/** Shared by all moves, because `provide` costs more than running the chart. */
const machine = moveMachine.provide({
  actions: {
    stage: (step) => driveOf(step).stage(step.context.pieces),
    askToDecide: (step) => driveOf(step).decide(step.context.pieces),
    end: (step) => driveOf(step).end(step.context.isTaken),
    rest: (step) => driveOf(step).rest(),
  },
});

export class ShardMover<C> {
  readonly #options: ShardMoverOptions<C>;
  readonly #moves = new Map<number, Drive<C>>();

  constructor(options: ShardMoverOptions<C>) {
    this.#options = options;
    this.look();
  }

  /** Starts and stops transfers. Call after applying a control command or a snapshot. */
  look(): void {
    const { open: moves, plan } = this.#options.table();
    // Moves to a lost group stay open until recovery has determined the shards' owner.
    const driven = moves.filter(({ to }) => !isLost(plan, to));
    const open = new Map(driven.map((move) => [move.move, move]));
    for (const [name, drive] of this.#moves) {
      if (open.has(name)) continue;
      drive.ended();
      this.#moves.delete(name);
    }
    for (const [name, move] of open) {
      if (!this.#moves.has(name)) this.#moves.set(name, new Drive(this.#options, move));
    }
  }

  /** Stops all transfers, when this server steps down. The next leader resumes them. */
  leave(): void {
    for (const drive of this.#moves.values()) drive.stop();
    this.#moves.clear();
  }
}

/** The transfer of one open move. */
class Drive<C> {
  readonly #options: ShardMoverOptions<C>;
  readonly #move: OpenMove;
  readonly #actor: Actor<typeof moveMachine>;
  #attempt = 0;
  /** The cursor at which the next chunk starts. */
  #from: Uint8Array | undefined;
  /** The last chunk, which is sent with the request to decide. */
  #last: Uint8Array = new Uint8Array(0);
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: ShardMoverOptions<C>, move: OpenMove) {
    this.#options = options;
    this.#move = move;
    this.#actor = createActor(machine);
    own(this.#actor, this);
    this.#actor.start();
  }

  stage(place: number): void {
    this.#soon(() => this.#stage(place));
  }

  decide(pieces: number): void {
    this.#soon(() => this.#decide(pieces));
  }

  end(isTaken: boolean): void {
    this.#soon(() => this.#end(isTaken));
    this.#options.decided(this.#move, isTaken);
  }

  rest(): void {
    this.#cancel = this.#options.office.clock.schedule(restMs, () => this.#send({ type: 'wake' }));
  }

  /** Defers `run`, so that nothing is sent while an entry is applied or the chart is in a step. */
  #soon(run: () => void): void {
    this.#options.office.clock.defer(() => this.#isStopped || run());
  }

  /** Called when the log has ended the move. */
  ended(): void {
    this.#send({ type: 'ended' });
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#actor.stop();
  }

  /**
   * Waits for transactions that locked the shards before the move began. No mover requests a
   * decision while the shards are locked, so it is safe to abort the move on timeout.
   */
  #awaitTransactions(sinceMs: number): void {
    const { clock } = this.#options.office;
    if (clock.monotonicMs() - sinceMs >= heldMsMax) return this.#end(false);
    this.#cancel = clock.schedule(heldLookMs, () => {
      if (this.#options.isHeld(this.#move)) this.#awaitTransactions(sinceMs);
      else this.#stage(0);
    });
  }

  #stage(place: number): void {
    const { machine, office, isHeld } = this.#options;
    if (place === 0 && isHeld(this.#move)) {
      return this.#awaitTransactions(office.clock.monotonicMs());
    }
    if (place === 0) {
      this.#attempt++;
      this.#from = undefined;
    }
    const { piece, next } = machine.give(this.#move, this.#from, pieceBytesMax);
    this.#from = next;
    if (next !== undefined)
      return this.#ask({ order: 'stage', ...this.#name(), place, bytes: piece });
    this.#last = piece;
    this.#send({ type: 'last' });
  }

  #decide(pieces: number): void {
    const { first, last } = this.#move;
    this.#ask({ order: 'decide', ...this.#name(), first, last, pieces, bytes: this.#last });
  }

  #end(isTaken: boolean): void {
    const { move } = this.#move;
    const { office, codec } = this.#options;
    office.propose(codec.order({ order: 'end', move, isTaken }), (isApplied) => {
      if (!isApplied) this.#send({ type: 'lost' });
    });
  }

  #name() {
    const { office, group: from, table } = this.#options;
    const attempt = office.term * attemptsPerTerm + this.#attempt;
    const { floor, plan } = table();
    const life = plan.emptied?.[from];
    return { from, move: this.#move.move, floor, attempt, ...(life === undefined ? {} : { life }) };
  }

  #ask(order: ShardOrder): void {
    const { neighbours, codec } = this.#options;
    const heard = (answer: unknown) => {
      const { verdict } = (codec.readAnswer(answer) ?? {}) as Partial<ShardVerdict>;
      this.#send({ type: isOfMove(verdict) ? verdict : 'lost' });
    };
    const lost = () => this.#send({ type: 'lost' });
    neighbours.execute(this.#move.to, codec.order(order)).then(heard, lost);
  }

  #send(event: MoveEvent): void {
    if (!this.#isStopped && this.#actor.getSnapshot().status === 'active') this.#actor.send(event);
  }
}
