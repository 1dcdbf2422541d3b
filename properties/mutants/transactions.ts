/**
 * Bugs of transactions over several groups: what goes wrong where a group forgets too much, or a
 * driver does less than it has to, or more.
 */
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

/** Every order of events: what random search seldom meets is found there. */
const unitTest = 'services/transactions/everyOrder.test.ts';

function mutant(
  id: string,
  bug: string,
  breaks: readonly string[],
  ...text: readonly TextChange[]
): Mutant {
  return { id: `transactions-${id}`, bug, breaks, text, ground: transactions, unitTest };
}

/** One that no order of events tells from what is right: it needs time, or more groups. */
function searched(...bug: Parameters<typeof mutant>): Mutant {
  const { unitTest: _none, ...rest } = mutant(...bug);
  return rest;
}

/** One of reads without the logs, of which every order is tried as well. */
function reading(id: string, bug: string, text: TextChange): Mutant {
  const every = 'services/transactions/readTransaction.test.ts';
  return { ...mutant(id, bug, [serial], text), unitTest: every };
}

const serial = 'Strict Serializability';
const whole = 'All or Nothing';
const equal = 'Equal State';

export const transactionMutants: readonly Mutant[] = [
  mutant('served-while-held', 'A group serves shards that a transaction holds.', [serial], {
    file: machine,
    find: 'if (held.size === 0) return undefined;',
    replace: 'return undefined;',
  }),
  searched('moved-while-held', 'Shards move that a transaction holds.', [serial, whole], {
    file: 'services/shards/shardMover.ts',
    find: 'if (place === 0 && isHeld(this.#move)) {',
    replace: 'if (place < 0) {',
  }),
  mutant(
    'floor',
    'A group forgets what its lowest group has ended, and not that it is over.',
    [serial, whole],
    { file: table, find: 'source.floor = floor;', replace: '' },
  ),
  mutant(
    'floor-open',
    'The lowest group says that all its transactions are over, though some are under way.',
    [serial, whole],
    {
      file: table,
      find: 'return this.#open.all()[0]?.transaction ?? this.#next;',
      replace: 'return this.#next;',
    },
  ),
  mutant(
    'end-forgotten',
    'A group between forgets a transaction as soon as it has ended it.',
    [serial, whole],
    {
      file: table,
      find: "known.set(transaction, { state: isDone ? 'done' : 'undone', answers });",
      replace: 'known.delete(transaction);',
    },
  ),
  mutant(
    'decided-twice',
    'The highest group does not remember what it has decided.',
    [serial, whole],
    {
      file: table,
      find: 'known.set(transaction, now);',
      replace: '',
    },
  ),
  mutant(
    'refusal-final',
    'Whoever drives lets go after a refusal, and asks nobody whether it was decided.',
    [whole, serial],
    {
      file: chart,
      find: "refused: { target: 'goingOn', actions: 'noteRefusal' },",
      replace: "refused: { target: 'ending', actions: 'noteDecision' },",
    },
  ),
  mutant(
    'closed-early',
    'The lowest group forgets a transaction before the others have ended it.',
    [whole, serial],
    {
      file: chart,
      find: "always: { guard: 'isEndedBetween', target: 'closing' }",
      replace: "always: { target: 'closing' }",
    },
  ),
  mutant('snapshots', 'Snapshots do not hold what groups know of transactions.', [equal, whole], {
    file: sharded,
    find: 'const transactions = this.#transactions.pack();',
    replace: 'const transactions = undefined;',
  }),
  searched(
    'left-open',
    'The leader of the lowest group does not end what whoever asked has left.',
    [whole],
    {
      file: successor,
      find: 'if (this.#open.get(one.transaction) === undefined)',
      replace: 'if (one === undefined)',
    },
  ),
  searched('no-second-try', 'A driver that has had no answer does not ask again.', [whole], {
    file: 'services/transactions/transactionDriver.ts',
    find: "this.#send({ type: 'wake' });",
    replace: '',
  }),
  searched(
    'unordered',
    'Groups hold their shards in any order, and nobody gives up.',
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
    ...searched('mixed', 'Of those that go together, each is given the answers of all.', [serial], {
      file: joint,
      find: 'all.slice(first, end)',
      replace: 'all',
    }),
    unitTest: 'services/transactions/jointTransactions.test.ts',
  },
  reading('read-once', 'Who reads several groups does not ask whether that is still there.', {
    file: 'services/transactions/readTransaction.ts',
    find: 'this.#ask(parts, all, ',
    replace: "((whole) => this.#done({ type: 'read', whole, isRepeated: false }))(",
  }),
  {
    ...reading('read-while-held', 'Shards that a transaction holds count as unchanged.', {
      file: sharded,
      find: '&& !this.#objectionTo(reading.shards, true)',
      replace: '',
    }),
    // Its commands are no numbers, which matters to nobody who only plays it.
    pinned: readsWhileHeld as Schedule as Schedule<number>,
  },
  reading('read-restored', 'A restored state counts as unchanged.', {
    file: 'services/shards/shardChanges.ts',
    find: '#since = Number.POSITIVE_INFINITY;',
    replace: '#since = 0;',
  }),
  reading('read-returned', 'Shards that went and came back count as unchanged.', {
    file: sharded,
    find: 'this.#changes?.noteRange(shards);',
    replace: '',
  }),
];
