/**
 * A model checker for read-only transactions: interleaves a reader's requests with other activity
 * in every order. Groups are real state machines, and the servers that answer may be stale.
 */
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { parseRedirect } from '../shardable/shardable.js';
import type { ShardOrder, ShardVerdict } from '../shards/controlCommands.js';
import { jsonShardCodec } from '../shards/shardCodec.js';
import type { ShardedStateMachine } from '../shards/sharded.js';
import { type PartReadResult, readTransaction } from '../transactions/readTransaction.js';
import type { ShardReading } from '../transactions/shardChanges.js';
import type { ParticipantResult, TransactionCommand } from '../transactions/transactionCommand.js';
import { initialGroupState, restoreGroup, serializeGroup } from './groupStates.fixture.js';

type Machine = ShardedStateMachine<any, any, any, any>;

/** Concurrent activity in the groups. Other steps may interleave at each `yield`. */
export type Activity = (groups: Groups) => Generator<void, void>;

const groupCount = 3;

/** Three groups. Group n starts with shard n. */
export class Groups {
  readonly #machines: Machine[] = [];
  /** Each group's past states, with the index of the last applied entry. */
  readonly #states: [index: number, state: string][][] = [];
  #index = 1;
  /** The committed text of each shard, as clients observe it. */
  texts: readonly string[] = Array.from({ length: groupCount }, () => '');

  /** Whether past states are recorded, for stale reads. */
  readonly #keepsHistory: boolean;

  constructor(keepsHistory: boolean) {
    this.#keepsHistory = keepsHistory;
    for (let group = 0; group < groupCount; group++) {
      this.#states.push([]);
      this.#start(group, initialGroupState(group));
    }
  }

  /** Simulates a new leader whose state was restored from a snapshot. */
  restart(group: number): void {
    this.#start(group, serializeGroup(this.#machines[group]!));
  }

  #start(group: number, state: string): void {
    const machine = restoreGroup(group, state) as Machine;
    machine.tick!(0, ++this.#index);
    this.#machines[group] = machine;
    this.#states[group]!.push([this.#index, state]);
  }

  /** Returns the command's result, or undefined if the group does not serve the shard. */
  apply(group: number, command: unknown): any {
    const entry = { index: ++this.#index, term: 1, at: 0 } as AppliedEntry;
    try {
      return this.#machines[group]!.apply(command, entry);
    } catch (error) {
      if (parseRedirect(error) === undefined) throw error;
      return undefined;
    } finally {
      const state = this.#keepsHistory ? serializeGroup(this.#machines[group]!) : '';
      this.#states[group]!.push([this.#index, state]);
    }
  }

  transact(
    group: number,
    command: TransactionCommand<unknown, unknown>,
  ): ParticipantResult<unknown> {
    const { transactions } = jsonShardCodec;
    return transactions!.readAnswer(this.apply(group, transactions!.order(command)))!;
  }

  order(group: number, command: ShardOrder): ShardVerdict {
    return this.apply(group, jsonShardCodec.order(command)) as ShardVerdict;
  }

  /** Serializes a shard for transfer to another group. */
  chunkOf(group: number, shard: number): Uint8Array {
    const machine = this.#machines[group] as unknown as {
      give(shards: object): { piece: Uint8Array };
    };
    return machine.give({ first: shard, last: shard }).piece;
  }

  isLocked(group: number, shard: number): boolean {
    const { transactions = [] } = this.#machines[group]!.query!(jsonShardCodec.statusQuery);
    return transactions.some(({ shards }: { shards: number[] }) => shards.includes(shard));
  }

  append(shard: number, text: string): void {
    this.texts = this.texts.with(shard, this.texts[shard] + text);
  }

  /** The group that owns the shard, including while it migrates away. */
  ownerOf(shard: number): number {
    const containsShard = ({ first, last }: { first: number; last: number }) =>
      first <= shard && shard <= last;
    return this.#machines.findIndex((machine) => machine.shardStatus().owned.some(containsShard));
  }

  /** The number of states that a group has gone through. */
  stateCountOf(group: number): number {
    return this.#states[group]!.length;
  }

  /** Reads from a server that lags by `behind` entries. */
  readAt(group: number, shard: number, behind: number): PartReadResult<string> {
    const [index, state] = this.#states[group]!.at(-1 - behind)!;
    try {
      const machine = behind === 0 ? this.#machines[group]! : restoreGroup(group, state);
      return { index, answer: machine.query!({ shard }) as string };
    } catch {
      return 'elsewhere';
    }
  }

