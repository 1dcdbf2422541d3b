/**
 * Reads and writes history files, which may come from any system: JSON lines or one JSON array of
 * operations, in any order. `historySchema.ts` has the schemas, and `docs/formats.md` the
 * semantics.
 */
import type { Operation } from '../linearizability/operation.js';
import type { SumInput } from '../linearizability/sum.js';
import type { Operation as Request } from '../run.js';
import type { Transaction } from '../transactions/transaction.js';
import { type HistoryModel, historySchemas } from './historySchema.js';
import { BadInput, parseJsonValues } from './parseJson.js';
import type { Flaw } from './schema.js';

type Line = Operation<{ readonly type: string }>;

/**
 * Returns the operations in file order. `source` names the file in error messages.
 * @throws BadInput if the file is invalid, or empty and so would pass vacuously
 */
export function parseHistory(text: string, model: HistoryModel, source: string): Operation[] {
  const isOfLists = model === 'transactions';
  const further = (line: unknown) =>
    timeFlaw(line as Line) ??
    (isOfLists ? answerFlaw(line as Transaction) : outputFlaw(line as Line, model));
  const lines = parseJsonValues(text, historySchemas[model], source, further) as Line[];
  if (lines.length === 0) {
    throw new BadInput(`${source}, line 1: the history is empty; write one operation a line`);
  }
  if (isOfLists) return lines;
  return lines.map((line) => {
    const { output: _, ...silent } = line;
    return answersOf(line, model) === undefined ? silent : line;
  });
}

/** Formats the history of a run of the running sum as a file for the model `sum`. */
export function sumHistoryText(history: readonly Request[]): string {
  const lines = history.map(({ client, kind, input, output, called, returned, outcome }) => {
    const asked: SumInput =
      kind === 'command' ? { type: 'add', value: input as number } : { type: 'read' };
    return `${JSON.stringify({ client, input: asked, output, called, returned, outcome })}\n`;
  });
  return lines.join('');
}

/**
 * The result type of each operation. Unlisted operations have no result, which may be written null.
 */
const answers: Readonly<Record<HistoryModel, Readonly<Record<string, string>>>> = {
  register: { read: 'a string, or a number, or null', cas: 'true or false' },
  kv: { get: 'a string, or null' },
  sum: { read: 'a number', add: 'a number' },
  transactions: {},
};

function answersOf({ input: { type } }: Line, model: HistoryModel): string | undefined {
  return Object.hasOwn(answers[model], type) ? answers[model][type] : undefined;
}

function timeFlaw({ called, returned, outcome }: Line): Flaw | undefined {
  const path = ['returned'];
  if (returned === undefined) {
    if (outcome !== 'done') return undefined;
    const right = `a number from ${called} (called) on, as the operation is done`;
    return { path, flaw: `is missing, and has to be ${right}` };
  }
  if (returned >= called) return undefined;
  return { path, flaw: `is ${returned}, and has to be ${called} (called) or more` };
}

/** Checks that a completed transaction has a result of the right type for each step. */
function answerFlaw({ input, output, outcome }: Transaction): Flaw | undefined {
  if (outcome !== 'done') return undefined;
  const { steps } = input;
  if (output?.length !== steps.length) {
    const flaw = `has to have a result for each of the ${steps.length} steps, as the transaction is done`;
    return { path: ['output'], flaw };
  }
  const place = steps.findIndex(({ type }, i) => (type === 'read') !== Array.isArray(output[i]));
  if (place < 0) return undefined;
  const right = steps[place]!.type === 'read' ? 'a list, for a read' : 'null, for an append';
  return { path: ['output', place], flaw: `has to be ${right}` };
}

function outputFlaw(line: Line, model: HistoryModel): Flaw | undefined {
  const { output, outcome, input } = line;
  const path = ['output'];
  const right = answersOf(line, model);
  if (right === undefined) {
    if (output === undefined || output === null) return undefined;
    return { path, flaw: `is present, but a ${input.type} has no result: leave it out` };
  }
  if (output === undefined) {
    // Not every system returns the sum after an addition.
    if (outcome !== 'done' || input.type === 'add') return undefined;
    return { path, flaw: `is missing, and has to be ${right}, as the ${input.type} is done` };
  }
  if ((typeof output === 'boolean') === (input.type === 'cas')) return undefined;
  return { path, flaw: `is ${JSON.stringify(output)}, and has to be ${right} for a ${input.type}` };
}
