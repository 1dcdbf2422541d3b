/**
 * Drives the moves that the log of this group has open, for as long as this server leads: takes
 * what the shards hold to the other group, piece by piece, has it decide, and ends the move here.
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
  /** The one in force: a snapshot brings another. */
  readonly table: () => Pick<ShardTable, 'open' | 'floor' | 'plan'>;
  /** Whether transactions hold some of these: what they hold may change. */
  readonly isHeld: (shards: Shards) => boolean;
  /** The taker has decided, and the entry that ends the move here is on its way. */
  readonly decided: (shards: Shards, isTaken: boolean) => void;
}

/** After an answer that did not come, the move is driven again in so long, ms. */
const restMs = 100;

/**
 * What transactions hold is free within moments: so often it looks, and for so long it waits, ms.
 */
const heldLookMs = 2;
const heldMsMax = 500;

/** Attempts of one leader; those of a later term have higher numbers. */
const attemptsPerTerm = 2 ** 20;

const driveOf = ({ self }: { readonly self: object }) => ownerOf(self) as Drive<any>;

/** One for all moves: to provide a chart with actions takes longer than to drive it. */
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

  /** An order was carried out here, or a state restored: moves may have begun, or ended. */
  look(): void {
    const { open: moves, plan } = this.#options.table();
    // A lost group hears nothing: what is on its way there waits for the others.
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

  /** This server leads no more: another one drives on. */
  leave(): void {
    for (const drive of this.#moves.values()) drive.stop();
    this.#moves.clear();
  }
}

/** One move under way. */
class Drive<C> {
  readonly #options: ShardMoverOptions<C>;
  readonly #move: OpenMove;
  readonly #actor: Actor<typeof moveMachine>;
  #attempt = 0;
  /** Where the next piece begins. */
  #from: Uint8Array | undefined;
  /** The one that goes along when the taker decides. */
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

  /** Nothing is sent while an entry is applied, or the chart takes a step. */
  #soon(run: () => void): void {
    this.#options.office.clock.defer(() => this.#isStopped || run());
  }

  /** The log says so. */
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
   * Waits for transactions that began before the move. No driver has had anything decided before
   * they end, so one that waits for somebody is no reason to keep the shards from others.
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
