/** Reads and writes schedule files. Every field but `servers` has a default. */
import { type TickLimits, tickLimits } from '../../actors/basics/tickLimits.js';
import { defaultSettings, settingsFlaw } from '../../machines/state/settings.js';
import { simulatedClientSettings } from '../clients/sessionClients.js';
import { isGroupsSchedule } from '../groups/groupsSchedule.js';
import type { Schedule } from '../schedule.js';
import { faultSchema, triggerSchema } from './faultSchema.js';
import { validateGroups, withGroupFields } from './groupsScheduleSchema.js';
import { lineOfPath } from './jsonLocation.js';
import { BadInput, parseJson } from './parseJson.js';
import { pathText, type Schema, strictObject } from './schema.js';

/** A test case: a schedule and a seed. */
export interface Case<C = number> {
  readonly schedule: Schedule<C>;
  readonly seed: number;
}

/** By default a run lasts this long after the last event of its schedule, in ms. */
const defaultTailMs = 3_000;

/** The latest time that a schedule may specify, in virtual ms (about eleven days). */
const timeMaxMs = 1_000_000_000;

const durationSchema: Schema = {
  type: 'number',
  minimum: 0,
  maximum: timeMaxMs,
  description: 'Virtual ms.',
};
const timeSchema: Schema = { ...durationSchema, description: 'Virtual ms since the start.' };
const server: Schema = { type: 'integer', minimum: 0, maximum: 6 };

const settings = Object.fromEntries(
  Object.entries(defaultSettings).map(([name, value]): [string, Schema] => [
    name,
    typeof value === 'boolean'
      ? { type: 'boolean', default: value }
      : { type: 'number', minimum: 0, default: value },
  ]),
);

/** Each client setting must be at least 1, since with 0 the client rejects every request. */
const clientSettings = Object.fromEntries(
  Object.entries(simulatedClientSettings).map(([name, value]): [string, Schema] => [
    name,
    { type: name.endsWith('Ms') ? 'number' : 'integer', minimum: 1, default: value },
  ]),
);

function turnLimitSchema(description: string, name: keyof TickLimits): Schema {
  return { type: 'integer', minimum: 1, description, default: tickLimits[name] };
}

export const scheduleSchema: Schema = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  title: 'A schedule of the raftchart simulator',
  type: 'object',
  additionalProperties: false,
  required: ['servers'],
  properties: {
    version: { const: 1, description: 'The version of this format.' },
    servers: { type: 'integer', minimum: 1, maximum: 7 },
    founders: {
      type: 'integer',
      minimum: 1,
      maximum: 7,
      description: 'The number of initial members (default: all). The others can be added later.',
    },
    seed: {
      type: 'integer',
      minimum: 0,
      description: 'The seed of all random decisions.',
      default: 0,
    },
    forMs: {
      ...durationSchema,
      description: 'Duration, in virtual ms (default: 3,000 after the last event).',
    },
    quietMs: {
      ...durationSchema,
      description: 'Timeout of the liveness checks that follow the run; 0 disables them.',
      default: 0,
    },
    windows: {
      type: 'array',
      maxItems: 10_000,
      description:
        'Faults. Each starts at the time at, or at the next trigger when, and lasts for dur.',
      items: strictObject(
        {
          at: timeSchema,
          when: triggerSchema,
          dur: durationSchema,
          fault: faultSchema,
        },
        { optional: ['when'] },
      ),
    },
    load: {
      type: 'array',
      maxItems: 100_000,
      description:
        'Client requests: command is a number to add to a running sum; without it, the ' +
        'sum is read. Clients numbered 5 and above use sessions and may connect to any ' +
        'server.',
      items: strictObject(
        {
          at: timeSchema,
          client: { type: 'integer', minimum: 0, maximum: 99 },
          command: { type: 'number', minimum: -1e9, maximum: 1e9 },
          server: {
            ...server,
            description: 'The server that a client without a session calls (default: a leader).',
          },
          abortAfterMs: {
            ...durationSchema,
            description: 'A session client aborts the request after this time.',
          },
          stop: {
            const: true,
            description: 'Stops a session client permanently instead of sending a request.',
          },
        },
        { optional: ['command', 'server', 'abortAfterMs', 'stop'] },
      ),
    },
    deviations: {
      type: 'array',
      maxItems: 100_000,
      description: 'Drops or delays single messages: the nth from one server to another.',
      items: strictObject(
        {
          from: server,
          to: server,
          message: { type: 'integer', minimum: 1 },
          drop: { const: true },
          extraMs: durationSchema,
        },
        { optional: ['drop', 'extraMs'] },
      ),
    },
    latencyMs: {
      type: 'number',
      minimum: 1,
      maximum: 10_000,
      description: 'The minimum latency of a Raft message, in ms.',
      default: 1,
    },
    connectionSignals: {
      type: 'boolean',
      description: 'Whether servers learn of closed connections, fragments and the time of peers.',
      default: false,
    },
    timersAtMs: {
      type: 'array',
      maxItems: 1_000,
      description: 'The times at which the state machine has timers, which need a tick entry.',
      items: timeSchema,
    },
    delayScale: {
      type: 'number',
      minimum: 0.000_001,
      maximum: 10_000_000,
      description: 'Multiplies the delay of each message: its latency and what faults add.',
      default: 1,
    },
    slowDisksMs: {
      type: 'array',
      maxItems: 7,
      description: 'Extra fsync latency of each server, by server number, in ms.',
      items: durationSchema,
    },
    segmentBytes: {
      type: 'integer',
      minimum: 2_048,
      maximum: 16_777_216,
      description: 'The size of a log segment.',
      default: 262_144,
    },
    segmentRecordsMax: {
      type: 'integer',
      minimum: 1,
      maximum: 1_000_000,
      description: 'The maximum number of records in a segment (default: as many as fit).',
    },
    sessionsMax: {
      type: 'integer',
      minimum: 1,
      maximum: 1_000_000,
      description: 'The maximum number of client sessions. A new one evicts the oldest.',
      default: 4_096,
    },
    turns: {
      type: 'object',
      description:
        'Limits on the work of a server per event-loop tick, and the delay between ticks.',
      additionalProperties: false,
      properties: {
        entriesPerTurnMax: turnLimitSchema(
          'Committed entries that are applied.',
          'entriesPerTurnMax',
        ),
        restoredBytesPerTurnMax: turnLimitSchema(
          'Bytes of a snapshot that are restored.',
          'restoredBytesPerTurnMax',
        ),
        turnMs: { ...durationSchema, maximum: 1_000, default: 0 },
      },
    },
    settings: {
      type: 'object',
      description: 'Overrides of the default server settings.',
      additionalProperties: false,
      properties: settings,
    },
    clients: {
      type: 'object',
      description: 'Overrides of the default settings of session clients.',
      additionalProperties: false,
      properties: clientSettings,
    },
  },
};

