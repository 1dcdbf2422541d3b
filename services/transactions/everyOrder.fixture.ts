/**
 * For tests: tries every order of events between groups that carry out transactions, and while
 * shards move. The groups are real state machines, and the drivers real charts. Whatever a driver
 * ever knew, somebody may still know, and act on it now, again, or never: so there is a crash of
 * whoever drives after every step, and any number of drivers at a time.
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

/** What happens, in any order: shards are numbered as the groups that have them at first. */
export interface Story {
  /** By transaction the shards that it appends its number to. */
  readonly transactions: readonly (readonly number[])[];
  /** One after another, a letter is appended to each of these shards by itself. */
  readonly writes?: readonly number[];
  /** A shard, and the group that it is to move to. */
  readonly moves?: readonly (readonly [shard: number, to: number])[];
}

export interface Explored {
  readonly worlds: number;
  /** What is wrong in the first world where something is. */
  readonly wrong?: string;
}

type Answered = { readonly '@transactions': TransactionVerdict<string> };
type Chart = Pick<SnapshotFrom<typeof transactionMachine>, 'value' | 'context'>;

interface World {
  /** Numbers of states of groups. */
  readonly groups: readonly number[];
  /** By transaction its name, once it has begun, and what drivers know: numbers of charts. */
  readonly begun: readonly (readonly [name: number, charts: readonly number[]] | null)[];
  /** By move its name, and what was decided. */
  readonly moving: readonly (readonly [name: number, outcome: '' | 'taken' | 'refused'] | null)[];
  /** What had ended before something began, by its letter; and what has ended. */
  readonly before: Readonly<Record<string, string>>;
  readonly ended: string;
  readonly index: number;
}

const letters = 'abcdef';

/** Tries all there is, or answers what is wrong. */
export function explore(story: Story): Explored {
  return new Exploration(story).run();
}

class Exploration {
  readonly #story: Story;
  readonly #groups = new Numbered();
  readonly #charts = new Numbered();
  /** What an entry makes of a group is worked out once. */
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
    return { worlds: this.#worlds.length, ...(isStuck && { wrong: 'held for ever' }) };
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

  /** Somebody who drives has heard something; who knew less is still there. */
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
    // Whoever drives waits until no transaction holds it, or gives the move up.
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

  /** The groups after an entry in the log of one of them, and what it answers. */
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
      // It is held, or not here.
    }
    return [this.#groups.numberOf(textOf(machine)), answer] as const;
  }

  #chartOf(parts: OpenTransaction<Append>['parts']): number {
    const input = { between: between({ transaction: 0, parts }) };
    return this.#numberOf(initialTransition(transactionMachine, input)[0]);
  }

  /** Without what makes no difference any more: there would be more worlds, and nothing else. */
  #numberOf({ value, context }: Chart): number {
    const isDecided = context.isDone !== undefined;
    const toHold = isDecided || context.isRefused ? [] : context.toHold;
    const known = { ...context, toHold, isRefused: !isDecided && context.isRefused };
    return this.#charts.numberOf(JSON.stringify({ value, context: known }));
  }

  /** Who rests wakes at some time: that is when it goes on. */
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
