/**
 * A model checker for transactions and concurrent shard moves. Groups are real state machines and
 * coordinators are real statecharts. Every state that a coordinator has ever reached stays active
 * and may act now, again or never. This models a coordinator crash after every step, and any number
 * of concurrent coordinators.
 */
import { initialTransition, type SnapshotFrom, transition } from 'xstate';
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import type { ShardOrder, ShardVerdict } from '../shards/shardOrder.js';
import { reaching, wrongIn } from './everyOrderLaws.fixture.js';
import {
  firstGroup,
  type Looked,
  looked,
  machineOf,
  Numbered,
  textOf,
} from './groupStates.fixture.js';
import { between, eventOf, ordersOf } from './ordersOf.js';
import type { Append } from './shardedTexts.fixture.js';
import { type TransactionEvent, transactionMachine } from './transaction.js';
import type { OpenTransaction, TransactionOrder, TransactionVerdict } from './transactionOrder.js';

/** The operations to interleave. Shard n starts in group n. */
export interface Story {
  /** For each transaction, the shards to which it appends its number. */
  readonly transactions: readonly (readonly number[])[];
  /** Shards that each receive one non-transactional write of a letter, in sequence. */
  readonly writes?: readonly number[];
  /** Shard moves, each with its destination group. */
  readonly moves?: readonly (readonly [shard: number, to: number])[];
}

export interface Explored {
  readonly worlds: number;
  /** The first invariant violation found, if any. */
  readonly wrong?: string;
}

type Answered = { readonly '@transactions': TransactionVerdict<string> };
type Chart = Pick<SnapshotFrom<typeof transactionMachine>, 'value' | 'context'>;

interface World {
  /** The interned state of each group. */
  readonly groups: readonly number[];
  /** For each transaction that has begun: its id and the interned states of its coordinators. */
  readonly begun: readonly (readonly [name: number, charts: readonly number[]] | null)[];
  /** For each move that has begun: its id and the destination's decision. */
  readonly moving: readonly (readonly [name: number, outcome: '' | 'taken' | 'refused'] | null)[];
  /** Real-time order: for each operation, the operations that completed before it began. */
  readonly before: Readonly<Record<string, string>>;
  readonly ended: string;
  readonly index: number;
}

const letters = 'abcdef';

/** Explores every reachable state, and stops at the first violation. */
export function explore(story: Story): Explored {
  return new Exploration(story).run();
}

class Exploration {
  readonly #story: Story;
  readonly #groups = new Numbered();
  readonly #charts = new Numbered();
  /** Memoizes the effect of a command on a group state. */
  readonly #applied = new Map<string, readonly [group: number, answer: unknown]>();
  readonly #stepped = new Map<string, number>();
  readonly #texts = new Map<number, Looked>();
  readonly #seen = new Map<string, number>();
  readonly #worlds: World[] = [];
  readonly #comesFrom: number[][] = [];

  constructor(story: Story) {
    this.#story = story;
  }

  run(): Explored {
    const { transactions, moves = [] } = this.#story;
    this.#reach(
      {
        groups: [0, 1, 2].map((shard) => this.#groups.numberOf(firstGroup(shard))),
        begun: transactions.map(() => null),
        moving: moves.map(() => null),
        before: {},
        ended: '',
        index: 1,
      },
      -1,
    );
    const free: number[] = [];
    for (let at = 0; at < this.#worlds.length; at++) {
      const world = this.#worlds[at]!;
      const looked = world.groups.map((group) => this.#look(group));
      const wrong = wrongIn(world, looked, transactions);
      if (wrong !== undefined) return { worlds: this.#worlds.length, wrong };
      if (looked.every(({ isFree }) => isFree)) free.push(at);
      for (const next of this.#next(world)) this.#reach(next, at);
    }
    const isStuck = reaching(this.#comesFrom, free) < this.#worlds.length;
    return { worlds: this.#worlds.length, ...(isStuck && { wrong: 'a lock is never released' }) };
  }

  #reach(world: World, from: number): void {
    const name = JSON.stringify(world);
    const known = this.#seen.get(name) ?? this.#worlds.length;
    if (known === this.#worlds.length) {
      this.#seen.set(name, known);
      this.#worlds.push(world);
      this.#comesFrom.push([]);
    }
    if (from >= 0) this.#comesFrom[known]!.push(from);
  }

  *#next(world: World): Generator<World> {
    for (const t of this.#story.transactions.keys()) {
      yield* world.begun[t] === null ? this.#begin(world, t) : this.#drive(world, t);
    }
    for (const m of world.moving.keys()) yield* this.#move(world, m);
    yield* this.#write(world);
  }

  #partsOf(t: number) {
    return this.#story.transactions[t]!.map((shard) => {
      const command: Append = { shard, text: `${t}` };
      return { group: `${shard}`, commands: [command] };
    });
  }

