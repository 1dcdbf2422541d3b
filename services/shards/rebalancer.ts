/**
 * The rebalancer runs on a group's leader. It starts moves, a few shards at a time, for the shards
 * that the plan assigns to other groups. Progress is in the log, so a new leader resumes it.
 */
import { type Actor, createActor } from 'xstate';
import type { Office } from '../../actors/applying/office.js';
import type { Cancel } from '../../actors/time/clock.js';
import { type GivingEvent, givingMachine } from './giving.js';
import { MoveSize } from './moveSize.js';
import type { PlanTalk } from './planExchange.js';
import type { Shardable } from './shardable.js';
import type { ShardCodec } from './shardCodec.js';
import { overlap, type ShardRange, type Shards, within, without } from './shardRanges.js';
import type { ShardStatus } from './shardStatus.js';

export interface ShardGiverOptions<C> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'fit'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly talk: Pick<PlanTalk<C>, 'tell'>;
  /** Returns this group's shards and its newest plan. */
  readonly status: () => ShardStatus;
  /** Whether moves may start: the other groups have been sent the current plan. */
  readonly mayBegin: () => boolean;
}

/** Exponential backoff after a failed probe or move, in ms. */
const restMinMs = 200;
const restMaxMs = 3_000;

export class ShardGiver<C> {
  readonly #options: ShardGiverOptions<C>;
  readonly #givings = new Map<string, Giving<C>>();
  /** The flow-control window of each destination. */
  readonly #sizes = new Map<string, MoveSize>();
  /** Ranges whose `begin` command is proposed but not yet applied. */
  readonly #begun = new Set<Shards>();

  constructor(options: ShardGiverOptions<C>) {
    this.#options = options;
    this.look();
  }

  /** Starts the moves that are due. Call after applying a control command or a snapshot. */
  look(): void {
    for (const giving of this.#givings.values()) giving.look();
    const takers = new Set(this.#due().map(({ group }) => group));
    for (const taker of takers) this.#giveTo(taker);
    // The measurements will be stale by the next rebalance.
    if (this.#givings.size === 0) this.#sizes.clear();
  }

  /** Starts as many parallel streams to a destination as its window allows. */
  #giveTo(taker: string): void {
    const { machine } = this.#options;
    const size = this.#sizes.get(taker) ?? new MoveSize(machine.fit?.bind(machine));
    this.#sizes.set(taker, size);
    for (let place = 0; place < size.atOnce; place++) {
      const name = `${place} ${taker}`;
      if (this.#givings.has(name)) continue;
      const ended = () => this.#givings.delete(name);
      const next = () =>
        place < size.atOnce ? this.#due().find(({ group }) => group === taker) : undefined;
      const options = { ...this.#options, taker, size, next, begun: this.#begun, ended };
      this.#givings.set(name, new Giving(options));
    }
  }

  /** Reports the destination's decision, before the entry that ends the move is committed. */
  decided(shards: Shards, isTaken: boolean): void {
    for (const giving of this.#givings.values()) giving.decided(shards, isTaken);
  }

  leave(): void {
    for (const giving of this.#givings.values()) giving.stop();
    this.#givings.clear();
  }

  /**
   * The shards that this group owns, that the plan assigns elsewhere, and that are not in flight.
   */
  #due(): readonly ShardRange[] {
    const { group, status, mayBegin } = this.#options;
    const { owned, open, plan } = status();
    if (plan.seeking !== undefined || !mayBegin()) return [];
    const wanted = plan.ranges.filter((range) => range.group !== group);
    const due = owned.flatMap((own) => within(wanted, own));
    return [...open, ...this.#begun].reduce<readonly ShardRange[]>(
      (rest, shards) => without(rest, shards),
      due,
    );
  }
}

interface GivingOptions<C> extends ShardGiverOptions<C> {
  readonly taker: string;
  readonly size: MoveSize;
  /** Returns the next shards for the destination, or undefined if none are due or allowed. */
  readonly next: () => ShardRange | undefined;
  readonly begun: Set<Shards>;
  readonly ended: () => void;
}

interface Moving {
  readonly shards: Shards;
  readonly sinceMs: number;
  readonly commitMs: number;
}

/** A sequence of moves to one destination. */
class Giving<C> {
  readonly #options: GivingOptions<C>;
  readonly #actor: Actor<typeof givingMachine>;
  /** The move in flight, with its start time and the commit latency of its `begin` entry. */
  #moving: Moving | undefined;
  #restMs = restMinMs;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: GivingOptions<C>) {
    this.#options = options;
    const { clock } = options.office;
    // Defer effects, so that nothing is sent while an entry is applied or the chart is in a step.
    const soon = (run: () => void) => () => clock.defer(() => this.#isStopped || run());
    this.#actor = createActor(
      givingMachine.provide({
        actions: {
          ask: soon(() => this.#ask()),
          begin: soon(() => this.#begin()),
          rest: () => {
            this.#cancel = clock.schedule(this.#restMs, () => this.#send('wake'));
            this.#restMs = Math.min(2 * this.#restMs, restMaxMs);
          },
        },
      }),
    );
    this.#actor.subscribe({ complete: options.ended });
    this.#actor.start();
  }

  /** Checks whether the move in flight has ended. */
  look(): void {
    const moving = this.#moving;
    if (moving === undefined) return;
    const { owned, open } = this.#options.status();
    if (open.some((move) => overlap(move, moving.shards))) return;
    this.#ended(moving, !owned.some((own) => overlap(own, moving.shards)));
  }

  /** Lets the next move start while the entry that ends this one is being committed. */
  decided(shards: Shards, isTaken: boolean): void {
    const moving = this.#moving;
    if (moving === undefined || !overlap(moving.shards, shards)) return;
    this.#ended(moving, isTaken);
  }

  #ended({ sinceMs, commitMs }: Moving, isTaken: boolean): void {
    this.#moving = undefined;
    if (!isTaken) return this.#send('refused');
    const { size, office } = this.#options;
    size.took(office.clock.monotonicMs() - sinceMs, commitMs);
    this.#restMs = restMinMs;
    this.#send('taken');
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#actor.stop();
  }

  #ask(): void {
    const { talk, taker, size, office } = this.#options;
    const askedMs = office.clock.monotonicMs();
    talk.tell(taker, (status) => {
      if (status === undefined) return this.#send('silent');
      size.answered(office.clock.monotonicMs() - askedMs);
      this.#send('alive');
    });
  }

  #begin(): void {
    const { next, taker: to, office, codec, begun, status, size } = this.#options;
    const due = next();
    if (due === undefined) return this.#send('nothingDue');
    const shards = size.firstOf(due);
    begun.add(shards);
    const askedMs = office.clock.monotonicMs();
    office.propose(codec.order({ order: 'begin', ...shards, to }), () => {
      begun.delete(shards);
      const isOpen = status().open.some((move) => overlap(move, shards) && move.to === to);
      const sinceMs = office.clock.monotonicMs();
      if (isOpen) this.#moving = { shards, sinceMs, commitMs: sinceMs - askedMs };
      this.#send(isOpen ? 'begun' : 'notBegun');
    });
  }

  #send(type: GivingEvent['type']): void {
    if (this.#isStopped || this.#actor.getSnapshot().status !== 'active') return;
    this.#actor.send({ type });
  }
}
