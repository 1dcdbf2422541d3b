/** Strict serializability (Papadimitriou 1979): a transaction takes effect at one instant. */
import type { GroupsLaw } from '../../../../../sim/groups/groupsLaw.js';
import { checkTransactions } from '../../../../../sim/transactions/checkTransactions.js';
import type { Transaction } from '../../../../../sim/transactions/transaction.js';

/** Returns the invariant. It calls `history` to get the transactions when the run is over. */
export function strictSerializability(history: () => readonly Transaction[]): GroupsLaw {
  return {
    name: 'Strict Serializability',
    sentence: 'One total order of all transactions, consistent with real time, explains all reads.',
    watch() {
      const sometimes = { 'a history of transactions was strictly serializable': 0 };
      return {
        sometimes,
        ended() {
          const transactions = history();
          const mismatch = transactions.find(hasForeignResult);
          if (mismatch !== undefined)
            return `results do not fit steps: ${JSON.stringify(mismatch)}`;
          const verdict = checkTransactions(transactions);
          if (verdict.verdict === 'violated') return `${verdict.anomaly}: ${verdict.explanation}`;
          sometimes['a history of transactions was strictly serializable']++;
          return undefined;
        },
      };
    },
  };
}

/** Whether a read has returned no list, or an append has returned one. */
function hasForeignResult({ input, output, outcome }: Transaction): boolean {
  if (outcome !== 'done') return false;
  return input.steps.some(({ type }, n) => (type === 'read') !== Array.isArray(output?.[n]));
}