export const groupsScheduleSchema: Schema = withGroupFields(scheduleSchema);

type ScheduleFile = Partial<Schedule<number>> & {
  readonly servers: number;
  readonly seed?: number;
  readonly version?: 1;
};

/**
 * Parses a schedule file. `source` names the file in error messages. If the file has `groups`, the
 * schedule is a `GroupsSchedule` whose commands are pipelines of Redis requests.
 * @throws BadInput
 */
export function parseSchedule(text: string, source: string): Case {
  const schema = /"groups"\s*:/u.test(text) ? groupsScheduleSchema : scheduleSchema;
  const { seed = 0, version: _, ...file } = parseJson(text, schema, source) as ScheduleFile;
  const { windows = [], load = [], deviations = [] } = file;
  const settingsError = settingsFlaw({ ...defaultSettings, ...file.settings });
  if (settingsError !== undefined) {
    const line = lineOfPath(text, ['settings', settingsError.slice(0, settingsError.indexOf(':'))]);
    throw new BadInput(`${source}, line ${line}: settings.${settingsError}`);
  }
  const { servers, founders = servers } = file;
  if (founders > servers) {
    const message = `founders is ${founders}, but there are only ${servers} servers`;
    throw new BadInput(`${source}, line ${lineOfPath(text, ['founders'])}: ${message}`);
  }
  const endTimesMs = [...windows.map((item) => item.at + item.dur), ...load.map((item) => item.at)];
  const lastEventMs = endTimesMs.reduce((latest, end) => Math.max(latest, end), 0);
  const forMs = file.forMs ?? lastEventMs + defaultTailMs;
  const schedule = { ...file, forMs, windows, load, deviations };
  const error = isGroupsSchedule(schedule) ? validateGroups(schedule) : undefined;
  if (error === undefined) return { schedule, seed };
  const { path, message } = error;
  throw new BadInput(`${source}, line ${lineOfPath(text, path)}: ${pathText(path)} ${message}`);
}

/** Formats a schedule as a file, with one fault or request per line. */
export function scheduleText({ schedule, seed }: Case<unknown>): string {
  const { servers, forMs, windows, load, deviations, ...rest } = schedule;
  const listText = (list: readonly unknown[]) =>
    list.length === 0
      ? '[]'
      : `[\n${list.map((item) => `    ${JSON.stringify(item)}`).join(',\n')}\n  ]`;
  const scalarFields = { version: 1, seed, servers, forMs, ...rest };
  const parts = [
    ...Object.entries(scalarFields).flatMap(([name, value]) =>
      isNonEmpty(value) ? [`  "${name}": ${JSON.stringify(value)}`] : [],
    ),
    `  "windows": ${listText(windows)}`,
    `  "load": ${listText(load)}`,
    ...(deviations.length === 0 ? [] : [`  "deviations": ${listText(deviations)}`]),
  ];
  return `{\n${parts.join(',\n')}\n}\n`;
}

/** Whether a value is worth writing: not undefined, and not an empty list or object. */
function isNonEmpty(value: unknown): boolean {
  if (value === undefined) return false;
  return typeof value !== 'object' || value === null || Object.keys(value).length > 0;
}
