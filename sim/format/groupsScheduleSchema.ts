/** The extra fields of a schedule file that runs the key-value service with several groups. */

import { floorLevel } from '../../actors/capabilities.js';
import { sitesOf } from '../groups/groupPlacement.js';
import type { GroupsSchedule } from '../groups/groupsSchedule.js';
import type { Schema, ValidationError } from './schema.js';

const groupsMax = 9;

const group: Schema = { type: 'string', description: 'The name of a group.' };
const groupList: Schema = { type: 'array', minItems: 1, maxItems: groupsMax, items: group };

function listOf(
  description: string,
  required: readonly string[],
  properties: Schema['properties'],
): Schema {
  const items: Schema = { type: 'object', additionalProperties: false, required, properties };
  return { type: 'array', maxItems: 100_000, description, items };
}

/** Adds the multi-group fields to the schema of a single-cluster schedule. */
export function withGroupFields(base: Schema): Schema {
  const { founders: _, sessionsMax: __, clients: ___, ...fields } = base.properties!;
  const windowFields = fields.windows!.items!.properties!;
  const { at, dur } = windowFields as Readonly<Record<'at' | 'dur', Schema>>;
  const properties: Schema['properties'] = {
    ...fields,
    groups: { ...groupList, description: 'The names of the groups: main, main/2, main/3, ...' },
    sites: {
      type: 'array',
      description: 'The sets of groups that share their processes (default: all groups).',
      items: groupList,
    },
    windows: listOf(fields.windows!.description!, ['at', 'dur', 'fault', 'group'], {
      ...windowFields,
      group,
    }),
    load: listOf('Pipelines of Redis clients.', ['at', 'client', 'command'], {
      at,
      client: fields.load!.items!.properties!.client!,
      command: {
        type: 'array',
        description: 'Requests such as "GET a" or "MULTI; INCR n; EXEC". <n> stands for n bytes.',
        items: { type: 'string' },
      },
      abortAfterMs: { ...dur, description: 'The client disconnects if replies take this long.' },
      stallMs: { ...dur, description: 'The client reads no reply for this long.' },
    }),
    cutOffs: listOf('Partitions between a group and all others.', ['at', 'dur', 'group'], {
      at,
      dur,
      group,
    }),
    losses: listOf('Groups that lose all their servers, or all but a survivor.', ['at', 'group'], {
      at,
      group,
      survivor: { type: 'integer', minimum: 0, maximum: 6 },
    }),
    clockSkewsMs: {
      type: 'array',
      description: 'How far the wall clocks of each group are ahead.',
      items: { type: 'integer', minimum: -1e11, maximum: 1e11 },
    },
    sliceKeys: { type: 'integer', minimum: 1, description: 'Work on this many keys is sliced.' },
    abstractLog: { type: 'boolean', description: 'An abstract log replaces Raft and the disks.' },
    tinyStructures: { type: 'boolean', description: 'The store splits data at tiny sizes.' },
    dataBytes: { type: 'integer', minimum: 1, description: 'Limits the data of a process.' },
    clientBytes: { type: 'integer', minimum: 1, description: 'Limits all buffers of a process.' },
    holdLevel: {
      type: 'integer',
      minimum: floorLevel,
      description: 'Processes hold this feature level.',
    },
    oldPeers: {
      type: 'object',
      description: 'Until this time, each server sees its peers at this feature level.',
      additionalProperties: false,
      required: ['featureLevel', 'untilMs'],
      properties: { featureLevel: { type: 'integer', minimum: floorLevel }, untilMs: at },
    },
    bufferBytes: {
      type: 'integer',
      minimum: 1,
      description: 'Limits each buffer of a connection.',
    },
  };
  const title = 'A schedule of the raftchart simulator for several groups';
  return { ...base, title, required: ['servers', 'groups'], properties };
}

/** Checks that every group that a schedule mentions is defined, and is in exactly one site. */
export function validateGroups(schedule: GroupsSchedule): ValidationError | undefined {
  const { groups } = schedule;
  const expected = groups.map((_, n) => (n === 0 ? 'main' : `main/${n + 1}`));
  if (groups.join() !== expected.join())
    return { path: ['groups'], message: `has to be ${JSON.stringify(expected)}` };
  if (sitesOf(schedule).flat().sort().join() !== expected.join())
    return { path: ['sites'], message: 'has to name each group once' };
  for (const list of ['windows', 'cutOffs', 'losses'] as const) {
    const index = (schedule[list] ?? []).findIndex((item) => !groups.includes(item.group));
    if (index >= 0)
      return { path: [list, index, 'group'], message: `has to be one of ${groups.join(', ')}` };
  }
  const recovered = (schedule.losses ?? []).findIndex(({ survivor }) => survivor !== undefined);
  if (schedule.abstractLog === true && recovered >= 0)
    return { path: ['losses', recovered, 'survivor'], message: 'is not possible with abstractLog' };
  return undefined;
}
