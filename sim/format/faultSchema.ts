/** The JSON schema of faults, with one variant for each kind. */
import type { MessageType } from '../../machines/messages.js';
import { deeds } from '../faults/deeds.js';
import type { Fault, FaultKind } from '../faults/fault.js';
import type { Schema } from './schema.js';

/** The schema of a trigger. */
export const deedSchema: Schema = {
  description: 'A trigger: a server action that a fault can wait for.',
  enum: Object.keys(deeds),
};

const roles = ['leader', 'follower', 'candidate', 'upToDate', 'onlyUpToDate'] as const;
/** A server number. */
const number: Schema = { type: 'integer', minimum: 0, maximum: 6 };

/** The target of a fault. */
const server: Schema = {
  description:
    'A server number from 0; a role, resolved when the fault starts; or a trigger, which ' +
    'starts the fault on the next server that fires it.',
  anyOf: [number, { enum: [...roles, ...Object.keys(deeds)] }],
};

const percent: Schema = { type: 'number', minimum: 0, maximum: 100 };
/** A delay of up to ten minutes. */
const ms: Schema = { type: 'number', minimum: 0, maximum: 600_000 };
/** A period or the bound of a random delay. It must be positive, so that time advances. */
const someMs: Schema = { ...ms, minimum: 1 };
/** A shift of the wall clock, in ms: at most ten years either way from the start in 2020. */
const jumpMs: Schema = { type: 'integer', minimum: -315_360_000_000, maximum: 315_360_000_000 };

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

type Fields<F extends Fault> = {
  readonly [N in keyof Omit<F, 'kind'>]-?: Schema;
};

/** The fields of each fault kind. */
const fields: { readonly [K in FaultKind]: Fields<Extract<Fault, { kind: K }>> } = {
  partition: { side: { type: 'array', maxItems: 7, items: number } },
  isolate: { server },
  mute: { server },
  deafen: { server },
  loss: { percent },
  duplication: { percent },
  delay: { percent, maxMs: ms },
  slowLink: { server, to: number, extraMs: ms },
  latency: { meanMs: ms },
  throttle: { messages: { type: 'integer', minimum: 0 } },
  bridge: { server },
  ring: {},
  flap: { server, everyMs: someMs },
  clog: { server },
  lossOf: { type: { enum: Object.keys(messageTypes) }, percent },
  replay: { percent, maxMs: someMs },
  corruption: { percent },
  crash: { server },
  kill: { server },
  pause: { server },
  crashLoop: { server, everyMs: someMs },
  crashAll: { everyMs: ms },
  sluggish: { server, extraMs: ms },
  stall: { server },
  outOfMemory: { server },
  slowDisk: { server, extraMs: ms },
  stallDisk: { server },
  failSync: { server },
  failWrite: { server },
  failRead: { server },
  fullDisk: { server },
  clockJump: { server, ms: jumpMs },
  drift: { server, percent: { type: 'number', minimum: -50, maximum: 100 } },
  strobe: { server, ms: jumpMs, everyMs: someMs },
  impatient: { server },
  transfer: { server },
  change: { to: { type: 'array', minItems: 1, maxItems: 7, items: number } },
  wipe: { server },
  rejoin: { server },
  swap: { server, with: number },
  restoreCopy: { server },
  bitRot: { server },
  misdirected: { server },
  loseFile: { server },
  truncateFile: { server },
  secondProcess: { server },
};

/** The optional fields. */
const optional = new Set(['with']);

export const faultSchema: Schema = {
  description: 'A fault. docs/faults.md lists all kinds.',
  oneOf: Object.entries(fields).map(([kind, own]: [string, Readonly<Record<string, Schema>>]) => ({
    type: 'object',
    required: ['kind', ...Object.keys(own).filter((name) => !optional.has(name))],
    additionalProperties: false,
    properties: { kind: { const: kind }, ...own },
  })),
};

/** The subschemas that published schemas define once and reference by name. */
export const definitions: Readonly<Record<string, Schema>> = {
  fault: faultSchema,
  target: server,
  deed: deedSchema,
};
