/** The published schema of a trace. The product only writes traces, so it does not load this. */
import { faultSchema } from '../../sim/format/faultSchema.js';
import { commonFields, violationFields } from '../../sim/format/resultFormat.js';
import { type Schema, strictObject } from '../../sim/format/schema.js';

const eventFields: Readonly<Record<string, Schema>> = {
  number: { type: 'integer', minimum: 1, description: 'Sequence number, starting at 1.' },
  cause: {
    type: 'integer',
    minimum: 0,
    description: 'The number of the event that caused this one; 0 if there is none.',
  },
  at: { type: 'number', minimum: 0, description: 'Virtual ms since the start.' },
};
const count: Schema = { type: 'integer', minimum: 0 };
const server: Schema = {
  type: 'string',
  description: 's1, s2, ...; with several groups, g1s1, g1s2, ...',
};

function eventSchema(
  type: string,
  properties: Readonly<Record<string, Schema>>,
  optional: readonly string[] = [],
): Schema {
  return strictObject({ type: { const: type }, ...eventFields, ...properties }, { optional });
}

const groupFault: Schema = strictObject(
  {
    kind: { enum: ['cutOff', 'lost', 'recovered'] },
    group: { type: 'string' },
    survivor: count,
  },
  { optional: ['survivor'] },
);
const faultFields = {
  count: { type: 'integer', minimum: 1 },
  fault: { anyOf: [faultSchema, groupFault] },
  server,
  servers: { type: 'array', items: server, description: "The servers of the fault's group." },
} as const;
const requestFields = { client: count, operation: count } as const;

const runResultSchema: Schema = {
  description: 'The last line of replay --json: the result of the run.',
  ...strictObject({
    type: { const: 'result' },
    ok: { type: 'boolean', description: 'Whether all invariants held.' },
    seed: count,
    virtualMs: { type: 'number', minimum: 0 },
    digest: { type: 'string', description: 'Equal for identical runs.' },
    violations: { type: 'array', items: strictObject(violationFields) },
    detected: {
      type: 'array',
      description: 'Faults that a server correctly detected.',
      items: strictObject({
        server: { type: 'string' },
        code: { type: 'string' },
        message: { type: 'string' },
        at: { type: 'number', description: 'Virtual ms.' },
      }),
    },
    ...commonFields,
  }),
};

export const traceSchema: Schema = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  title: 'A line of a trace of the raftchart simulator',
  oneOf: [
    strictObject(
      {
        type: { const: 'trace' },
        version: { const: 1 },
        seed: count,
        servers: { type: 'array', items: server },
      },
      { description: 'The first line.' },
    ),
    eventSchema(
      'step',
      {
        server,
        event: { type: 'string', description: 'The type of the event; Restart after a start.' },
        from: server,
        role: { enum: ['follower', 'preCandidate', 'candidate', 'leader'] },
        term: count,
        votedFor: server,
        lastIndex: count,
        commitIndex: count,
        guards: {
          type: 'array',
          description: 'The result of each guard, with --guards.',
          items: strictObject({ guard: { type: 'string' }, holds: { type: 'boolean' } }),
        },
      },
      ['from', 'votedFor', 'guards'],
    ),
    eventSchema('lost', { from: server, to: server, event: { type: 'string' } }),
    eventSchema('fault', faultFields, ['server', 'servers']),
    eventSchema('healed', faultFields, ['server', 'servers']),
    eventSchema('asked', { ...requestFields, input: {} }, ['input']),
    eventSchema(
      'settled',
      { ...requestFields, outcome: { enum: ['done', 'notDone', 'unknown'] }, output: {} },
      ['output'],
    ),
    runResultSchema,
  ],
};
