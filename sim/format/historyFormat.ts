/**
 * Reads and writes history files, which may come from any system: JSON lines or one JSON array of
 * operations, in any order. `historySchema.ts` has the schemas, and `docs/internals/formats.md` the
 * semantics.
 */
import type { Operation } from '../linearizability/operation.js';
import type { SumInput } from '../linearizability/runningSum.js';
import type { Operation as RunOperation } from '../run.js';
import type { Transaction } from '../transactions/transaction.js';
import { type HistoryModel, historySchemas } from './historySchema.js';
import { BadInput, parseJsonValues } from './parseJson.js';
import type { ValidationError } from './schema.js';

type HistoryLine = Operation<{ readonly type: string }>;

/**
 * Returns the operations in file order. `source` names the file in error messages.
 * @throws BadInput if the file is invalid or empty (an empty history would pass any check)
 */
export function parseHistory(text: string, model: HistoryModel, source: string): Operation[] {
  const isTransactional = model === 'transactions';
  const validateLine = (line: unknown) =>
    validateIntegers(line) ??
    validateTimes(line as HistoryLine) ??
    (isTransactional
      ? validateStepResults(line as Transaction)
      : validateOutput(line as HistoryLine, model));
  const lines = parseJsonValues(text, historySchemas[model], source, validateLine) as HistoryLine[];
  if (lines.length === 0) {
    throw new BadInput(`${source}, line 1: the history is empty; write one operation a line`);
  }
  if (isTransactional) return lines;
  return lines.map((line) => {
    const { output: _, ...withoutOutput } = line;
    return resultTypeOf(line, model) === undefined ? withoutOutput : line;
  });
}

/** Formats the history of the default counter state machine as a file for the model `sum`. */
export function sumHistoryText(history: readonly RunOperation[]): string {
  const lines = history.map(({ client, kind, input, output, called, returned, outcome }) => {
    const sumInput: SumInput =
      kind === 'command' ? { type: 'add', value: input as number } : { type: 'read' };
    return `${JSON.stringify({ client, input: sumInput, output, called, returned, outcome })}\n`;
  });
  return lines.join('');
}

/** The result type of each operation. The result of any other operation is absent or null. */
const resultTypes: Readonly<Record<HistoryModel, Readonly<Record<string, string>>>> = {
  register: { read: 'a string, or a number, or null', cas: 'true or false' },
  kv: { get: 'a string, or null' },
  sum: { read: 'a number', add: 'a number' },
  transactions: {},
};

function resultTypeOf({ input: { type } }: HistoryLine, model: HistoryModel): string | undefined {
  return Object.hasOwn(resultTypes[model], type) ? resultTypes[model][type] : undefined;
}

/** Refuses a number that parsing may have rounded, because different numbers would seem equal. */
function validateIntegers(value: unknown): ValidationError | undefined {
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) {
    const remedy = 'write such a value as a string, and count times from the start of the history';
    return { path: [], message: `is beyond ±(2^53 - 1), where JSON rounds integers; ${remedy}` };
  }
  if (typeof value !== 'object' || value === null) return undefined;
  for (const [name, member] of Object.entries(value)) {
    const error = validateIntegers(member);
    if (error !== undefined)
      return { ...error, path: [Array.isArray(value) ? Number(name) : name, ...error.path] };
  }
  return undefined;
}

function validateTimes({ called, returned, outcome }: HistoryLine): ValidationError | undefined {
  const path = ['returned'];
  if (returned === undefined) {
    if (outcome !== 'done') return undefined;
    const expected = `a number from ${called} (called) on, as the operation is done`;
    return { path, message: `is missing, and has to be ${expected}` };
  }
  if (returned >= called) return undefined;
  return { path, message: `is ${returned}, and has to be ${called} (called) or more` };
}

/** Checks that a completed transaction has a result of the right type for each step. */
function validateStepResults({ input, output, outcome }: Transaction): ValidationError | undefined {
  if (outcome !== 'done') return undefined;
  const { steps } = input;
  if (output?.length !== steps.length) {
    const message = `has to have a result for each of the ${steps.length} steps`;
    return { path: ['output'], message };
  }
  const index = steps.findIndex(({ type }, i) => (type === 'read') !== Array.isArray(output[i]));
  if (index < 0) return undefined;
  const expected = steps[index]!.type === 'read' ? 'a list, for a read' : 'null, for an append';
  return { path: ['output', index], message: `has to be ${expected}` };
}

function validateOutput(line: HistoryLine, model: HistoryModel): ValidationError | undefined {
  const { output, outcome, input } = line;
  const path = ['output'];
  const expected = resultTypeOf(line, model);
  if (expected === undefined) {
    if (output === undefined || output === null) return undefined;
    return { path, message: `is present, but a ${input.type} has no result: leave it out` };
  }
  if (output === undefined) {
    // An `add` needs no result, because not every system returns the sum after an addition.
    if (outcome !== 'done' || input.type === 'add') return undefined;
    return { path, message: `is missing, and has to be ${expected}, as the ${input.type} is done` };
  }
  if ((typeof output === 'boolean') === (input.type === 'cas')) return undefined;
  return {
    path,
    message: `is ${JSON.stringify(output)}, and has to be ${expected} for a ${input.type}`,
  };
}
