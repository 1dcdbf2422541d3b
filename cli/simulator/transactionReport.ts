/** Formats the verdict of a transaction check. An anomaly is drawn as a dependency cycle. */
import { oneLine } from '../../actors/oneLine.js';
import type { TransactionVerdict, Why } from '../../sim/transactions/anomaly.js';
import { listText, type Transaction } from '../../sim/transactions/transaction.js';
import { countText } from '../terminal/countText.js';

/** Maximum length of a displayed transaction. */
const transactionLengthMax = 100;

/** Describes each kind of dependency between a transaction and the next one in the cycle. */
const dependencyTexts: Readonly<Record<Why, (key: string) => string>> = {
  'written over': (key) => `the next one appended to ${key} after it`,
  read: (key) => `the next one saw what it appended to ${key}`,
  'not seen': (key) => `it did not see what the next one appended to ${key}`,
  time: () => 'it had ended before the next one began',
};

export function transactionReport(
  history: readonly Transaction[],
  verdict: TransactionVerdict,
): string[] {
  if (verdict.verdict === 'strictlySerializable') {
    return [`strictly serializable: ${countText(history.length, 'transaction')}`];
  }
  const { anomaly, explanation, witness } = verdict;
  if (witness.length === 0) return [`violated: ${anomaly}: ${explanation}`];
  return [
    `violated: ${anomaly}. Each of these comes before the next, and the last before the first:`,
    ...witness.flatMap(({ transaction, why: dependency, key = '' }, i) => {
      const isLast = i === witness.length - 1;
      const reason = dependencyTexts[dependency](key).replace(
        'the next one',
        isLast ? 'the first one' : '$&',
      );
      return [
        `  ${i === 0 ? '┌▶' : '│ '} ${transactionText(history[transaction]!, transaction)}`,
        `  │    ↓ ${reason}`,
      ];
    }),
    '  └────┘',
  ];
}

function transactionText({ client, input, output }: Transaction, index: number): string {
  const steps = input.steps.map((step, i) => {
    if (step.type === 'append') return `append ${step.value} to ${step.key}`;
    const read = output?.[i];
    return `read ${step.key}${Array.isArray(read) ? ` ${listText(read)}` : ''}`;
  });
  return oneLine(
    `transaction ${index + 1}, client ${client}: ${steps.join(', ')}`,
    transactionLengthMax,
  );
}
