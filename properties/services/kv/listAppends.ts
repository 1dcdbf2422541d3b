/**
 * Checks the list-append transactions of a history for strict serializability. They are the RPUSH
 * and LRANGE commands on the lists that no other command changes. A read of such a list reveals the
 * order of its appends, so this check needs no search and is never undecided.
 */
import { checkTransactions } from '../../../sim/transactions/checkTransactions.js';
import type { ListStep, Transaction } from '../../../sim/transactions/transaction.js';
import type { KvOperation } from './kvClients.js';
import { bodyOf, isWrite, keysOf, repliesOf } from './kvCommands.js';
import { slotOfKey } from './kvHistory.js';
import type { Words } from './model/command.js';

/** Returns the lists whose only writes append unique elements, and whose group was not lost. */
export function appendOnlyKeysOf(
  history: readonly KvOperation[],
  lostKeys: ReadonlyMap<string, number>,
): ReadonlySet<string> {
  const writes = history.flatMap(({ commands }) => commands.filter(isWrite));
  if (writes.some(([name]) => name === 'FLUSHALL')) return new Set();
  const isAppendOnly = (key: string) => {
    const ownWrites = writes.filter((words) => keysOf([words]).includes(key));
    const elements = ownWrites.flatMap((words) => words.slice(2));
    const areUnique = new Set(elements).size === elements.length;
    return areUnique && ownWrites.every(([name]) => name === 'RPUSH');
  };
  const keys = [...new Set(keysOf(writes))];
  return new Set(keys.filter((key) => !lostKeys.has(key) && isAppendOnly(key)));
}

/** Whether the operation committed, and appended to lists in more than one slot. */
export function appendsAcrossSlots(
  { commands, outcome }: KvOperation,
  keys: ReadonlySet<string>,
): boolean {
  const lists = keysOf(commands.filter(isWrite)).filter((key) => keys.has(key));
  return outcome === 'done' && new Set(lists.map(slotOfKey)).size > 1;
}

/** Describes an isolation anomaly among the transactions on these keys, if there is one. */
export function findListAnomaly(
  history: readonly KvOperation[],
  keys: ReadonlySet<string>,
): string | undefined {
  const verdict = checkTransactions(history.map((operation) => transactionOf(operation, keys)));
  return verdict.verdict === 'violated' ? `${verdict.anomaly}: ${verdict.explanation}` : undefined;
}

function transactionOf(operation: KvOperation, keys: ReadonlySet<string>): Transaction {
  const { client, called, returned, outcome, commands, output } = operation;
  const replies = repliesOf(commands, output);
  const accesses = bodyOf(commands).flatMap((words, position) => {
    const reply = replies[position];
    const list = Array.isArray(reply) ? (reply as string[]) : null;
    return keys.has(words[1]!) ? stepsOf(words).map((step) => ({ step, list })) : [];
  });
  return {
    client,
    called,
    outcome,
    input: { steps: accesses.map(({ step }) => step) },
    ...(outcome === 'done' && { returned: returned!, output: accesses.map(({ list }) => list) }),
  };
}

function stepsOf([name, key = '', ...args]: Words): readonly ListStep[] {
  if (name === 'RPUSH') return args.map((value) => ({ type: 'append', key, value }));
  return name === 'LRANGE' && args.join(' ') === '0 -1' ? [{ type: 'read', key }] : [];
}
