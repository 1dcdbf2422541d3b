/**
 * Gives away what the plan wants elsewhere, for as long as this server leads: to each group that is
 * to get something, a few shards at a time. The next leader goes on where this one stopped, since
 * all that counts stands in the log.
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
  /** What this group has, and the plan that it knows. */
  readonly status: () => ShardStatus;
  /** Whether moves may begin: the others know of those who have joined. */
  readonly mayBegin: () => boolean;
}

/**
 * After a silence, or a move that came to nothing, it asks again in so long, ms; twice as long each
 * time, up to a bound.
 */
const restMinMs = 200;
const restMaxMs = 3_000;

export class ShardGiver<C> {
  readonly #options: ShardGiverOptions<C>;
  readonly #givings = new Map<string, Giving<C>>();
  /** By the group that takes. */
  readonly #sizes = new Map<string, MoveSize>();
  /** What is about to begin. */
  readonly #begun = new Set<Shards>();

  constructor(options: ShardGiverOptions<C>) {
    this.#options = options;
    this.look();
  }

  /** An order was carried out here, or a state restored. */
  look(): void {
    for (const giving of this.#givings.values()) giving.look();
    const takers = new Set(this.#due().map(({ group }) => group));
    for (const taker of takers) this.#giveTo(taker);
    // What was measured says little of the time when something is due again.
    if (this.#givings.size === 0) this.#sizes.clear();
  }

  /** Has as many moves to a group under way as may be. */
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

  /** Some shards are there, or back here, as soon as the entry is committed that says so. */
  decided(shards: Shards, isTaken: boolean): void {
    for (const giving of this.#givings.values()) giving.decided(shards, isTaken);
  }

  leave(): void {
    for (const giving of this.#givings.values()) giving.stop();
    this.#givings.clear();
  }

  /** What is here and to be elsewhere, and not on its way yet. */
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
  /** The next shards that are due there, unless fewer moves are to go at once. */
  readonly next: () => ShardRange | undefined;
  readonly begun: Set<Shards>;
  readonly ended: () => void;
}

interface Moving {
  readonly shards: Shards;
  readonly sinceMs: number;
  readonly commitMs: number;
}

/** One move after another, to one group. */
class Giving<C> {
  readonly #options: GivingOptions<C>;
  readonly #actor: Actor<typeof givingMachine>;
  /** What is on its way, since when, and how long it took until that was committed, ms. */
  #moving: Moving | undefined;
  #restMs = restMinMs;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: GivingOptions<C>) {
    this.#options = options;
    const { clock } = options.office;
    // Nothing is sent while an entry is applied, or the chart takes a step.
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

  /** What was on its way may have arrived, or be back. */
  look(): void {
    const moving = this.#moving;
    if (moving === undefined) return;
    const { owned, open } = this.#options.status();
    if (open.some((move) => overlap(move, moving.shards))) return;
    this.#ended(moving, !owned.some((own) => overlap(own, moving.shards)));
  }

  /** The next move begins while the entry is committed that ends this one. */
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
