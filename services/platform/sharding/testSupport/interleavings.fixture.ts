/**
 * A model checker for transactions and concurrent shard moves. Groups are real state machines and
 * coordinators are real statecharts. Every state that a coordinator has ever reached stays active
 * and may act now, again or never. This models a coordinator crash after every step, and any number
 * of concurrent coordinators.
 */

import { initialTransition, type SnapshotFrom, transition } from 'xstate';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import type { ShardOrder, ShardVerdict } from '../shards/controlCommands.js';
import {
  commandsToSend,
  eventForResponse,
  middleParticipants,
} from '../transactions/coordinator.js';
import { type CoordinatorEvent, coordinatorMachine } from '../transactions/coordinatorMachine.js';
import type {
  ParticipantResult,
  TransactionCommand,
  TransactionRecord,
} from '../transactions/transactionCommand.js';
import {
  type GroupView,
  Interner,
  initialGroupState,
  inspectGroup,
  restoreGroup,
  serializeGroup,
} from './groupStates.fixture.js';
import type { Append } from './shardedTexts.fixture.js';

/** The operations to interleave. Shard n starts in group n. */
export interface Scenario {
  /** For each transaction, the shards to which it appends its number. */
  readonly transactions: readonly (readonly number[])[];
  /** Shards that each receive one non-transactional write of a letter, in sequence. */
  readonly writes?: readonly number[];
  /** Shard moves, each with its destination group. */
  readonly moves?: readonly (readonly [shard: number, to: number])[];
}

export interface ExplorationResult {
  readonly stateCount: number;
  /** The first invariant violation found, if any. */
  readonly violation?: string;
}

type TransactionResult = { readonly '@transactions': ParticipantResult<string> };
type CoordinatorState = Pick<SnapshotFrom<typeof coordinatorMachine>, 'value' | 'context'>;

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
export function explore(scenario: Scenario): ExplorationResult {
  return new Exploration(scenario).run();
}