  *#begin(world: World, t: number): Generator<World> {
    const parts = this.#partsOf(t);
    const [groups, answer] = this.#order(world, parts[0]!.group, { order: 'begin', parts });
    if (answer.verdict !== 'begun') return;
    const chart = this.#chartOf(parts);
    yield {
      ...world,
      groups,
      begun: world.begun.with(t, [answer.transaction, [chart]]),
      before: { ...world.before, [t]: world.ended },
      index: world.index + 1,
    };
  }

  *#drive(world: World, t: number): Generator<World> {
    const [transaction, charts] = world.begun[t]!;
    const parts = this.#partsOf(t);
    const lowest = world.groups[Number(parts[0]!.group)]!;
    const floors = new Set([transaction, this.#look(lowest).floor]);
    for (const number of charts) {
      const chart = JSON.parse(this.#charts.all[number]!) as Chart;
      yield this.#learn(world, t, number, { type: 'late' });
      for (const floor of floors) {
        const open: OpenTransaction<Append> = { transaction, parts };
        const orders = ordersOf<Append, string>(chart, open, floor);
        for (const [group, order] of orders) {
          const [groups, answer] = this.#order(world, group, order);
          yield this.#learn({ ...world, groups }, t, number, eventOf(group, answer));
        }
      }
    }
  }

  /** Delivers an event to a coordinator. Its previous state stays active as a stale coordinator. */
  #learn(world: World, t: number, chart: number, event: TransactionEvent): World {
    const [name, charts] = world.begun[t]!;
    const next = this.#step(chart, event);
    const isOver = this.#charts.all[next]!.startsWith('{"value":"ended"');
    if (isOver || charts.includes(next)) return world;
    const known = [...charts, next].sort((a, b) => a - b);
    const isDone = event.type === 'decided' && event.isDone && !world.ended.includes(`${t}`);
    return {
      ...world,
      begun: world.begun.with(t, [name, known]),
      ended: isDone ? sorted(`${world.ended}${t}`) : world.ended,
    };
  }

  *#move(world: World, m: number): Generator<World> {
    const [shard, to] = this.#story.moves![m]!;
    const shards = { first: shard, last: shard };
    const drive = world.moving[m]!;
    if (drive === null) {
      const order = { order: 'begin', ...shards, to: `${to}` } as const;
      const [groups, answer] = this.#shardOrder(world, shard, order);
      if (answer.verdict !== 'begun') return;
      const moving = world.moving.with(m, [answer.move, '']);
      yield { ...world, groups, moving, index: world.index + 1 };
      return;
    }
    const [move, outcome] = drive;
    if (outcome !== '') {
      const order = { order: 'end', move, isTaken: outcome === 'taken' } as const;
      yield { ...world, groups: this.#shardOrder(world, shard, order)[0] };
      return;
    }
    // The mover waits until the shard is unlocked, or aborts the move.
    if (this.#look(world.groups[shard]!).held.includes(shard)) {
      const order = { order: 'end', move, isTaken: false } as const;
      yield { ...world, groups: this.#shardOrder(world, shard, order)[0] };
      return;
    }
    const bytes = new TextEncoder().encode(
      JSON.stringify({ [shard]: this.#look(world.groups[shard]!).texts[shard] ?? '' }),
    );
    const known = { from: `${shard}`, move, floor: move, attempt: 1 };
    const decide = { order: 'decide', ...known, ...shards, pieces: 1, bytes } as const;
    const [groups, { verdict }] = this.#shardOrder(world, to, decide);
    if (verdict !== 'taken' && verdict !== 'refused') return;
    yield { ...world, groups, moving: world.moving.with(m, [move, verdict]) };
  }

  *#write(world: World): Generator<World> {
    const { writes = [] } = this.#story;
    const letter = letters[world.ended.split('').filter((one) => letters.includes(one)).length]!;
    const shard = writes[letters.indexOf(letter)];
    if (shard === undefined) return;
    for (const group of world.groups.keys()) {
      const [groups, answer] = this.#apply(world, group, { shard, text: letter });
      if (answer === 'elsewhere') continue;
      const before = { ...world.before, [letter]: world.ended };
      yield { ...world, groups, before, ended: sorted(world.ended + letter) };
    }
  }

  #order(world: World, group: string, order: TransactionOrder<Append, string>) {
    const [groups, answer] = this.#apply(world, Number(group), { '@transactions': order });
    return [groups, (answer as Answered)['@transactions']] as const;
  }

  #shardOrder(world: World, group: number, order: ShardOrder) {
    const bytes = order.order === 'decide' && btoa(String.fromCharCode(...order.bytes));
    const command = { '@shards': bytes === false ? order : { ...order, bytes } };
    return this.#apply(world, group, command) as readonly [readonly number[], ShardVerdict];
  }

  /** Applies a command to one group. Returns the new group states and the result. */
  #apply({ groups, index }: World, group: number, command: unknown) {
    const name = `${groups[group]} ${index} ${JSON.stringify(command)}`;
    const known = this.#applied.get(name) ?? this.#applyNow(group, groups[group]!, command, index);
    this.#applied.set(name, known);
    return [groups.with(group, known[0]), known[1]] as const;
  }

  #applyNow(group: number, state: number, command: unknown, index: number) {
    const machine = machineOf(group, this.#groups.all[state]!);
    let answer: unknown = 'elsewhere';
    try {
      answer = machine.apply(command, { index, at: 0, term: 1 } as AppliedEntry);
    } catch {
      // The shard is locked, or belongs to another group.
    }
    return [this.#groups.numberOf(textOf(machine)), answer] as const;
  }

  #chartOf(parts: OpenTransaction<Append>['parts']): number {
    const input = { between: between({ transaction: 0, parts }) };
    return this.#numberOf(initialTransition(transactionMachine, input)[0]);
  }

  /** Interns a coordinator state. Clears irrelevant context first, to shrink the state space. */
  #numberOf({ value, context }: Chart): number {
    const isDecided = context.isDone !== undefined;
    const toHold = isDecided || context.isRefused ? [] : context.toHold;
    const known = { ...context, toHold, isRefused: !isDecided && context.isRefused };
    return this.#charts.numberOf(JSON.stringify({ value, context: known }));
  }

  /** Runs one coordinator transition, skipping over backoff. */
  #step(chart: number, event: TransactionEvent): number {
    const name = `${chart} ${JSON.stringify(event)}`;
    const known = this.#stepped.get(name);
    if (known !== undefined) return known;
    const { value, context } = JSON.parse(this.#charts.all[chart]!) as Chart;
    const machine = transactionMachine;
    let at = machine.resolveState({ value, context });
    if (event.type === 'late') [at] = transition(machine, at, { type: 'lost' });
    [at] = transition(machine, at, event);
    if (at.value === 'resting') [at] = transition(machine, at, { type: 'wake' });
    this.#stepped.set(name, this.#numberOf(at));
    return this.#stepped.get(name)!;
  }

  #look(group: number): Looked {
    const known = this.#texts.get(group) ?? looked(this.#groups.all[group]!);
    this.#texts.set(group, known);
    return known;
  }
}

const sorted = (text: string) => text.split('').sort().join('');
