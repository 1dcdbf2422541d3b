/**
 * A model checker for shard moves, with the production tables, statechart and movers. Any message
 * may arrive now, again or never. Leaders may be deposed at any time, and keep running unaware. A
 * group is modelled as one state machine, since Raft itself is tested elsewhere. It is restored
 * from a snapshot for each entry, which models a crash between any two entries.
 */
import { jsonShardCodec } from '../../../services/platform/sharding/shards/shardCodec.js';
import {
  entryAt,
  LeaderStates,
  type Machine,
  type MakeMachine,
  restoreFrom,
  snapshotOf,
} from './leaderModel.fixture.js';
import { shardedText } from './shardedText.fixture.js';
import { ValueInterner } from './valueInterner.fixture.js';

export interface ExploreOptions {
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

export interface ExplorationResult {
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
export function exploreMoves(options: ExploreOptions): ExplorationResult {
  const explorer = new Explorer(options);
  const first = explorer.start();
  const stateIds = new Map([[JSON.stringify(first), 0]]);
  const worlds: World[] = [first];
  const parents: { readonly from: number; readonly label: string }[] = [{ from: -1, label: '' }];
  const predecessors: number[][] = [[]];
  const serving: number[] = [];
  const traceTo = (stateId: number): string[] => {
    const { from, label } = parents[stateId]!;
    return from < 0 ? [] : [...traceTo(from), label];
  };
  for (let stateId = 0; stateId < worlds.length; stateId++) {
    const world = worlds[stateId]!;
    const wrong = explorer.findViolation(world);
    if (wrong !== undefined) return { worlds: worlds.length, wrong, trace: traceTo(stateId) };
    if (explorer.served(world).length > 0) serving.push(stateId);
    for (const [label, next] of explorer.successors(world)) {
      const key = JSON.stringify(next);
      const knownId = stateIds.get(key);
      if (knownId !== undefined) predecessors[knownId]!.push(stateId);
      else {
        stateIds.set(key, worlds.length);
        predecessors.push([stateId]);
        parents.push({ from: stateId, label });
        worlds.push(next);
      }
    }
  }
  const stuck = firstStuck(predecessors, serving);
  if (stuck === undefined) return { worlds: worlds.length, wrong: undefined, trace: [] };
  return { worlds: worlds.length, wrong: 'no group will ever serve it', trace: traceTo(stuck) };
}

/** Returns the first state from which no state with a serving group is reachable. */
function firstStuck(
  predecessors: readonly (readonly number[])[],
  serving: readonly number[],
): number | undefined {
  const canReachServing = new Set(serving);
  const work = [...serving];
  for (let stateId = work.pop(); stateId !== undefined; stateId = work.pop()) {
    for (const before of predecessors[stateId]!) {
      if (canReachServing.has(before)) continue;
      canReachServing.add(before);
      work.push(before);
    }
  }
  const stuck = predecessors.findIndex((_, stateId) => !canReachServing.has(stateId));
  return stuck < 0 ? undefined : stuck;
}

/** The new group state and the result after applying an entry. */
interface Applied {
  readonly state: number;
  readonly answer: number;
}

class Explorer {
  readonly #options: Required<ExploreOptions>;
  readonly #names: readonly string[];
  readonly #states = new ValueInterner<string>();
  readonly #responses = new ValueInterner<unknown>();
  readonly #leaders: LeaderStates;
  readonly #applied = new Map<string, Applied>();
  /** Memoizes the shard's text for each group state. Undefined if the shard is not served. */
  readonly #read = new Map<number, string | undefined>();

  constructor(options: ExploreOptions) {
    const { leaders = 2, losses = 1, writes = 1, make = shardedText, moves } = options;
    this.#options = { leaders, losses, writes, make, moves };
    this.#names = [...new Set(moves.join(''))].sort();
    this.#leaders = new LeaderStates(make, losses);
  }