class Exploration {
  readonly #scenario: Scenario;
  readonly #groups = new Interner();
  readonly #coordinatorStates = new Interner();
  /** Memoizes the effect of a command on a group state. */
  readonly #applyCache = new Map<string, readonly [group: number, answer: unknown]>();
  readonly #stepCache = new Map<string, number>();
  readonly #viewCache = new Map<number, GroupView>();
  readonly #worldIds = new Map<string, number>();
  readonly #worlds: World[] = [];
  readonly #predecessors: number[][] = [];

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  run(): ExplorationResult {
    const { transactions, moves = [] } = this.#scenario;
    this.#visit(
      {
        groups: [0, 1, 2].map((shard) => this.#groups.numberOf(initialGroupState(shard))),
        begun: transactions.map(() => null),
        moving: moves.map(() => null),
        before: {},
        ended: '',
        index: 1,
      },
      -1,
    );
    const quiescent: number[] = [];
    for (let position = 0; position < this.#worlds.length; position++) {
      const world = this.#worlds[position]!;
      const views = world.groups.map((group) => this.#viewOf(group));
      const violation = findViolation(world, views, transactions);
      if (violation !== undefined) return { stateCount: this.#worlds.length, violation };
      if (views.every(({ isQuiescent: isFree }) => isFree)) quiescent.push(position);
      for (const next of this.#successors(world)) this.#visit(next, position);
    }
    const isStuck = countReaching(this.#predecessors, quiescent) < this.#worlds.length;
    return {
      stateCount: this.#worlds.length,
      ...(isStuck && { violation: 'a lock is never released' }),
    };
  }

  #visit(world: World, from: number): void {
    const key = JSON.stringify(world);
    const id = this.#worldIds.get(key) ?? this.#worlds.length;
    if (id === this.#worlds.length) {
      this.#worldIds.set(key, id);
      this.#worlds.push(world);
      this.#predecessors.push([]);
    }
    if (from >= 0) this.#predecessors[id]!.push(from);
  }

  *#successors(world: World): Generator<World> {
    for (const transactionIndex of this.#scenario.transactions.keys()) {
      yield* world.begun[transactionIndex] === null
        ? this.#begin(world, transactionIndex)
        : this.#coordinate(world, transactionIndex);
    }
    for (const moveIndex of world.moving.keys()) yield* this.#move(world, moveIndex);
    yield* this.#write(world);
  }

  #partsOf(transactionIndex: number) {
    return this.#scenario.transactions[transactionIndex]!.map((shard) => {
      const command: Append = { shard, text: `${transactionIndex}` };
      return { group: `${shard}`, commands: [command] };
    });
  }

  *#begin(world: World, transactionIndex: number): Generator<World> {
    const parts = this.#partsOf(transactionIndex);
    const [groups, result] = this.#applyTransactionCommand(world, parts[0]!.group, {
      order: 'begin',
      parts,
    });
    if (result.verdict !== 'begun') return;
    const coordinator = this.#initialCoordinator(parts);
    yield {
      ...world,
      groups,
      begun: world.begun.with(transactionIndex, [result.transaction, [coordinator]]),
      before: { ...world.before, [transactionIndex]: world.ended },
      index: world.index + 1,
    };
  }

  *#coordinate(world: World, transactionIndex: number): Generator<World> {
    const [transaction, coordinators] = world.begun[transactionIndex]!;
    const parts = this.#partsOf(transactionIndex);
    const firstParticipant = world.groups[Number(parts[0]!.group)]!;
    const floors = new Set([transaction, this.#viewOf(firstParticipant).floor]);
    for (const stateId of coordinators) {
      const coordinator = JSON.parse(this.#coordinatorStates.all[stateId]!) as CoordinatorState;
      yield this.#deliver(world, transactionIndex, stateId, { type: 'late' });
      for (const floor of floors) {
        const open: TransactionRecord<Append> = { transaction, parts };
        const commands = commandsToSend<Append, string>(coordinator, open, floor);
        for (const [group, protocolCommand] of commands) {
          const [groups, result] = this.#applyTransactionCommand(world, group, protocolCommand);
          yield this.#deliver(
            { ...world, groups },
            transactionIndex,
            stateId,
            eventForResponse(group, result),
          );
        }
      }
    }
  }

  /** Delivers an event to a coordinator. Its previous state stays active as a stale coordinator. */
  #deliver(
    world: World,
    transactionIndex: number,
    coordinator: number,
    event: CoordinatorEvent,
  ): World {
    const [id, coordinators] = world.begun[transactionIndex]!;
    const next = this.#step(coordinator, event);
    const isFinished = this.#coordinatorStates.all[next]!.startsWith('{"value":"ended"');
    if (isFinished || coordinators.includes(next)) return world;
    const nextCoordinators = [...coordinators, next].sort((a, b) => a - b);
    const isDone =
      event.type === 'decided' && event.isDone && !world.ended.includes(`${transactionIndex}`);
    return {
      ...world,
      begun: world.begun.with(transactionIndex, [id, nextCoordinators]),
      ended: isDone ? sorted(`${world.ended}${transactionIndex}`) : world.ended,
    };
  }

  *#move(world: World, moveIndex: number): Generator<World> {
    const [shard, to] = this.#scenario.moves![moveIndex]!;
    const shards = { first: shard, last: shard };
    const moveState = world.moving[moveIndex]!;
    if (moveState === null) {
      const protocolCommand = { order: 'begin', ...shards, to: `${to}` } as const;
      const [groups, result] = this.#applyShardCommand(world, shard, protocolCommand);
      if (result.verdict !== 'begun') return;
      const moving = world.moving.with(moveIndex, [result.move, '']);
      yield { ...world, groups, moving, index: world.index + 1 };
      return;
    }
    const [move, outcome] = moveState;
    if (outcome !== '') {
      const protocolCommand = { order: 'end', move, isTaken: outcome === 'taken' } as const;
      yield { ...world, groups: this.#applyShardCommand(world, shard, protocolCommand)[0] };
      return;
    }
    // The mover waits until the shard is unlocked, or aborts the move.
    if (this.#viewOf(world.groups[shard]!).locked.includes(shard)) {
      const protocolCommand = { order: 'end', move, isTaken: false } as const;
      yield { ...world, groups: this.#applyShardCommand(world, shard, protocolCommand)[0] };
      return;
    }
    const bytes = new TextEncoder().encode(
      JSON.stringify({ [shard]: this.#viewOf(world.groups[shard]!).texts[shard] ?? '' }),
    );
    const moveIdentity = { from: `${shard}`, move, floor: move, attempt: 1 };
    const decide = { order: 'decide', ...moveIdentity, ...shards, pieces: 1, bytes } as const;
    const [groups, { verdict }] = this.#applyShardCommand(world, to, decide);
    if (verdict !== 'taken' && verdict !== 'refused') return;
    yield { ...world, groups, moving: world.moving.with(moveIndex, [move, verdict]) };
  }

  *#write(world: World): Generator<World> {
    const { writes = [] } = this.#scenario;
    const letter =
      letters[world.ended.split('').filter((character) => letters.includes(character)).length]!;
    const shard = writes[letters.indexOf(letter)];
    if (shard === undefined) return;
    for (const group of world.groups.keys()) {
      const [groups, result] = this.#apply(world, group, { shard, text: letter });
      if (result === 'elsewhere') continue;
      const before = { ...world.before, [letter]: world.ended };
      yield { ...world, groups, before, ended: sorted(world.ended + letter) };
    }
  }

  #applyTransactionCommand(
    world: World,
    group: string,
    protocolCommand: TransactionCommand<Append, string>,
  ) {
    const [groups, result] = this.#apply(world, Number(group), {
      '@transactions': protocolCommand,
    });
    return [groups, (result as TransactionResult)['@transactions']] as const;
  }

  #applyShardCommand(world: World, group: number, protocolCommand: ShardOrder) {
    const bytes =
      protocolCommand.order === 'decide' && btoa(String.fromCharCode(...protocolCommand.bytes));
    const command = {
      '@shards': bytes === false ? protocolCommand : { ...protocolCommand, bytes },
    };
    return this.#apply(world, group, command) as readonly [readonly number[], ShardVerdict];
  }

  /** Applies a command to one group. Returns the new group states and the result. */
  #apply({ groups, index }: World, group: number, command: unknown) {
    const key = `${groups[group]} ${index} ${JSON.stringify(command)}`;
    const cached =
      this.#applyCache.get(key) ?? this.#applyUncached(group, groups[group]!, command, index);
    this.#applyCache.set(key, cached);
    return [groups.with(group, cached[0]), cached[1]] as const;
  }

  #applyUncached(group: number, state: number, command: unknown, index: number) {
    const machine = restoreGroup(group, this.#groups.all[state]!);
    let result: unknown = 'elsewhere';
    try {
      result = machine.apply(command, { index, at: 0, term: 1 } as AppliedEntry);
    } catch {
      // The shard is locked, or belongs to another group.
    }
    return [this.#groups.numberOf(serializeGroup(machine)), result] as const;
  }

  #initialCoordinator(parts: TransactionRecord<Append>['parts']): number {
    const input = { between: middleParticipants({ transaction: 0, parts }) };
    return this.#internCoordinator(initialTransition(coordinatorMachine, input)[0]);
  }

  /** Interns a coordinator state. Clears irrelevant context first, to shrink the state space. */
  #internCoordinator({ value, context }: CoordinatorState): number {
    const isDecided = context.isCommitted !== undefined;
    const toPrepare = isDecided || context.mustAbort ? [] : context.toPrepare;
    const normalized = { ...context, toPrepare, mustAbort: !isDecided && context.mustAbort };
    return this.#coordinatorStates.numberOf(JSON.stringify({ value, context: normalized }));
  }

  /** Runs one coordinator transition, skipping over backoff. */
  #step(coordinator: number, event: CoordinatorEvent): number {
    const key = `${coordinator} ${JSON.stringify(event)}`;
    const cached = this.#stepCache.get(key);
    if (cached !== undefined) return cached;
    const { value, context } = JSON.parse(
      this.#coordinatorStates.all[coordinator]!,
    ) as CoordinatorState;
    const machine = coordinatorMachine;
    let snapshot = machine.resolveState({ value, context });
    if (event.type === 'late') [snapshot] = transition(machine, snapshot, { type: 'lost' });
    [snapshot] = transition(machine, snapshot, event);
    if (snapshot.value === 'resting') [snapshot] = transition(machine, snapshot, { type: 'wake' });
    this.#stepCache.set(key, this.#internCoordinator(snapshot));
    return this.#stepCache.get(key)!;
  }

  #viewOf(group: number): GroupView {
    const cached = this.#viewCache.get(group) ?? inspectGroup(this.#groups.all[group]!);
    this.#viewCache.set(group, cached);
    return cached;
  }
}

