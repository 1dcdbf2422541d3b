/** The JSON schema of faults, with one variant for each kind. */
import type { MessageType } from '../../machines/state/messages.js';
import type { Fault, FaultKind } from '../faults/fault.js';
import { triggerDescriptions } from '../faults/trigger.js';
import type { Schema } from './schema.js';

/** The schema of a trigger, which is the event that a fault waits for before it starts. */
export const triggerSchema: Schema = {
  description: 'A trigger: a server action that a fault can wait for.',
  enum: Object.keys(triggerDescriptions),
};

const roles = ['leader', 'follower', 'candidate', 'upToDate', 'onlyUpToDate'] as const;
const serverNumber: Schema = { type: 'integer', minimum: 0, maximum: 6 };

const target: Schema = {
  description:
    'A server number from 0; a role, resolved when the fault starts; or a trigger, which ' +
    'starts the fault on the next server that fires it.',
  anyOf: [serverNumber, { enum: [...roles, ...Object.keys(triggerDescriptions)] }],
};

const percent: Schema = { type: 'number', minimum: 0, maximum: 100 };
const delayMs: Schema = { type: 'number', minimum: 0, maximum: 600_000 };
/** The schema of a period or a maximum delay. It must be positive, so that time advances. */
const positiveMs: Schema = { ...delayMs, minimum: 1 };
/** A wall-clock shift: at most ten years either way from the simulation's start in 2020. */
const clockJumpMs: Schema = {
  type: 'integer',
  minimum: -315_360_000_000,
  maximum: 315_360_000_000,
};

const messageTypes: Readonly<Record<MessageType, true>> = {
  PreVoteRequest: true,
  PreVoteResponse: true,
  RequestVoteRequest: true,
  RequestVoteResponse: true,
  AppendEntriesRequest: true,
  AppendEntriesResponse: true,
  InstallSnapshotRequest: true,
  InstallSnapshotResponse: true,
  TimeoutNowRequest: true,
};

/** A schedule file cannot set the internal field `move`. */
type FieldSchemas<F extends Fault> = {
  readonly [N in keyof Omit<F, 'kind' | 'move'>]-?: Schema;
};

const fieldsByKind: { readonly [K in FaultKind]: FieldSchemas<Extract<Fault, { kind: K }>> } = {
  partition: { side: { type: 'array', maxItems: 7, items: serverNumber } },
  isolate: { server: target, peer: serverNumber },
  mute: { server: target, peer: serverNumber },
  deafen: { server: target },
  loss: { percent },
  duplication: { percent },
  delay: { percent, maxMs: { ...delayMs, maximum: 1e9 } },
  slowLink: { server: target, to: serverNumber, extraMs: delayMs },
  latency: { meanMs: delayMs },
  throttle: { messages: { type: 'integer', minimum: 0 } },
  bridge: { server: target },
  ring: {},
  flap: { server: target, everyMs: positiveMs },
  clog: { server: target },
  lossOf: { type: { enum: Object.keys(messageTypes) }, percent },
  replay: { percent, maxMs: { ...positiveMs, maximum: 1e9 } },
  corruption: { percent },
  crash: { server: target },
  kill: { server: target },
  pause: { server: target },
  crashLoop: { server: target, everyMs: positiveMs },
  crashAll: { everyMs: delayMs },
  sluggish: { server: target, extraMs: delayMs },
  stall: { server: target },
  longEntry: { server: target },
  cpuLoad: { server: target, tasks: { type: 'integer', minimum: 0, maximum: 1_000 } },
  reconfigure: {
    server: target,
    electionTimeoutMs: { type: 'integer', minimum: 10, maximum: 60_000 },
    leaseReads: { type: 'boolean' },
  },
  outOfMemory: { server: target },
  slowDisk: { server: target, extraMs: delayMs },
  stallDisk: { server: target },
  failSync: { server: target },
  failWrite: { server: target },
  failRead: { server: target },
  fullDisk: { server: target },
  clockJump: { server: target, ms: clockJumpMs },
  drift: { server: target, percent: { type: 'number', minimum: -50, maximum: 1_500 } },
  strobe: { server: target, ms: clockJumpMs, everyMs: positiveMs },
  impatient: { server: target },
  transfer: { server: target },
  change: { to: { type: 'array', minItems: 1, maxItems: 7, items: serverNumber } },
  wipe: { server: target },
  rejoin: { server: target },
  swap: { server: target, with: serverNumber },
  restoreCopy: { server: target },
  bitRot: { server: target },
  misdirected: { server: target },
  loseFile: { server: target },
  truncateFile: { server: target },
  damageSnapshot: { server: target },
  secondProcess: { server: target },
};

const optionalFields = new Set(['with', 'peer']);

export const faultSchema: Schema = {
  description: 'A fault. docs/internals/faults.md lists all kinds.',
  oneOf: Object.entries(fieldsByKind).map(
    ([kind, kindFields]: [string, Readonly<Record<string, Schema>>]) => ({
      type: 'object',
      required: ['kind', ...Object.keys(kindFields).filter((name) => !optionalFields.has(name))],
      additionalProperties: false,
      properties: { kind: { const: kind }, ...kindFields },
    }),
  ),
};

/** The subschemas that published schemas define once and reference by name. */
export const definitions: Readonly<Record<string, Schema>> = {
  fault: faultSchema,
  target,
  deed: triggerSchema,
};
