/** What one step of an instance takes and returns. */
import type { EventObject } from 'xstate';
import { withActors } from './packing/extensions.js';
import { type Packed, pack, unpack } from './packing/pack.js';
import { type PackedState, sessionIdOf } from './packing/packedState.js';
import { limits } from './sandbox/limits.js';
import type { Activity, Timer } from './state/instance.js';

/** An event for one actor of an instance. It is JSON, so it can be stored and proposed. */
export interface Delivery {
  readonly event: Packed;
  /** The number of the receiving actor within the instance. Absent for the root. */
  readonly to?: number | undefined;
}

/** What a step starts from. */
export interface StepBase {
  /** The instance's key, which is the id of its root actor. */
  readonly key: string;
  readonly state: PackedState;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
}

export interface StepResult {
  readonly state: PackedState;
  /** False if the step left the instance as it was and emitted nothing. */
  readonly isChanged: boolean;
  /** Whether a transition of the receiving actor took the event. */
  readonly handled: boolean;
  readonly emitted: readonly EventObject[];
  /** The timer commands, in execution order. */
  readonly timers: readonly TimerCommand[];
  /** The activities from before the step that still run. */
  readonly kept: readonly Activity[];
  readonly started: readonly StartedActivity[];
  readonly effects: readonly LeaderAction[];
  readonly activityEvents: readonly ActivityEvent[];
}

export type TimerCommand =
  | ({ readonly type: 'arm'; readonly delayMs: number } & Omit<Timer, 'dueMs' | 'number'>)
  | { readonly type: 'cancel'; readonly id: string; readonly actor?: number | undefined }
  /** Cancels the timers of an actor that has stopped. */
  | { readonly type: 'cancelAll'; readonly actor: number };

/** Rounds a delay to whole milliseconds. Throws if it exceeds the limit. */
export function timerDelayMs(delay: number): number {
  const { delayMsMax } = limits;
  if (delay <= delayMsMax) return Math.max(0, Math.ceil(delay));
  throw new Error(`a delay of ${delay} ms exceeds the limit of ${delayMsMax}`);
}

export type StartedActivity = Pick<Activity, 'id' | 'source' | 'input' | 'actor'>;

/**
 * A plain function action, bound to its arguments, for the leader to run after the step. It calls
 * `send`, at any later time, for each event that the action sends to an actor of the instance.
 */
export type LeaderAction = (send: (delivery: Delivery) => void) => unknown;

/** An event that an actor sent to a running activity, for `receive` of `fromCallback`. */
export interface ActivityEvent {
  /** The activity's `actor`. */
  readonly actor: number;
  readonly event: EventObject;
}

/** The types of the events by which a running activity reports to its actor. */
export const activityEventTypes = {
  event: 'xstate.replicated.sendBack',
  snapshot: 'xstate.replicated.next',
} as const;

/**
 * Returns the delivery for a report of an activity. `value` is the packed output (`done`), error
 * (`error`), event for the parent (`event`), or next value of an observable (`snapshot`).
 */
export function activityDelivery(
  { id, actor }: Pick<Activity, 'id' | 'actor'>,
  kind: 'done' | 'error' | 'event' | 'snapshot',
  value: Packed = pack(undefined, 'value'),
): Delivery {
  const to = actor === undefined ? {} : { to: actor };
  switch (kind) {
    case 'done':
      return { event: { type: `xstate.done.actor.${id}`, output: value, actorId: id }, ...to };
    case 'error':
      return { event: { type: `xstate.error.actor.${id}`, error: value, actorId: id }, ...to };
    default:
      return { event: { type: activityEventTypes[kind], value }, ...to };
  }
}

/** An actor of an instance as an activity sees it. It can only be sent events. */
class ActorAddress {
  readonly sessionId: string;
  readonly send: (event: EventObject) => void;
  readonly number: number;

  constructor(number: number, send: (event: EventObject) => void) {
    this.number = number;
    this.sessionId = sessionIdOf(number);
    this.send = send;
  }
}

/** Unpacks the input of an activity. The references in it pass their events to `send`. */
export function unpackActivityInput(
  input: Packed | undefined,
  send: (delivery: Delivery) => void,
): unknown {
  const extension = withActors(
    (value) => (value instanceof ActorAddress ? value.number : undefined),
    (number) =>
      new ActorAddress(number, (event) =>
        send({ event: pack(event, 'event', extension), ...(number === 0 ? {} : { to: number }) }),
      ),
  );
  return unpack(input, 'input', extension);
}