const sorted = (text: string) => text.split('').sort().join('');

/** Returns the invariant that a state violates, if any. */
function findViolation(
  { before, ended }: { readonly before: Readonly<Record<string, string>>; readonly ended: string },
  groups: readonly GroupView[],
  transactions: readonly (readonly number[])[],
): string | undefined {
  const texts: string[] = [];
  for (const { texts: groupTexts, owned } of groups)
    for (const shard of owned) texts[shard] = groupTexts[shard] ?? '';
  const precedes = new Map<string, Set<string>>();
  const addEdge = (operation: string, otherOperation: string) =>
    precedes.set(operation, (precedes.get(operation) ?? new Set()).add(otherOperation));
  for (const text of texts) {
    for (const [position, operation] of text.split('').entries()) {
      if (text.indexOf(operation) !== position) return 'applied twice';
      for (const otherOperation of text.slice(position + 1)) addEdge(operation, otherOperation);
    }
  }
  for (const [operation, earlier] of Object.entries(before))
    for (const otherOperation of earlier) addEdge(otherOperation, operation);
  if (hasCycle(precedes)) return 'not strictly serializable';
  if (!groups.every(({ isQuiescent: isFree }) => isFree)) return undefined;
  for (const [transactionIndex, shards] of transactions.entries()) {
    const appliedCount = shards.filter((shard) =>
      texts[shard]!.includes(`${transactionIndex}`),
    ).length;
    if (appliedCount > 0 && appliedCount < shards.length) return 'partially applied';
    if (appliedCount === 0 && ended.includes(`${transactionIndex}`)) return 'lost';
  }
  return undefined;
}

function hasCycle(precedes: ReadonlyMap<string, ReadonlySet<string>>): boolean {
  const onPath = new Set<string>();
  const finished = new Set<string>();
  const visit = (operation: string): boolean => {
    if (onPath.has(operation)) return true;
    if (finished.has(operation)) return false;
    onPath.add(operation);
    const isCyclic = [...(precedes.get(operation) ?? [])].some(visit);
    onPath.delete(operation);
    finished.add(operation);
    return isCyclic;
  };
  return [...precedes.keys()].some(visit);
}

/** Counts the states from which one of the `goals` is reachable. */
function countReaching(
  predecessors: readonly (readonly number[])[],
  goals: readonly number[],
): number {
  const reached = new Set(goals);
  const work = [...goals];
  for (let state = work.pop(); state !== undefined; state = work.pop()) {
    for (const before of predecessors[state]!) {
      if (reached.has(before)) continue;
      reached.add(before);
      work.push(before);
    }
  }
  return reached.size;
}
