/** Strict serializability (Papadimitriou 1979): a transaction takes effect at one instant. */
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import { checkTransactions } from '../../../sim/transactions/checkTransactions.js';
import type { Transaction } from '../../../sim/transactions/transaction.js';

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
          const verdict = checkTransactions(history());
          if (verdict.verdict === 'violated') return `${verdict.anomaly}: ${verdict.explanation}`;
          sometimes['a history of transactions was strictly serializable']++;
          return undefined;
        },
      };
    },
  };
}
