/**
 * A model checker for shard moves, with the production tables, statechart and movers. Any message
 * may arrive now, again or never. Leaders may be deposed at any time, and keep running unaware. A
 * group is modelled as one state machine, since Raft itself is tested elsewhere. It is restored
 * from a snapshot for each entry, which models a crash between any two entries.
 */
import { jsonShardCodec } from '../../services/shards/shardCodec.js';
import { entryAt, type Machine, type MakeMachine, openedAt, snapshotOf } from './driver.fixture.js';
import { Leaders } from './leaders.fixture.js';
import { Numbered } from './numbered.fixture.js';
import { shardedText } from './shardedText.fixture.js';

export interface EveryOrderOptions {
  /** The moves, in any order. `ab` moves the shard from group `a`, its first owner, to `b`. */
  readonly moves: readonly string[];
  /** The number of successive leaders of each source group. Default: 2. */
  readonly leaders?: number;
  /** The number of responses that each leader may lose. Default: 1. */
  readonly losses?: number;
  /** The number of client appends. Default: 1. */
  readonly writes?: number;
  /** Creates a group's state machine. */
  readonly make?: MakeMachine;
}

export interface Explored {
  readonly worlds: number;
  /** The violated invariant, if any. */
  readonly wrong: string | undefined;
  /** The shortest sequence of steps that leads to the violation. */
  readonly trace: readonly string[];
}

/** A state of the model. Its components are interned as numbers. */
interface World {
  /** The state of each group. */
  readonly groups: readonly number[];
  /** All leaders, in order of election. A group's last one is its current leader. */
  readonly leaders: readonly number[];
  /** The indexes of crashed leaders. Their messages may still arrive. */
  readonly gone: readonly number[];
  /** The responses to commands that a leader is waiting for. */
  readonly answers: readonly (readonly [order: number, answer: number])[];
  /** Moves that have not begun. */
  readonly due: readonly string[];
  readonly acknowledged: string;
}

type Step = readonly [label: string, next: World];

/** Explores every interleaving, and stops at the first violation. */
export function exploreMoves(options: EveryOrderOptions): Explored {
  const explorer = new Explorer(options);
  const first = explorer.start();
  const seen = new Map([[JSON.stringify(first), 0]]);
  const worlds: World[] = [first];
  const cameBy: { readonly from: number; readonly label: string }[] = [{ from: -1, label: '' }];
  const comesFrom: number[][] = [[]];
  const serving: number[] = [];
  const traceTo = (at: number): string[] => {
    const { from, label } = cameBy[at]!;
    return from < 0 ? [] : [...traceTo(from), label];
  };
  for (let at = 0; at < worlds.length; at++) {
    const world = worlds[at]!;
    const wrong = explorer.flawOf(world);
    if (wrong !== undefined) return { worlds: worlds.length, wrong, trace: traceTo(at) };
    if (explorer.served(world).length > 0) serving.push(at);
    for (const [label, next] of explorer.successors(world)) {
      const name = JSON.stringify(next);
      const known = seen.get(name);
      if (known !== undefined) comesFrom[known]!.push(at);
      else {
        seen.set(name, worlds.length);
        comesFrom.push([at]);
        cameBy.push({ from: at, label });
        worlds.push(next);
      }
    }
  }
  const stuck = firstStuck(comesFrom, serving);
  if (stuck === undefined) return { worlds: worlds.length, wrong: undefined, trace: [] };
  return { worlds: worlds.length, wrong: 'no group will ever serve it', trace: traceTo(stuck) };
}

/** Returns the first state from which no state with a serving group is reachable. */
function firstStuck(
  comesFrom: readonly (readonly number[])[],
  serving: readonly number[],
): number | undefined {
  const free = new Set(serving);
  const work = [...serving];
  for (let at = work.pop(); at !== undefined; at = work.pop()) {
    for (const before of comesFrom[at]!) {
      if (free.has(before)) continue;
      free.add(before);
      work.push(before);
    }
  }
  const stuck = comesFrom.findIndex((_, at) => !free.has(at));
  return stuck < 0 ? undefined : stuck;
}

