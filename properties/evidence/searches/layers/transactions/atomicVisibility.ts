/**
 * Reads every list after every log entry. A client would have to read within the few ms for which
 * a transaction is committed in one group and not yet in another.
 */
import { jsonShardCodec } from '../../../../../services/platform/sharding/shards/shardCodec.js';
import type {
  AppliedInGroup,
  GroupsLaw,
  GroupsWatch,
} from '../../../../../sim/groups/groupsLaw.js';
import type { ListStep, ListValue } from '../../../../../sim/transactions/transaction.js';
import { servedAnswer } from '../moves/runShardSchedule.js';
import { transactionOf } from './shardedLists.js';

/** The latest read of a list. */
interface Reading {
  readonly group: string;
  readonly index: number;
  readonly list: readonly ListValue[];
  isServed: boolean;
}

type Append = Extract<ListStep, { readonly type: 'append' }>;

/** `steps` are those of all transactions of the run. */
export function atomicVisibility(steps: readonly ListStep[]): GroupsLaw {
  return {
    name: 'Atomic Visibility',
    sentence: 'At every moment, the lists that can be read show all of a transaction or nothing.',
    watch: () => new VisibilityWatch(steps.filter((step) => step.type === 'append')),
  };
}

class VisibilityWatch implements GroupsWatch {
  readonly sometimes = { 'a lock hid a part of a committed transaction': 0 };
  readonly #appends: readonly Append[];
  readonly #keys: ReadonlySet<string>;
  readonly #lastIndexes = new Map<string, number>();
  readonly #readings = new Map<string, Reading>();
  readonly #committed = new Set<string>();

  constructor(appends: readonly Append[]) {
    this.#appends = appends;
    this.#keys = new Set(appends.map(({ key }) => key));
  }

  appliedIn(applied: AppliedInGroup): string | undefined {
    if (applied.index <= (this.#lastIndexes.get(applied.group) ?? 0)) return undefined;
    this.#lastIndexes.set(applied.group, applied.index);
    for (const key of this.#keys) {
      const problem = this.#read(key, applied);
      if (problem !== undefined) return problem;
    }
    for (const { key, value } of this.#appends) {
      const reading = this.#readings.get(key);
      if (!this.#committed.has(transactionOf(value)) || reading?.list.includes(value)) continue;
      if (reading?.isServed)
        return `${reading.group} serves list ${key} without the committed ${value}`;
      this.sometimes['a lock hid a part of a committed transaction']++;
    }
    return undefined;
  }

  #read(key: string, { group, index, machine }: AppliedInGroup): string | undefined {
    const previous = this.#readings.get(key);
    const isSameGroup = previous?.group === group;
    if (previous?.isServed && !isSameGroup) return undefined;
    const list = servedAnswer(machine, { key }) as Reading['list'] | undefined;
    if (isSameGroup && list?.length !== previous.list.length) {
      previous.isServed = false;
      const codec = jsonShardCodec.readings!;
      const query = codec.query([{ index: previous.index, shards: [Number(key)] }]);
      if (codec.readAnswer(machine.query!(query))![0])
        return `${group} validates an outdated read of list ${key}`;
    }
    if (list === undefined) return undefined;
    for (const value of list) this.#committed.add(transactionOf(value));
    this.#readings.set(key, { group, index, list, isServed: true });
    return undefined;
  }
}
