/**
 * Runs schedules of cross-group transactions, checking all transaction invariants.
 *
 * Nearly every request of these schedules is a transaction, and a coordinator can die after any
 * step. `searchShards` and `playKv` rarely get there, and miss such mutants as
 * `transactions-end-forgotten`.
 */
import type { StateMachine } from '../../../../../actors/applying/stateMachine.js';
import { jsonShardCodec } from '../../../../../services/platform/sharding/shards/shardCodec.js';
import { sharded } from '../../../../../services/platform/sharding/shards/sharded.js';
import type {
  AppliedInGroup,
  GroupsLaw,
  GroupsWatch,
} from '../../../../../sim/groups/groupsLaw.js';
import type { GroupLoadItem, GroupsSchedule } from '../../../../../sim/groups/groupsSchedule.js';
import { type GroupServer, SimulatedGroups } from '../../../../../sim/groups/simulatedGroups.js';
import type { Run } from '../../../../../sim/run.js';
import type {
  ListStep,
  ListValue,
  Transaction,
} from '../../../../../sim/transactions/transaction.js';
import { perGroupLaws } from '../../../../laws/shards/perGroupLaws.js';
import {
  type PlayShardsOptions,
  type ShardsCase,
  servedAnswer,
  shardDirections,
} from '../moves/runShardSchedule.js';
import { allOrNothing, type TransactionView } from './allOrNothing.js';
import { atomicVisibility } from './atomicVisibility.js';
import { listShardCount, listShardOf, shardedLists, transactionOf } from './shardedLists.js';
import { strictSerializability } from './strictSerializability.js';
import {
  type TransactionClientOptions,
  TransactionClients,
  type TransactionRequest,
} from './transactionClients.js';

export type TransactionSchedule = GroupsSchedule & TransactionClientOptions;

/** Load items with `steps` are run as transactions. */
const stepsOf = ({ command }: GroupLoadItem) => (command as Partial<TransactionRequest>)?.steps;

const directions = {
  ...shardDirections,
  partOf: (request: unknown) => listShardOf(request as ListStep),
};

type Machine = StateMachine<any, any, any, any>;
type Additions = Pick<PlayShardsOptions, 'twins' | 'links'>;

/** Sets up a run without starting it. `instrument` can wrap each state machine to observe it. */
export function transactionsRun(
  { schedule, seed }: ShardsCase,
  instrument: (machine: Machine, server: GroupServer) => Machine = (machine) => machine,
  { twins, links }: Additions = {},
) {
  const { groups: names, load } = schedule;
  const stateMachine = (server: GroupServer): Machine => {
    const { group, execute } = links?.wrap(server) ?? server;
    const options = { group, isFirst: group === names[0], neighbours: { execute } };
    const create = () => sharded(shardedLists(), options);
    return instrument(twins?.wrap(group, create) ?? create(), server);
  };
  const requests = load.filter((item) => stepsOf(item) !== undefined);
  const view = transactionViewOf(requests, () => clients.pendingCount > 0);
  const lastAppliedByGroup = new Map<string, AppliedInGroup>();
  /** An observer in the form of an invariant. It records applied entries and never fails. */
  const observer: GroupsWatch = {
    get sometimes() {
      return clients.sometimes;
    },
    appliedIn(applied): undefined {
      if (applied.index > (lastAppliedByGroup.get(applied.group)?.index ?? 0)) {
        lastAppliedByGroup.set(applied.group, applied);
      }
    },
  };
  const groupsLaws: readonly GroupsLaw[] = [
    { name: 'Noted', sentence: '', watch: () => observer },
    allOrNothing(view),
    atomicVisibility(requests.flatMap((item) => stepsOf(item)!)),
    strictSerializability(() => [
      ...clients.history,
      finalRead([...lastAppliedByGroup.values()], groups.nowMs),
    ]),
    ...(twins === undefined ? [] : [twins.law]),
  ];
  const plainLoad = load.filter((item) => stepsOf(item) === undefined);
  const groups = new SimulatedGroups({
    schedule: { ...schedule, load: plainLoad },
    seed,
    stateMachine,
    directions,
    laws: perGroupLaws,
    groupsLaws,
  });
  const clients = new TransactionClients(groups, names, schedule as TransactionSchedule);
  for (const { at, client, command } of requests) {
    groups.clock.schedule(at, () => clients.submit(client, command as TransactionRequest));
  }
  /** Whether any group, in its newest state, has a shard that is locked by a transaction. */
  const isAnyShardLocked = () =>
    [...lastAppliedByGroup.values()].some(
      ({ machine }) => statusOf(machine).transactions !== undefined,
    );
  return { groups, askers: clients, isHeld: isAnyShardLocked };
}

/** Runs one case to its end, or to the first violation. */
export function playTransactions(testCase: ShardsCase, additions?: Additions): Run {
  const { groups, askers } = transactionsRun(testCase, undefined, additions);
  groups.finish();
  const history = askers.history.map((item) => ({ ...item, kind: 'command' as const }));
  return Object.assign(groups.result(), { history });
}

/** Returns a read of every list that is served, straight from the groups' newest states. */
function finalRead(newest: readonly AppliedInGroup[], nowMs: number): Transaction {
  const reads = allReads.flatMap((step) =>
    newest.flatMap(({ machine }) => {
      const list = servedAnswer(machine, step) as readonly ListValue[] | undefined;
      return list === undefined ? [] : { step, list };
    }),
  );
  const [steps, output] = [reads.map(({ step }) => step), reads.map(({ list }) => list)];
  return { client: 9, input: { steps }, called: nowMs, returned: nowMs, outcome: 'done', output };
}

function transactionViewOf(
  requests: readonly GroupLoadItem[],
  isWaiting: () => boolean,
): TransactionView {
  const appendedValues = requests.flatMap((item) =>
    stepsOf(item)!.flatMap((step) => (step.type === 'append' ? [step.value] : [])),
  );
  return {
    isWaiting,
    wanted: () => countByTransaction(appendedValues),
    heldIn(machine) {
      const { transactions = [], open } = statusOf(machine);
      return transactions.length + open.length;
    },
    doneIn(machine) {
      const values = statusOf(machine).owned.flatMap(({ first, last }) =>
        Array.from({ length: last - first + 1 }, (_, i) => listOf(machine, first + i)).flat(),
      );
      return countByTransaction(values);
    },
  };
}

function countByTransaction(values: readonly ListValue[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const value of values) {
    counts.set(transactionOf(value), (counts.get(transactionOf(value)) ?? 0) + 1);
  }
  return counts;
}

function statusOf(machine: Machine) {
  const status = jsonShardCodec.readAnswer(machine.query!(jsonShardCodec.statusQuery));
  return status as Extract<typeof status, { readonly owned: unknown }>;
}

/** Returns a shard's list, or an empty list while `machine` does not serve the shard. */
function listOf(machine: Machine, shard: number): readonly ListValue[] {
  return (servedAnswer(machine, { key: String(shard) }) ?? []) as readonly ListValue[];
}

/** The steps of a transaction that reads all lists. */
export const allReads: readonly ListStep[] = Array.from({ length: listShardCount }, (_, key) => ({
  type: 'read',
  key: String(key),
}));
