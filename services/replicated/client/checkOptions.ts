/** The options that the calls of native clients and of the web client know. Any other one warns. */
import { type KnownOptions, warnOfUnknownOptions } from '../../../actors/basics/warnings.js';
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import type { ReadOptions } from '../../../actors/server.js';

const call: KnownOptions<CallOptions> = { timeoutMs: true, signal: true };
const read: KnownOptions<ReadOptions> = { ...call, consistency: true };
const filters = { machine: true, prefix: true, state: true, status: true, context: true };
const list = { ...filters, orderBy: true, order: true, limit: true, cursor: true, ...read };
const optionsByMethod = {
  start: { input: true, id: true, ...call },
  execute: { id: true, create: true, snapshot: true, rejectUnhandled: true, ...call },
  read,
  retry: { messages: true, hadNoEffect: true, ...call },
  result: call,
  forget: call,
  upgrade: call,
  changes: { machine: true, cursor: true, limit: true, signal: true },
  list,
  count: list,
};

export function checkCallOptions(method: keyof typeof optionsByMethod, options: unknown): void {
  if (options !== undefined) warnOfUnknownOptions(method, options, optionsByMethod[method]);
}

export function checkListOptions(method: 'list' | 'count' | 'changes', options: unknown): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${method} takes an object of options, such as { machine: 'order' }`);
  checkCallOptions(method, options);
}
