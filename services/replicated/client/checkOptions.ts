/** The options that the calls of native clients and of the web client know. */
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import type { ReadOptions } from '../../../actors/server.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { type ListOrder } from '../../platform/operations/admin/actorAdmin.js';
import { type InstanceFilter } from '../reads/listing/listFilter.js';
import { type EventOptions } from './eventOptions.js';
import { type FeedOptions } from './feedTypes.js';

export interface PageOptions extends InstanceFilter, ListOrder, ReadOptions {
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
}

const call: KnownOptions<CallOptions> = { timeoutMs: true, signal: true };
const read: KnownOptions<ReadOptions> = { ...call, consistency: true };
const count: KnownOptions<InstanceFilter & ListOrder & ReadOptions> = {
  machine: true,
  prefix: true,
  state: true,
  status: true,
  context: true,
  range: true,
  orderBy: true,
  order: true,
  ...read,
};
const list: KnownOptions<PageOptions> = { ...count, limit: true, cursor: true };
const start: KnownOptions<CallOptions & { input: unknown; id: unknown }> = {
  input: true,
  id: true,
  ...call,
};
const execute: KnownOptions<CallOptions & EventOptions & { id: unknown; until: unknown }> = {
  id: true,
  until: true,
  create: true,
  snapshot: true,
  rejectUnhandled: true,
  ...call,
};
const changes: KnownOptions<FeedOptions> = {
  machine: true,
  cursor: true,
  limit: true,
  signal: true,
};
const optionsByMethod = {
  start,
  execute,
  read,
  retry: { messages: true, hadNoEffect: true, ...call },
  result: call,
  forget: call,
  upgrade: call,
  changes,
  list,
  // One object can serve both methods.
  count: list,
};

export function checkCallOptions(method: keyof typeof optionsByMethod, options: unknown): void {
  if (options !== undefined) assertKnownOptions(method, options, optionsByMethod[method]);
}

export function checkListOptions(method: 'list' | 'count' | 'changes', options: unknown): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${method} takes an object of options, such as { machine: 'order' }`);
  checkCallOptions(method, options);
}
