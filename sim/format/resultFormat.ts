/** The schema of the JSON result of `simulate` and `merge`. */

import { groupsScheduleSchema, scheduleSchema } from './scheduleFormat.js';
import { type Schema, strictObject } from './schema.js';

const countSchema: Schema = { type: 'integer', minimum: 0 };
const countsSchema: Schema = { type: 'object', additionalProperties: countSchema };
const { $schema, ...clusterSchedule } = scheduleSchema;
const { $schema: _, ...groupsSchedule } = groupsScheduleSchema;
const schedule: Schema = { anyOf: [clusterSchedule, groupsSchedule] };

/** The schema of the options that define a campaign, which is a series of simulation runs. */
const scopeSchema: Schema = strictObject(
  {
    runs: { ...countSchema, description: 'The total over all shards.' },
    shard: strictObject(
      { index: countSchema, of: { type: 'integer', minimum: 1 } },
      { description: 'The part of the runs that this result covers, counted from 0.' },
    ),
    servers: { type: 'array', description: 'Cluster sizes, if restricted.', items: countSchema },
    faults: {
      type: 'array',
      description: 'Fault kinds, if restricted.',
      items: { type: 'string' },
    },
    groups: { ...countSchema, description: 'The number of groups, with --groups.' },
    schedule: {
      type: 'string',
      description: 'The digest of the schedule, if all runs used the same.',
    },
  },
  {
    description: 'The options of the campaign. All its shards agree on everything but shard.',
    optional: ['servers', 'faults', 'groups', 'schedule'],
  },
);

export const violationFields: Readonly<Record<string, Schema>> = {
  law: { type: 'string' },
  sentence: { type: 'string' },
  detail: { type: 'string' },
  at: { type: 'number', description: 'Virtual ms.' },
  server: { type: 'string' },
};

/** The result fields that a campaign (a series of runs) and a single run have in common. */
export const commonFields: Readonly<Record<string, Schema>> = {
  events: {
    ...countSchema,
    description: 'Messages, timers and disk completions delivered to servers.',
  },
  faults: {
    type: 'object',
    description: 'How often each fault kind was injected, and how often it had an effect.',
    additionalProperties: strictObject({ fired: countSchema, mattered: countSchema }),
  },
  sometimes: { ...countsSchema, description: 'Coverage counters of the invariants.' },
};

export const resultSchema: Schema = {
  $schema: $schema!,
  title: 'The result of a campaign of the raftchart simulator',
  ...strictObject({
    ok: { type: 'boolean', description: 'Whether all invariants held in every run.' },
    seed: {
      ...countSchema,
      description: 'The same seed, runs and options give the same campaign.',
    },
    runs: { ...countSchema, description: 'The number of runs completed.' },
    scope: scopeSchema,
    virtualMs: { type: 'number', minimum: 0, description: 'The total over all runs.' },
    wallMs: { ...countSchema, description: 'Elapsed real time, summed over shards.' },
    events: commonFields.events!,
    digest: { type: 'string', description: 'Equal for identical campaigns.' },
    violations: {
      type: 'array',
      description: 'The first runs that violated an invariant, each with a minimized schedule.',
      items: strictObject({
        run: { ...countSchema, description: 'The number of the run in the campaign, from 0.' },
        ...violationFields,
        seed: countSchema,
        schedule,
      }),
    },
    broken: { ...countsSchema, description: 'How many runs violated each invariant.' },
    faults: commonFields.faults!,
    sometimes: commonFields.sometimes!,
    missed: {
      type: 'array',
      description: 'Required coverage counters that stayed at 0.',
      items: { type: 'string' },
    },
    transitions: strictObject(
      {
        taken: countSchema,
        total: countSchema,
        untaken: { type: 'array', items: { type: 'string' } },
      },
      { description: 'Transition coverage of the statecharts.' },
    ),
  }),
};
