/** Summarizes an instance for an operator, and decides which repairs apply to it. */
import { matchesState, type StateValue } from 'xstate';
import type {
  AdminEvent,
  AdminFilter,
  InstanceSummary,
  RepairOperation,
} from '../../../platform/operations/admin/actorAdmin.js';
import type { Packed } from '../../model/packing/pack.js';
import { unpackError } from '../../model/packing/packedState.js';
import { conditionOf, type Instance, parseAddress } from '../../model/state/instance.js';
import type { Backlog } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { statusAndValueOf } from '../../model/state/stateText.js';

/** Error messages in summaries, histories and activities are cut to this many characters. */
export const errorLengthMax = 500;

/** Returns the start of an error's message. A machine may have set that to any value. */
export function shortMessageOf({ message }: { readonly message: unknown }): string {
  return typeof message === 'string' ? message.slice(0, errorLengthMax) : 'unknown';
}

/** `state` is given if the stored state needs a migration. */
export function summaryOf(instance: Instance, state = statusAndValueOf(instance)): InstanceSummary {
  const { address, reason, activities, pause } = instance;
  const error =
    reason === undefined
      ? activities.find(({ lastError }) => lastError !== undefined)?.lastError
      : unpackError(reason);
  return {
    ...parseAddress(address),
    status: state.status,
    value: state.value as InstanceSummary['value'],
    condition: conditionOf(instance),
    ...(error && { error: shortMessageOf(error) }),
    ...(pause && { pausedAtMs: pause.atMs }),
  };
}

/** Summarizes an address with its dead letters. Returns undefined if it has nothing at all. */
export function summaryAt(
  store: InstanceStore,
  address: string,
  state?: Parameters<typeof summaryOf>[1],
): InstanceSummary | undefined {
  const instance = store.get(address);
  const summary = instance && summaryOf(instance, state);
  const deadLetters = store.outbox.deadLetters.of(address).length;
  if (deadLetters === 0) return summary;
  return { ...(summary ?? { ...parseAddress(address), ...missingInstance }), deadLetters };
}

const missingInstance = {
  status: 'stopped',
  value: {},
  condition: 'normal',
  isMissing: true,
} as const;

/** Returns the JSON of an event, unless the event is malformed or longer than `lengthMax`. */
export function wholeEventJson(event: Packed, lengthMax: number): string | undefined {
  if (lengthMax === 0 || typeof (Object(event) as AdminEvent).type !== 'string') return undefined;
  if (lengthLeftAfter(event, lengthMax) < 0) return undefined;
  const json = JSON.stringify(event);
  return json.length <= lengthMax ? json : undefined;
}

/** Subtracts a lower bound of the length of a value's JSON. Stops once the result is negative. */
function lengthLeftAfter(value: unknown, length: number): number {
  if (typeof value === 'string') return length - value.length - 2;
  let left = length - 1;
  if (typeof value !== 'object' || value === null) return value === undefined ? length : left;
  for (const item of Array.isArray(value) ? value : Object.values(value)) {
    if (left < 0) break;
    left = lengthLeftAfter(item, left);
  }
  return left;
}

/** Returns the event, or only its type if its JSON is longer than `lengthMax`. */
export function clipEvent(event: Packed, lengthMax: number): AdminEvent {
  const fields = Object(event) as AdminEvent;
  if (wholeEventJson(event, lengthMax) !== undefined) return fields;
  return { type: typeof fields.type === 'string' ? fields.type.slice(0, errorLengthMax) : '' };
}

export function matchesFilter(summary: InstanceSummary, filter: AdminFilter): boolean {
  const { state, status = summary.status, condition = summary.condition } = filter;
  if (status !== summary.status || condition !== summary.condition) return false;
  if (filter.deadLetters === true && summary.deadLetters === undefined) return false;
  return state === undefined || matchesState(state as StateValue, summary.value as StateValue);
}

export interface RepairReply extends Backlog {
  readonly outcome: 'done' | 'skipped' | 'rejected';
  readonly reason?: string;
  readonly value?: InstanceSummary['value'];
  /** How many messages a `redeliver` has left to the next. */
  readonly remaining?: number;
  /** The value with which the next `redeliver` continues. */
  readonly until?: number;
}

export const missingReason = 'it does not exist';
export const usedKeyReason = 'it has ended, and its final state is gone';
export const noDeadLettersReason = 'it has no dead letters';
export const failedAgainReason = 'it has failed afterwards, and needs a retry';

/** Returns why a repair does not apply to an instance, or undefined if it does. */
export function obstacleOf(
  operation: RepairOperation | 'redeliver' | 'discardUntil',
  { status, condition, pausedAtMs, deadLetters, isMissing }: InstanceSummary,
): string | undefined {
  const isPaused = pausedAtMs !== undefined;
  if (operation === 'discard' || operation === 'discardUntil' || operation === 'redeliver') {
    if (deadLetters === undefined) return noDeadLettersReason;
    if (operation !== 'redeliver' || isMissing) return undefined;
  }
  if (operation === 'forget') return undefined;
  if (isMissing) return missingReason;
  if (operation === 'resume') return isPaused ? undefined : 'it is not paused';
  if (isPaused) return 'it is paused';
  if (operation === 'retry')
    return condition === 'normal' ? 'it has not failed and is not retrying' : undefined;
  if (status === 'active') return undefined;
  return status === 'error' ? 'it has failed' : 'it is final';
}