  start(): World {
    const { moves } = this.#options;
    const groups = this.#names.map((name) => this.#states.intern(snapshotOf(this.#machine(name))));
    const sourceGroups = this.#names.filter((name) => moves.some((move) => move[0] === name));
    const leaders = sourceGroups.map((name) => this.#elected(groups, name, 1));
    return { groups, leaders, gone: [], answers: [], due: moves, acknowledged: '' };
  }

  /** The shard's text in each group that serves it. */
  served({ groups }: World): string[] {
    return groups.flatMap((state, index) => this.#readShard(state, index) ?? []);
  }

  findViolation(world: World): string | undefined {
    const [text, other] = this.served(world);
    if (other !== undefined) return 'two groups serve it';
    if (text === undefined || text === world.acknowledged) return undefined;
    return `"${text}" is there, and "${world.acknowledged}" was acknowledged`;
  }

  *successors(world: World): Generator<Step> {
    yield* this.#moves(world);
    yield* this.#clients(world);
    const commandIds = new Set(world.leaders.flatMap((leader) => this.#leaders.get(leader).orders));
    for (const commandId of commandIds) {
      const { to, command } = this.#leaders.orders.get(commandId);
      const [next, responseId] = this.#apply(world, to, command);
      const isNew = !world.answers.some(
        ([answeredCommandId, knownAnswer]) =>
          answeredCommandId === commandId && knownAnswer === responseId,
      );
      const answers = isNew ? [...next.answers, [commandId, responseId] as const] : next.answers;
      yield [
        `${to} applies ${describeCommand(command)}`,
        this.#pruneResponses({ ...next, answers }),
      ];
    }
    for (const index of world.leaders.keys()) {
      if (!world.gone.includes(index)) yield* this.#leaderSteps(world, index);
    }
  }

  *#moves(world: World): Generator<Step> {
    for (const [index, [from = '', to = '']] of world.due.entries()) {
      const beginCommand = jsonShardCodec.order({ order: 'begin', first: 0, last: 0, to });
      const [next] = this.#apply(world, from, beginCommand);
      if (next === world) continue;
      yield [`${from} begins to give to ${to}`, { ...next, due: world.due.toSpliced(index, 1) }];
    }
  }

  *#clients(world: World): Generator<Step> {
    const { acknowledged, groups } = world;
    const letter = 'xyz'[acknowledged.length]!;
    for (const [index, name] of this.#names.entries()) {
      const isServed = this.#readShard(groups[index]!, index) !== undefined;
      if (!isServed || acknowledged.length >= this.#options.writes) continue;
      const [next] = this.#apply(world, name, letter);
      yield [`${name} appends ${letter}`, { ...next, acknowledged: acknowledged + letter }];
    }
  }

  /** Yields the steps of one leader: its possible inputs, and the election of a successor. */
  *#leaderSteps(world: World, index: number): Generator<Step> {
    const leaderId = world.leaders[index]!;
    const { group, term, open, isResting, mayLose } = this.#leaders.get(leaderId);
    const label = `leader ${term} of ${group}`;
    const withLeader = (next: number) =>
      this.#pruneResponses({ ...world, leaders: world.leaders.with(index, next) });
    for (const { ask, order } of open) {
      for (const [answeredCommandId, responseId] of world.answers) {
        // The leader's own group responds by applying the entry.
        if (answeredCommandId !== order || this.#leaders.orders.get(order).to === group) continue;
        const response = this.#responses.get(responseId);
        const next = this.#leaders.afterInput(leaderId, {
          type: 'answered',
          ask,
          answer: response,
        });
        yield [`${label} receives ${JSON.stringify(response)}`, withLeader(next)];
      }
      const lost = mayLose && this.#leaders.afterInput(leaderId, { type: 'answered', ask });
      if (lost !== false) yield [`${label} loses a response`, withLeader(lost)];
    }
    if (isResting)
      yield [`${label} wakes`, withLeader(this.#leaders.afterInput(leaderId, { type: 'woken' }))];
    const isLast = this.#leaderOf(world, group) === index;
    if (!isLast || term >= this.#options.leaders) return;
    const leaders = [...world.leaders, this.#elected(world.groups, group, term + 1)];
    yield [`${group} elects leader ${term + 1}`, { ...world, leaders }];
    const gone = [...world.gone, index];
    yield [
      `${label} crashes, and another is elected`,
      this.#pruneResponses({ ...world, leaders, gone }),
    ];
  }

  /** Drops the responses that no leader is waiting for. */
  #pruneResponses(world: World): World {
    const liveLeaders = world.leaders.filter((_, index) => !world.gone.includes(index));
    const open = new Set(
      liveLeaders.flatMap((leader) => this.#leaders.get(leader).open.map(({ order }) => order)),
    );
    const answers = world.answers.filter(([commandId]) => open.has(commandId));
    return { ...world, answers: answers.sort((a, b) => a[0] - b[0] || a[1] - b[1]) };
  }

  #leaderOf({ leaders }: World, name: string): number {
    return leaders.findLastIndex((leader) => this.#leaders.get(leader).group === name);
  }

  #elected(groups: readonly number[], group: string, term: number): number {
    const snapshot = this.#states.get(groups[this.#names.indexOf(group)]!);
    return this.#leaders.afterHistory({ group, term, snapshot, news: [] });
  }

  /** Applies a command in a group and on its leader. Returns the same state if nothing changes. */
  #apply(world: World, name: string, command: unknown): readonly [World, answer: number] {
    const groupIndex = this.#names.indexOf(name);
    const state = world.groups[groupIndex]!;
    // Only entries that begin a move need distinct indexes.
    const index = 1 + this.#options.moves.length - world.due.length;
    const { state: next, answer: responseId } = this.#applyCached(
      state,
      groupIndex,
      command,
      index,
    );
    if (next === state) return [world, responseId];
    const groups = world.groups.with(groupIndex, next);
    const leader = this.#leaderOf(world, name);
    if (leader < 0) return [{ ...world, groups }, responseId];
    const input = { type: 'applied', command, index } as const;
    const leaders = world.leaders.with(
      leader,
      this.#leaders.afterInput(world.leaders[leader]!, input),
    );
    return [this.#pruneResponses({ ...world, groups, leaders }), responseId];
  }

  #applyCached(state: number, groupIndex: number, command: unknown, index: number): Applied {
    const key = `${state} ${groupIndex} ${index} ${JSON.stringify(command)}`;
    let applied = this.#applied.get(key);
    if (applied === undefined) {
      const machine = this.#machine(this.#names[groupIndex]!, this.#states.get(state));
      const responseId = this.#responses.intern(machine.apply(command, entryAt(index)));
      applied = { state: this.#states.intern(snapshotOf(machine)), answer: responseId };
      this.#applied.set(key, applied);
    }
    return applied;
  }

  #readShard(state: number, index: number): string | undefined {
    const key = state * this.#names.length + index;
    if (!this.#read.has(key)) {
      this.#read.set(key, queryText(this.#machine(this.#names[index]!, this.#states.get(state))));
    }
    return this.#read.get(key);
  }

  #machine(name: string, snapshot?: string): Machine {
    const machine = this.#options.make(name, () => {
      throw new Error('only leaders send requests');
    });
    return snapshot === undefined ? machine : restoreFrom(machine, snapshot);
  }
}

function queryText(machine: Machine): string | undefined {
  try {
    return machine.query!(null) as string;
  } catch {
    return undefined;
  }
}

function describeCommand(command: unknown): string {
  const order = jsonShardCodec.readOrder(command);
  const { attempt = '', place: index = '' } = order as { attempt?: number; place?: number };
  return [order!.order, attempt, index].join(' ').trim();
}
