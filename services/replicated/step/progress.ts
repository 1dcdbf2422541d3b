/**
 * Progress: the events that an `activity()` sends back, and the checkpoint for its next attempt.
 *
 * Each call is one report (`activityRun.ts`), so it is ordered and fenced by the attempt's token.
 *
 * Invariants:
 * - The event and the checkpoint of one report are stored in one change of the instance.
 * - A stored checkpoint has the version of its instance, even if older code has saved it.
 *
 * If the machine throws on an event, the instance fails with that event's checkpoint. If the
 * conversion of a checkpoint throws, it fails without either. A worker of release 0.5.0 gets no
 * activity that has a checkpoint.
 */
import type { AnyActorRef, AnyEventObject } from 'xstate';
import { hostedActor } from '../../../machines/xstate/xstateInternals.js';

/** The arguments of one call. A `checkpoint` that is present may be undefined. */
export interface Progress {
  readonly event?: AnyEventObject;
  readonly checkpoint?: unknown;
}

interface ProgressFunctions {
  readonly sendBack: (event: AnyEventObject, options?: object) => Promise<void>;
  readonly saveCheckpoint: (checkpoint: unknown) => Promise<void>;
}

/** The field is not enumerable, because activities clone, post or store their argument's rest. */
export function withHiddenField<T extends object>(call: T, name: string, value: unknown): T {
  return Object.defineProperty(call, name, { value, writable: true, configurable: true });
}

export function withProgress<T extends object, C>(
  call: T,
  { sendBack, saveCheckpoint }: ProgressFunctions,
  checkpoint?: C,
): T & ProgressFunctions & { readonly checkpoint: C | undefined } {
  withHiddenField(call, 'checkpoint', checkpoint);
  withHiddenField(call, 'sendBack', sendBack);
  return withHiddenField(call, 'saveCheckpoint', saveCheckpoint) as never;
}

/** Returns the functions of a call. `read` returns their arguments, or throws for wrong ones. */
export function progressFunctions(
  report: (read: () => Progress) => Promise<void>,
): ProgressFunctions {
  const send = (read: () => Progress): Promise<void> => {
    const stored = report(read);
    // The caller need not await it.
    stored.catch(() => {});
    return stored;
  };
  return {
    sendBack: (event, options = {}) => send(() => progressOf(event, options)),
    saveCheckpoint: (checkpoint) => send(() => ({ checkpoint })),
  };
}

/** Outside a cluster, events go straight to the parent, and no attempt needs a checkpoint. */
export function localProgress(self: AnyActorRef, signal: AbortSignal): ProgressFunctions {
  return progressFunctions((read) => {
    if (self.getSnapshot().status !== 'active') return Promise.reject(endedError(signal));
    const { event } = read();
    if (event !== undefined) hostedActor.parentOf(self)?.send(event);
    return Promise.resolve();
  });
}

function progressOf(event: AnyEventObject, options: object): Progress {
  const type: unknown = Object(event).type;
  if (typeof type !== 'string')
    throw new TypeError("sendBack needs an event with a type, such as { type: 'progress' }");
  if (type.startsWith('xstate.')) throw new TypeError(`sendBack: the type ${type} is reserved`);
  if (Object(options) !== options || Object.keys(options).some((name) => name !== 'checkpoint'))
    throw new TypeError('the second argument of sendBack must be { checkpoint }');
  return { event, ...options };
}

/** Returns the error for progress that comes after the end of its attempt. */
export function endedError(signal: AbortSignal): unknown {
  return signal.reason ?? new Error('the attempt has ended, so it cannot report progress');
}