/** The new group state and the result after applying an entry. */
interface Applied {
  readonly state: number;
  readonly answer: number;
}

class Explorer {
  readonly #options: Required<EveryOrderOptions>;
  readonly #names: readonly string[];
  readonly #states = new Numbered<string>();
  readonly #answers = new Numbered<unknown>();
  readonly #leaders: Leaders;
  readonly #applied = new Map<string, Applied>();
  /** Memoizes the shard's text for each group state. Undefined if the shard is not served. */
  readonly #read = new Map<number, string | undefined>();

  constructor(options: EveryOrderOptions) {
    const { leaders = 2, losses = 1, writes = 1, make = shardedText, moves } = options;
    this.#options = { leaders, losses, writes, make, moves };
    this.#names = [...new Set(moves.join(''))].sort();
    this.#leaders = new Leaders(make, losses);
  }

  start(): World {
    const { moves } = this.#options;
    const groups = this.#names.map((name) => this.#states.of(snapshotOf(this.#machine(name))));
    const givers = this.#names.filter((name) => moves.some((move) => move[0] === name));
    const leaders = givers.map((name) => this.#elected(groups, name, 1));
    return { groups, leaders, gone: [], answers: [], due: moves, acknowledged: '' };
  }

  /** The shard's text in each group that serves it. */
  served({ groups }: World): string[] {
    return groups.flatMap((state, place) => this.#readIn(state, place) ?? []);
  }

  flawOf(world: World): string | undefined {
    const [text, other] = this.served(world);
    if (other !== undefined) return 'two groups serve it';
    if (text === undefined || text === world.acknowledged) return undefined;
    return `"${text}" is there, and "${world.acknowledged}" was acknowledged`;
  }

  *successors(world: World): Generator<Step> {
    yield* this.#moves(world);
    yield* this.#clients(world);
    const orders = new Set(world.leaders.flatMap((leader) => this.#leaders.get(leader).orders));
    for (const order of orders) {
      const { to, command } = this.#leaders.orders.get(order);
      const [next, answer] = this.#apply(world, to, command);
      const isNew = !world.answers.some(([known, given]) => known === order && given === answer);
      const answers = isNew ? [...next.answers, [order, answer] as const] : next.answers;
      yield [`${to} applies ${wordsOf(command)}`, this.#tidied({ ...next, answers })];
    }
    for (const place of world.leaders.keys()) {
      if (!world.gone.includes(place)) yield* this.#led(world, place);
    }
  }

  *#moves(world: World): Generator<Step> {
    for (const [place, [from = '', to = '']] of world.due.entries()) {
      const order = jsonShardCodec.order({ order: 'begin', first: 0, last: 0, to });
      const [next] = this.#apply(world, from, order);
      if (next === world) continue;
      yield [`${from} begins to give to ${to}`, { ...next, due: world.due.toSpliced(place, 1) }];
    }
  }

  *#clients(world: World): Generator<Step> {
    const { acknowledged, groups } = world;
    const letter = 'xyz'[acknowledged.length]!;
    for (const [place, name] of this.#names.entries()) {
      const isServed = this.#readIn(groups[place]!, place) !== undefined;
      if (!isServed || acknowledged.length >= this.#options.writes) continue;
      const [next] = this.#apply(world, name, letter);
      yield [`${name} appends ${letter}`, { ...next, acknowledged: acknowledged + letter }];
    }
  }

  /** Yields the steps of one leader: its possible inputs, and the election of a successor. */
  *#led(world: World, place: number): Generator<Step> {
    const number = world.leaders[place]!;
    const { group, term, open, isResting, mayLose } = this.#leaders.get(number);
    const who = `leader ${term} of ${group}`;
    const told = (next: number) =>
      this.#tidied({ ...world, leaders: world.leaders.with(place, next) });
    for (const { ask, order } of open) {
      for (const [known, answer] of world.answers) {
        // The leader's own group responds by applying the entry.
        if (known !== order || this.#leaders.orders.get(order).to === group) continue;
        const heard = this.#answers.get(answer);
        const next = this.#leaders.told(number, { type: 'answered', ask, answer: heard });
        yield [`${who} receives ${JSON.stringify(heard)}`, told(next)];
      }
      const lost = mayLose && this.#leaders.told(number, { type: 'answered', ask });
      if (lost !== false) yield [`${who} loses a response`, told(lost)];
    }
    if (isResting) yield [`${who} wakes`, told(this.#leaders.told(number, { type: 'woken' }))];
    const isLast = this.#leaderOf(world, group) === place;
    if (!isLast || term >= this.#options.leaders) return;
    const leaders = [...world.leaders, this.#elected(world.groups, group, term + 1)];
    yield [`${group} elects leader ${term + 1}`, { ...world, leaders }];
    const gone = [...world.gone, place];
    yield [`${who} crashes, and another is elected`, this.#tidied({ ...world, leaders, gone })];
  }

  /** Drops the responses that no leader is waiting for. */
  #tidied(world: World): World {
    const left = world.leaders.filter((_, place) => !world.gone.includes(place));
    const open = new Set(
      left.flatMap((leader) => this.#leaders.get(leader).open.map(({ order }) => order)),
    );
    const answers = world.answers.filter(([order]) => open.has(order));
    return { ...world, answers: answers.sort((a, b) => a[0] - b[0] || a[1] - b[1]) };
  }

  #leaderOf({ leaders }: World, name: string): number {
    return leaders.findLastIndex((leader) => this.#leaders.get(leader).group === name);
  }

  #elected(groups: readonly number[], group: string, term: number): number {
    const snapshot = this.#states.get(groups[this.#names.indexOf(group)]!);
    return this.#leaders.after({ group, term, snapshot, news: [] });
  }

  /** Applies a command in a group and on its leader. Returns the same state if nothing changes. */
  #apply(world: World, name: string, command: unknown): readonly [World, answer: number] {
    const place = this.#names.indexOf(name);
    const state = world.groups[place]!;
    // Only entries that begin a move need distinct indexes.
    const index = 1 + this.#options.moves.length - world.due.length;
    const { state: next, answer } = this.#after(state, place, command, index);
    if (next === state) return [world, answer];
    const groups = world.groups.with(place, next);
    const leader = this.#leaderOf(world, name);
    if (leader < 0) return [{ ...world, groups }, answer];
    const news = { type: 'applied', command, index } as const;
    const leaders = world.leaders.with(leader, this.#leaders.told(world.leaders[leader]!, news));
    return [this.#tidied({ ...world, groups, leaders }), answer];
  }

  #after(state: number, place: number, command: unknown, index: number): Applied {
    const key = `${state} ${place} ${index} ${JSON.stringify(command)}`;
    let applied = this.#applied.get(key);
    if (applied === undefined) {
      const machine = this.#machine(this.#names[place]!, this.#states.get(state));
      const answer = this.#answers.of(machine.apply(command, entryAt(index)));
      applied = { state: this.#states.of(snapshotOf(machine)), answer };
      this.#applied.set(key, applied);
    }
    return applied;
  }

  #readIn(state: number, place: number): string | undefined {
    const key = state * this.#names.length + place;
    if (!this.#read.has(key)) {
      this.#read.set(key, textIn(this.#machine(this.#names[place]!, this.#states.get(state))));
    }
    return this.#read.get(key);
  }

  #machine(name: string, snapshot?: string): Machine {
    const machine = this.#options.make(name, () => {
      throw new Error('only leaders send requests');
    });
    return snapshot === undefined ? machine : openedAt(machine, snapshot);
  }
}

function textIn(machine: Machine): string | undefined {
  try {
    return machine.query!(null) as string;
  } catch {
    return undefined;
  }
}

function wordsOf(command: unknown): string {
  const order = jsonShardCodec.readOrder(command);
  const { attempt = '', place = '' } = order as { attempt?: number; place?: number };
  return [order!.order, attempt, place].join(' ').trim();
}
