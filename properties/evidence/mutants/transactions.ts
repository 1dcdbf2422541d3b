/** Mutants of cross-group transactions: bugs in the participants and the coordinator. */
import { benignGroups, type GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import type { Schedule } from '../../../sim/schedule.js';
import type { ListStep } from '../../../sim/transactions/transaction.js';
import { moveCommand } from '../searches/layers/moves/runShardSchedule.js';
import type { TransactionRequest } from '../searches/layers/transactions/transactionClients.js';
import type { Mutant } from './mutant.js';
import { transactionSpace } from './searchSpace.js';
import type { TextChange } from './sourceReplacement.js';

const keys = ['0', '3', '6'];
const firstStartMs = 800;
const startTimes = Array.from(
  { length: 12 },
  (_, transactionNumber) => firstStartMs + 100 * transactionNumber,
);

/**
 * A schedule that runs transactions one after another. During each transaction, clients read two
 * keys. The first key is still locked in the first participant, while the last participant has
 * already changed the second key.
 */
const readsWhileLocked: GroupsSchedule = {
  ...benignGroups(['east', 'north', 'west'], 3, 2_500),
  // A follower of the first participant misses the entry that locks the shard.
  windows: startTimes.map((at) => ({
    at: at - 5,
    dur: 70,
    group: 'east',
    fault: { kind: 'deafen', server: 'follower' },
  })),
  load: [
    ...[
      { first: 3, last: 5, to: 'north' },
      { first: 6, last: 7, to: 'west' },
    ].map((move) => ({ at: 500, client: 8, group: 'east', command: moveCommand(move) })),
    ...startTimes.flatMap((at, transactionNumber) => {
      const steps = keys.map(
        (key): ListStep => ({ type: 'append', key, value: `${transactionNumber}.${key}` }),
      );
      const reads = ['0', '6'].map((key): ListStep => ({ type: 'read', key }));
      const readers = Array.from({ length: 30 }, (__, readerNumber) => ({
        at: at + 2 * readerNumber,
        client: 1 + (readerNumber % 5),
        command: { steps: reads } satisfies TransactionRequest,
      }));
      return [{ at, client: 0, command: { steps } satisfies TransactionRequest }, ...readers];
    }),
  ],
};

const tableFile = 'services/platform/sharding/transactions/participant.ts';
const coordinatorFile = 'services/platform/sharding/transactions/coordinatorMachine.ts';
const recoveryFile = 'services/platform/sharding/transactions/recoveryCoordinator.ts';
const participantFile = 'services/platform/sharding/transactions/shardTransactions.ts';
const batchingFile = 'services/platform/sharding/transactions/transactionBatcher.ts';
const shardedFile = 'services/platform/sharding/shards/sharded.ts';

/** The test file that tries all event orders. It catches bugs that random search rarely hits. */
const unitTest = 'services/platform/sharding/transactions/interleavings.all.test.ts';

function mutant(
  id: string,
  bug: string,
  breaks: readonly string[],
  ...text: readonly TextChange[]
): Mutant {
  return { id: `transactions-${id}`, bug, breaks, text, searchSpace: transactionSpace, unitTest };
}

/**
 * Builds a mutant that only the random search detects. The exhaustive unit test misses such a bug,
 * because that test has too few groups or does not let time pass.
 */
function searchOnlyMutant(...args: Parameters<typeof mutant>): Mutant {
  const { unitTest: _none, ...rest } = mutant(...args);
  return rest;
}

/** Builds a mutant of read-only transactions. These transactions have their own exhaustive test. */
function readMutant(id: string, bug: string, text: TextChange): Mutant {
  const readTest = 'services/platform/sharding/transactions/readTransaction.all.test.ts';
  return { ...mutant(id, bug, [serializabilityLaw], text), unitTest: readTest };
}

const serializabilityLaw = 'Strict Serializability';
const atomicityLaw = 'All or Nothing';
const equalStateLaw = 'Equal State';

export const transactionMutants: readonly Mutant[] = [
  mutant(
    'served-while-held',
    'A group serves shards that a transaction has locked.',
    [serializabilityLaw, 'Atomic Visibility'],
    {
      file: participantFile,
      find: 'if (locks.size === 0) return undefined;',
      replace: 'return undefined;',
    },
  ),
  searchOnlyMutant(
    'moved-while-held',
    'Locked shards can be moved.',
    [serializabilityLaw, atomicityLaw],
    {
      file: 'services/platform/sharding/shards/moves/shardMover.ts',
      find: 'if (isLocked(this.#move)) return',
      replace: 'if (isLocked === undefined) return',
    },
  ),
  mutant(
    'floor',
    'A participant discards ended transactions without raising its low watermark.',
    [serializabilityLaw, atomicityLaw],
    { file: tableFile, find: 'origin.floor = floor;', replace: '' },
  ),
  mutant(
    'floor-open',
    'The first participant reports all its transactions as ended while some are open.',
    [serializabilityLaw, atomicityLaw],
    {
      file: tableFile,
      find: 'return this.#openTransactions.all()[0]?.transaction ?? this.#nextId;',
      replace: 'return this.#nextId;',
    },
  ),
  mutant(
    'end-forgotten',
    'A middle participant forgets a transaction as soon as it has ended it.',
    [serializabilityLaw, atomicityLaw],
    {
      file: tableFile,
      find: "known.set(transaction, { state: isDone ? 'done' : 'undone', answers });",
      replace: 'known.delete(transaction);',
    },
  ),
  mutant(
    'decided-twice',
    'The last participant does not record its commit decision.',
    [serializabilityLaw, atomicityLaw],
    {
      file: tableFile,
      find: 'known.set(transaction, decision);',
      replace: '',
    },
  ),
  mutant(
    'refusal-final',
    'The coordinator aborts after a rejection without checking for a commit decision.',
    [atomicityLaw, serializabilityLaw],
    {
      file: coordinatorFile,
      find: "refused: { target: 'goingOn', actions: 'noteRefusal' },",
      replace: "refused: { target: 'ending', actions: 'noteDecision' },",
    },
  ),
  mutant(
    'closed-early',
    'The first participant forgets a transaction before the others have ended it.',
    [atomicityLaw, serializabilityLaw],
    {
      file: coordinatorFile,
      find: "always: { guard: 'isEndedBetween', target: 'closing' }",
      replace: "always: { target: 'closing' }",
    },
  ),
  mutant('snapshots', 'Snapshots omit the state of transactions.', [equalStateLaw, atomicityLaw], {
    file: shardedFile,
    find: 'const transactions = this.#transactions.pack();',
    replace: 'const transactions = undefined;',
  }),
  searchOnlyMutant(
    'left-open',
    'The leader of the first participant does not finish abandoned transactions.',
    [atomicityLaw],
    {
      file: recoveryFile,
      find: 'if (this.#watched.get(record.transaction) === undefined)',
      replace: 'if (record === undefined)',
    },
  ),
  searchOnlyMutant(
    'no-second-try',
    'A coordinator does not retry after a missing response.',
    [atomicityLaw],
    {
      file: 'services/platform/sharding/transactions/coordinator.ts',
      find: "this.#sendEvent({ type: 'wake' });",
      replace: '',
    },
  ),
  searchOnlyMutant(
    'unordered',
    'Locks are taken in any order, and waiting for them never times out.',
    [atomicityLaw],
    {
      file: 'services/platform/sharding/transactions/transact.ts',
      find: '(a.group < b.group ? -1 : 1)',
      replace: '(a.commands.length - b.commands.length)',
    },
    { file: tableFile, find: '|| !isInOrder', replace: '' },
    {
      file: 'services/platform/sharding/transactions/coordinator.ts',
      find: '> lockTimeoutMs',
      replace: '> 1e9',
    },
  ),
  {
    ...searchOnlyMutant(
      'mixed',
      'Each transaction of a batch gets the results of all.',
      [serializabilityLaw],
      {
        file: batchingFile,
        find: 'groupResults.slice(first, end)',
        replace: 'groupResults',
      },
    ),
    unitTest: 'services/platform/sharding/transactions/transactionBatcher.test.ts',
  },
  readMutant('read-once', 'A read of several groups does not validate its results.', {
    file: 'services/platform/sharding/transactions/readTransaction.ts',
    find: 'this.#validate(parts, results, ',
    replace: "((whole) => this.#done({ type: 'read', whole, isRepeated: false }))(",
  }),
  {
    ...readMutant('read-while-held', 'Locked shards count as unchanged.', {
      file: shardedFile,
      find: '&& !this.#redirectFor(reading.shards, true)',
      replace: '',
    }),
    // The cast is safe: playing a schedule never inspects the commands.
    pinned: readsWhileLocked as Schedule as Schedule<number>,
  },
  readMutant('read-restored', 'A restored state counts as unchanged.', {
    file: 'services/platform/sharding/transactions/shardChanges.ts',
    find: '#firstTrackedIndex = Number.POSITIVE_INFINITY;',
    replace: '#firstTrackedIndex = 0;',
  }),
  readMutant('read-returned', 'Shards that moved away and back count as unchanged.', {
    file: shardedFile,
    find: 'this.#shardChanges?.markRangeChanged(shards);',
    replace: '',
  }),
];
