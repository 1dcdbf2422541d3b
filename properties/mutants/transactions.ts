/** Mutants of cross-group transactions: bugs in the participants and the coordinator. */
import type { Schedule } from '../../sim/schedule.js';
import type { Mutant } from './mutant.js';
import { readsWhileHeld } from './readsWhileHeld.js';
import { transactions } from './searchSpace.js';
import type { TextChange } from './textChange.js';

const table = 'services/transactions/transactionTable.ts';
const chart = 'services/transactions/transaction.ts';
const successor = 'services/transactions/transactionSuccessor.ts';
const machine = 'services/transactions/shardTransactions.ts';
const joint = 'services/transactions/jointTransactions.ts';
const sharded = 'services/shards/sharded.ts';

/** An exhaustive test of all event orders, for bugs that random search rarely hits. */
const unitTest = 'services/transactions/everyOrder.test.ts';

function mutant(
  id: string,
  bug: string,
  breaks: readonly string[],
  ...text: readonly TextChange[]
): Mutant {
  return { id: `transactions-${id}`, bug, breaks, text, ground: transactions, unitTest };
}

/** A mutant that the exhaustive test cannot detect, because it needs time or more groups. */
function searched(...bug: Parameters<typeof mutant>): Mutant {
  const { unitTest: _none, ...rest } = mutant(...bug);
  return rest;
}

/** A mutant of read-only transactions, which have an exhaustive test of their own. */
function reading(id: string, bug: string, text: TextChange): Mutant {
  const every = 'services/transactions/readTransaction.test.ts';
  return { ...mutant(id, bug, [serial], text), unitTest: every };
}

const serial = 'Strict Serializability';
const whole = 'All or Nothing';
const equal = 'Equal State';

export const transactionMutants: readonly Mutant[] = [
  mutant('served-while-held', 'A group serves shards that a transaction has locked.', [serial], {
    file: machine,
    find: 'if (held.size === 0) return undefined;',
    replace: 'return undefined;',
  }),
  searched('moved-while-held', 'Locked shards can be moved.', [serial, whole], {
    file: 'services/shards/shardMover.ts',
    find: 'if (place === 0 && isHeld(this.#move)) {',
    replace: 'if (place < 0) {',
  }),
  mutant(
    'floor',
    'A participant discards ended transactions without raising its low watermark.',
    [serial, whole],
    { file: table, find: 'source.floor = floor;', replace: '' },
  ),
  mutant(
    'floor-open',
    'The first participant reports all its transactions as ended while some are open.',
    [serial, whole],
    {
      file: table,
      find: 'return this.#open.all()[0]?.transaction ?? this.#next;',
      replace: 'return this.#next;',
    },
  ),
  mutant(
    'end-forgotten',
    'A middle participant forgets a transaction as soon as it has ended it.',
    [serial, whole],
    {
      file: table,
      find: "known.set(transaction, { state: isDone ? 'done' : 'undone', answers });",
      replace: 'known.delete(transaction);',
    },
  ),
  mutant(
    'decided-twice',
    'The last participant does not record its commit decision.',
    [serial, whole],
    {
      file: table,
      find: 'known.set(transaction, now);',
      replace: '',
    },
  ),
  mutant(
    'refusal-final',
    'The coordinator aborts after a rejection without checking for a commit decision.',
    [whole, serial],
    {
      file: chart,
      find: "refused: { target: 'goingOn', actions: 'noteRefusal' },",
      replace: "refused: { target: 'ending', actions: 'noteDecision' },",
    },
  ),
  mutant(
    'closed-early',
    'The first participant forgets a transaction before the others have ended it.',
    [whole, serial],
    {
      file: chart,
      find: "always: { guard: 'isEndedBetween', target: 'closing' }",
      replace: "always: { target: 'closing' }",
    },
  ),
  mutant('snapshots', 'Snapshots omit the state of transactions.', [equal, whole], {
    file: sharded,
    find: 'const transactions = this.#transactions.pack();',
    replace: 'const transactions = undefined;',
  }),
  searched(
    'left-open',
    'The leader of the first participant does not finish abandoned transactions.',
    [whole],
    {
      file: successor,
      find: 'if (this.#open.get(one.transaction) === undefined)',
      replace: 'if (one === undefined)',
    },
  ),
  searched('no-second-try', 'A coordinator does not retry after a missing response.', [whole], {
    file: 'services/transactions/transactionDriver.ts',
    find: "this.#send({ type: 'wake' });",
    replace: '',
  }),
  searched(
    'unordered',
    'Locks are taken in any order, and waiting for them never times out.',
    [whole],
    {
      file: 'services/transactions/transact.ts',
      find: '(a.group < b.group ? -1 : 1)',
      replace: '(a.commands.length - b.commands.length)',
    },
    { file: table, find: '|| !isInOrder', replace: '' },
    { file: 'services/transactions/transactionDriver.ts', find: '> patienceMs', replace: '> 1e9' },
  ),
  {
    ...searched('mixed', 'Each transaction of a batch gets the results of all.', [serial], {
      file: joint,
      find: 'all.slice(first, end)',
      replace: 'all',
    }),
    unitTest: 'services/transactions/jointTransactions.test.ts',
  },
  reading('read-once', 'A read of several groups does not validate its results.', {
    file: 'services/transactions/readTransaction.ts',
    find: 'this.#ask(parts, all, ',
    replace: "((whole) => this.#done({ type: 'read', whole, isRepeated: false }))(",
  }),
  {
    ...reading('read-while-held', 'Locked shards count as unchanged.', {
      file: sharded,
      find: '&& !this.#objectionTo(reading.shards, true)',
      replace: '',
    }),
    // The cast is safe: playing a schedule never inspects the commands.
    pinned: readsWhileHeld as Schedule as Schedule<number>,
  },
  reading('read-restored', 'A restored state counts as unchanged.', {
    file: 'services/shards/shardChanges.ts',
    find: '#since = Number.POSITIVE_INFINITY;',
    replace: '#since = 0;',
  }),
  reading('read-returned', 'Shards that moved away and back count as unchanged.', {
    file: sharded,
    find: 'this.#changes?.noteRange(shards);',
    replace: '',
  }),
];
