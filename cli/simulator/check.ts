/** `raftchart check`: checks a recorded history for linearizability or strict serializability. */
import process from 'node:process';
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { parseHistory } from '../../sim/format/historyFormat.js';
import type { HistoryModel } from '../../sim/format/historySchema.js';
import { isJsonList } from '../../sim/format/parseJson.js';
import { checkLinearizable, defaultLimits } from '../../sim/linearizability/checkLinearizable.js';
import { kv } from '../../sim/linearizability/kv.js';
import type { Model } from '../../sim/linearizability/model.js';
import { isDone, type Operation } from '../../sim/linearizability/operation.js';
import { register } from '../../sim/linearizability/register.js';
import { sum } from '../../sim/linearizability/runningSum.js';
import type { Verdict } from '../../sim/linearizability/verdict.js';
import type { DependencyKind, TransactionVerdict } from '../../sim/transactions/anomaly.js';
import { checkTransactions } from '../../sim/transactions/checkTransactions.js';
import { listText, type Transaction } from '../../sim/transactions/transaction.js';
import { inputName, inputText, parseInput } from '../inputFile.js';
import { countText } from '../terminal/formatCount.js';
import type { JsonOption } from '../terminal/printResult.js';
import { printResult } from '../terminal/printResult.js';
import { verdictExitCodes } from './simulationReport.js';

const transactionLengthMax = 100;

/** Formatters that explain each kind of dependency in a cycle of transactions. */
const dependencyTexts: Readonly<Record<DependencyKind, (key: string) => string>> = {
  'written over': (key) => `the next one appended to ${key} after it`,
  read: (key) => `the next one saw what it appended to ${key}`,
  'not seen': (key) => `it did not see what the next one appended to ${key}`,
  time: () => 'it had ended before the next one began',
};

function transactionReport(history: readonly Transaction[], verdict: TransactionVerdict): string[] {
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

export interface CheckOptions extends JsonOption {
  readonly model: HistoryModel;
  /** The search gives up after visiting this many states for one key. Default: 1,000,000. */
  readonly states?: number;
}

const historyBytesMax = 256 * 1_024 * 1_024;

/**
 * The maximum number of operations shown in each of the two lists in a violation report. The first
 * list shows the end of the longest valid order. The second shows the operations that cannot follow
 * that order.
 */
const operationsShownMax = 5;
const lineLengthMax = 200;

type LinearizableModel = Exclude<HistoryModel, 'transactions'>;
const models: Readonly<Record<LinearizableModel, Model<any, any, any>>> = { register, kv, sum };

const exitCodes: Readonly<Record<Verdict['verdict'], number>> = {
  linearizable: verdictExitCodes.held,
  violated: verdictExitCodes.broken,
  undecided: verdictExitCodes.undecided,
};

/** Checks the history in `file` (`-` for stdin) and sets the exit code. Rejects bad input. */
export async function check(file: string, options: CheckOptions): Promise<void> {
  const { model, states = defaultLimits.states } = options;
  const text = inputText(file, historyBytesMax);
  const operations = parseInput(() => parseHistory(text, model, inputName(file)));
  if (model === 'transactions') {
    const history = operations as Transaction[];
    const verdict = checkTransactions(history);
    printResult(options, verdict, transactionReport(history, verdict));
    const isSerializable = verdict.verdict === 'strictlySerializable';
    process.exitCode = isSerializable ? verdictExitCodes.held : verdictExitCodes.broken;
    return;
  }
  const verdict = checkLinearizable(operations, models[model], { states });
  const positionLabel = isJsonList(text) ? 'operation' : 'line';
  printResult(options, verdict, verdictLines(verdict, operations, positionLabel));
  process.exitCode = exitCodes[verdict.verdict];
}

function verdictLines(
  verdict: Verdict,
  operations: readonly Operation[],
  positionLabel: string,
): string[] {
  if (verdict.verdict === 'linearizable') {
    const unknownCount = operations.filter(
      (operation) => operation.outcome !== 'notDone' && !isDone(operation),
    ).length;
    const unknownText = unknownCount === 0 ? '' : `, ${unknownCount} of them unknown`;
    return [`linearizable: ${countText(operations.length, 'operation')}${unknownText}`];
  }
  if (verdict.verdict === 'undecided') {
    const { states } = verdict;
    const remedy = 'allow more with --states, or check a shorter history';
    return [`undecided: gave up after ${countText(states, 'state')}; ${remedy}`];
  }
  const { explanation, longest, stuckAt } = verdict;
  const operationLine = (index: number): string =>
    `  ${positionLabel} ${index + 1}: ${oneLine(JSON.stringify(operations[index]), lineLengthMax)}`;
  return [
    `violated: ${explanation}`,
    longest.length > operationsShownMax ? 'The longest order ends with' : 'The longest order is',
    ...longest.slice(-operationsShownMax).map(operationLine),
    'These operations cannot follow it:',
    ...stuckAt.slice(0, operationsShownMax).map(operationLine),
  ];
}