  validate(group: number, reading: ShardReading): boolean {
    const { readings } = jsonShardCodec;
    return readings!.readAnswer(this.#machines[group]!.query!(readings!.query([reading])))![0]!;
  }
}

export interface ReadResults {
  /** The number of runs whose first attempt succeeded (`read`) or conflicted (`changing`). */
  readonly counts: Readonly<Record<'read' | 'changing', number>>;
  /** Results that match no single point in time. */
  readonly violations: readonly string[];
}

/** Tries every interleaving. The servers that are read may lag by up to `behindMax` entries. */
export function exploreReads(
  shards: readonly number[],
  activities: readonly Activity[],
  behindMax = 0,
): ReadResults {
  const counts = { read: 0, changing: 0 };
  const violations = new Set<string>();
  forEachChoiceSequence((choose) => {
    const { seen: observed, moments: observedStates } = play({
      shards,
      activities,
      behindMax,
      choose,
    });
    counts[observed === 'changing' ? 'changing' : 'read']++;
    if (observed === 'changing' || observedStates.has(observed)) return;
    violations.add(`read ${observed}, but the states were ${[...observedStates].join(' or ')}`);
  });
  return { counts, violations: [...violations] };
}

interface RunOptions {
  readonly shards: readonly number[];
  readonly activities: readonly Activity[];
  readonly behindMax: number;
  /** Returns an integer in [0, count). */
  readonly choose: (count: number) => number;
}

/**
 * Runs one interleaving. Returns the reader's result and all states that existed during the read.
 * The run ends at a retry, which is equivalent to a new reader.
 */
function play({ shards, activities, behindMax, choose }: RunOptions) {
  const groups = new Groups(behindMax > 0);
  const observedStates = new Set<string>();
  let observed: string | undefined;
  /** The reader's pending requests, delivered in FIFO or LIFO order. */
  const pendingRequests: (() => void)[] = [];
  const isReversed = choose(2) === 1;
  const begin = () => {
    let attempts = 0;
    const options = {
      clock: { schedule: () => () => {} },
      parts() {
        if (++attempts > 1) observed = 'changing';
        return shards.map((shard) => ({
          group: `${groups.ownerOf(shard)}`,
          query: shard,
          shards: [shard],
        }));
      },
      readPart: (
        part: { group: string; query: number },
        isFirst: boolean,
        onRead: (l: any) => void,
      ) => {
        pendingRequests.push(() => {
          const group = Number(part.group);
          const states = isFirst ? Math.min(groups.stateCountOf(group), behindMax + 1) : 1;
          onRead(groups.readAt(group, part.query, choose(states)));
        });
      },
      join: JSON.stringify,
      validate: (group: string, reading: ShardReading, onValidated: (isValid: boolean) => void) => {
        pendingRequests.push(() => onValidated(groups.validate(Number(group), reading)));
      },
    };
    readTransaction<number, string, string>(options, (outcome) => {
      observed = (outcome as Extract<typeof outcome, { type: 'read' }>).whole;
    });
  };
  pendingRequests.push(begin);
  const running = activities.map((activity) => activity(groups));
  let hasBegun = false;
  while (observed === undefined) {
    const chosen = choose(running.length + 1);
    if (chosen === running.length) {
      hasBegun = true;
      (isReversed ? pendingRequests.pop()! : pendingRequests.shift()!)();
    } else if (running[chosen]!.next().done) running.splice(chosen, 1);
    if (hasBegun) observedStates.add(JSON.stringify(shards.map((shard) => groups.texts[shard])));
  }
  return { seen: observed, moments: observedStates };
}

/** Calls `run` once for every possible sequence of choices. */
function forEachChoiceSequence(run: (choose: (count: number) => number) => void): void {
  const choices: { chosen: number; readonly count: number }[] = [];
  do {
    let depth = 0;
    run((count) => {
      if (depth === choices.length) choices.push({ chosen: 0, count });
      return choices[depth++]!.chosen;
    });
    while (choices.length > 0 && choices.at(-1)!.chosen === choices.at(-1)!.count - 1)
      choices.pop();
    if (choices.length > 0) choices.at(-1)!.chosen++;
  } while (choices.length > 0);
}
