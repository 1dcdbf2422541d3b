/** The schema of a history file's lines, for each model. `historyFormat.ts` adds further checks. */
import type { Schema } from './schema.js';

/** The models that a history file can be checked against. */
export type HistoryModel = 'register' | 'kv' | 'sum' | 'transactions';

const key: Schema = { type: 'string', description: 'The key. Each key is checked separately.' };
const stringSchema: Schema = { type: 'string' };
const registerKey: Schema = {
  type: 'string',
  description: 'Which register, if there are several.',
};
const registerValue: Schema = { type: ['string', 'number', 'null'] };

const listValue: Schema = { type: ['string', 'number'] };

function objectSchema(
  properties: Readonly<Record<string, Schema>>,
  optional: readonly string[] = [],
): Schema {
  const required = Object.keys(properties).filter((name) => !optional.includes(name));
  return { type: 'object', properties, required, additionalProperties: false };
}

const oneOf = (...inputs: readonly Schema[]): Schema => ({ oneOf: inputs });

function lineSchema(title: string, input: Schema, output: Schema): Schema {
  const properties: Readonly<Record<string, Schema>> = {
    client: { type: 'integer', minimum: 0, description: 'The client. Used only in messages.' },
    input: { ...input, description: 'The operation.' },
    output,
    called: { type: 'number', description: 'Call time, in ms of a clock shared by all clients.' },
    returned: {
      type: 'number',
      description: 'Return time, not before called. Required when done.',
    },
    outcome: {
      enum: ['done', 'notDone', 'unknown'],
      description:
        'done: it took effect between called and returned, with the result output. ' +
        'notDone: it never takes effect. unknown: it takes effect at most once, at any ' +
        'time after called.',
    },
  };
  const $schema = 'https://json-schema.org/draft/2020-12/schema';
  return { $schema, title, ...objectSchema(properties, ['output', 'returned']) };
}

export const historySchemas: Readonly<Record<HistoryModel, Schema>> = {
  register: lineSchema(
    'An operation on a register, which holds null until it is written',
    oneOf(
      objectSchema({ type: { const: 'read' }, key: registerKey }, ['key']),
      objectSchema({ type: { const: 'write' }, key: registerKey, value: registerValue }, ['key']),
      objectSchema(
        { type: { const: 'cas' }, key: registerKey, expected: registerValue, value: registerValue },
        ['key'],
      ),
    ),
    {
      type: ['string', 'number', 'boolean', 'null'],
      description:
        'Required when done: the value for a read, and whether it wrote for a cas. None ' +
        'for a write.',
    },
  ),
  kv: lineSchema(
    'An operation on a key-value store, which is initially empty',
    oneOf(
      objectSchema({ type: { const: 'get' }, key }),
      objectSchema({ type: { const: 'put' }, key, value: stringSchema }),
      objectSchema({ type: { const: 'append' }, key, value: stringSchema }),
    ),
    {
      type: ['string', 'null'],
      description:
        'Required for a get that is done: the value, or null if there was none. None ' +
        'otherwise.',
    },
  ),
  sum: lineSchema(
    'An operation on a sum that starts at 0, as in the histories that the simulator writes',
    oneOf(
      objectSchema({ type: { const: 'add' }, value: { type: 'number' } }),
      objectSchema({ type: { const: 'read' } }),
    ),
    {
      type: 'number',
      description: 'The sum. Required for a read that is done; optional for an add.',
    },
  ),
  transactions: lineSchema(
    'A transaction on lists, which are initially empty',
    objectSchema({
      steps: {
        type: 'array',
        minItems: 1,
        description: 'The steps in order. No value may be appended to the same key twice.',
        items: {
          oneOf: [
            objectSchema({ type: { const: 'append' }, key: stringSchema, value: listValue }),
            objectSchema({ type: { const: 'read' }, key: stringSchema }),
          ],
        },
      },
    }),
    {
      type: 'array',
      description: 'Required when done: for each step, the list for a read and null for an append.',
      items: { anyOf: [{ type: 'null' }, { type: 'array', items: listValue }] },
    },
  ),
};
