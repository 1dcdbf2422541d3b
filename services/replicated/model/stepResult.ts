/** The input and output types of a step, which applies one event to one instance. */

import type { EventObject } from 'xstate';
import { limits } from './limits.js';
import { type Packed, pack, unpack } from './packing/pack.js';
import { withActors } from './packing/packExtensions.js';
import { type PackedState, sessionIdOf } from './packing/packedState.js';
import { Rejection } from './rejection.js';
import type { Activity, Instance, InstanceFailure, Timer } from './state/instance.js';
import type { Caller } from './state/openCall.js';
import type { TextEdit } from './state/patchedText.js';
import type { StateHead } from './state/stateText.js';

/** An event for one actor of an instance. It is JSON, so it can be stored and proposed. */
export interface Delivery extends Pick<InstanceFailure, 'onRetry' | 'declined'> {
  readonly event: Packed;
  /** The number of the receiving actor within the instance. Absent for the root. */
  readonly to?: number | undefined;
  /** The actors that get the event in turn, as long as none has handled it. */
  readonly fallbacks?: readonly number[] | undefined;
  /** The version of the machines that has made the event. Default: that of the instance. */
  readonly from?: number | undefined;
  /**
   * Set if the step may reply: to a client's event, an ask, or the `open` call that owns its cause.
   * Only a `plain` call does not store the reply.
   */
  readonly call?: 'plain' | 'withId' | 'open';
  /** Set for a client's event whose caller waits for the reply of a later step too. */
  readonly opens?: Caller | undefined;
  /** Whether the event must match its schema. Default: true for a call. */
  readonly needsCheck?: boolean;
  /** Set for a client's event that must have no effect unless a transition takes it. */
  readonly rejectsUnhandled?: boolean;
  /** Returns the outcome with this index, if the step may take it too; see `outcomeRuns.ts`. */
  readonly following?: (index: number) => Delivery | undefined;
}

/** Adds the version that has made a delivery's event, if that is known. */
export function madeBy(from: number | undefined, delivery: Delivery): Delivery {
  return from === undefined ? delivery : { ...delivery, from };
}

export interface StepBase {
  /** The instance's key, which is the id of its root actor. */
  readonly key: string;
  readonly state: PackedState;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
  readonly recordsWork?: boolean;
  readonly countsInvocations?: boolean;
  readonly keepsValues?: boolean;
}

export interface StepResult {
  readonly state: PackedState;
  /** False if the step left the instance as it was and emitted nothing. */
  readonly isChanged: boolean;
  /** Set if only a comparison of `state` with the stored one can show a change in place. */
  readonly mayBeMutated?: boolean;
  /** Whether the event triggered a transition in the receiving actor. */
  readonly handled: boolean;
  readonly emitted: readonly EventObject[];
  /** The packed reply to a call, as JSON. It does not count as a change. */
  readonly replyJson?: string | undefined;
  /** How many outcomes of children the step has taken, if several. */
  readonly outcomeCount?: number | undefined;
  /** The requests to set or cancel timers that the step made, in order. */
  readonly timers: readonly TimerCommand[];
  readonly keptActivities: readonly Activity[];
  readonly started: readonly StartedActivity[];
  readonly effects: readonly LeaderAction[];
  readonly activityEvents: readonly ActivityEvent[];
}

/** The fields of an instance that a step reads. A draft has them too, so steps can be chained. */
export type DraftBase = Omit<Instance, 'version' | 'digest'>;

export interface Draft extends DraftBase {
  readonly state: StateHead;
  /** The initial state, if the draft both creates the instance and applies an event. */
  readonly initialState?: StateHead;
  /** With `initialState`: whether that event has changed nothing. */
  readonly isOnlyCreated?: boolean;
  readonly lastNumber: number;
  /** Whether the step changed the instance or emitted events. If not, the draft is not stored. */
  readonly isChanged: boolean;
  /** Whether the event triggered a transition in the receiving actor, even a targetless one. */
  readonly handled: boolean;
  readonly replyJson?: string | undefined;
  readonly outcomeCount?: number | undefined;
  /** The events that the root actor emitted, and the messages sent to other instances. */
  readonly emitted: readonly EventObject[];
  readonly effects: readonly LeaderAction[];
  readonly activityEvents: readonly ActivityEvent[];
  /** The instance that a speculation has made of this draft. Storing it again saves its digest. */
  speculated?: Instance | undefined;
  /** The patch in the log, which watchers get too. A step that knows it saves a comparison. */
  readonly edit?: TextEdit | undefined;
}

/** A draft on the server that has run the step. */
export interface ComputedDraft extends Draft {
  readonly state: PackedState;
}

export type TimerCommand =
  | ({ readonly type: 'arm'; readonly delayMs: number } & Omit<Timer, 'dueMs' | 'number'>)
  | { readonly type: 'cancel'; readonly id: string; readonly actor?: number | undefined }
  | { readonly type: 'cancelAll'; readonly actor: number };

/** Rounds a delay to whole milliseconds. Throws if it exceeds the limit. */
export function timerDelayMs(delay: number): number {
  const { delayMsMax } = limits;
  if (delay <= delayMsMax) return Math.max(0, Math.ceil(delay));
  throw new Rejection('tooLarge', `a delay of ${delay} ms exceeds the limit of ${delayMsMax}`);
}

export type StartedActivity = Pick<Activity, 'id' | 'source' | 'input' | 'actor' | 'uid'>;

/**
 * A plain function action, bound to its arguments, for the leader to run after the step. It calls
 * `send`, at any later time, for each event that the action sends to an actor of the instance.
 */
export type LeaderAction = (send: (delivery: Delivery) => void) => unknown;

/** An event that an actor sent to a running activity. `fromCallback` logic gets it in `receive`. */
export interface ActivityEvent {
  readonly actor: number;
  readonly event: EventObject;
}

/** The types of the internal events that carry a running activity's output to its actor. */
export const activityEventTypes = {
  event: 'xstate.replicated.sendBack',
  snapshot: 'xstate.replicated.next',
} as const;

/**
 * Builds the event that tells an instance about an activity. Depending on `kind`, `value` is the
 * activity's output (`done`), its error (`error`), an event for the parent (`event`), or the next
 * value of an observable (`snapshot`).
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

class SendOnlyActorRef {
  readonly sessionId: string;
  readonly send: (event: EventObject) => void;
  readonly number: number;

  constructor(number: number, send: (event: EventObject) => void) {
    this.number = number;
    this.sessionId = sessionIdOf(number);
    this.send = send;
  }
}

/** Decodes an activity's input. Actor references in the input deliver events through `send`. */
export function unpackActivityInput(
  input: Packed | undefined,
  send: (delivery: Delivery) => void,
): unknown {
  const extension = withActors(
    (value) => (value instanceof SendOnlyActorRef ? value.number : undefined),
    (number) =>
      new SendOnlyActorRef(number, (event) =>
        send({ event: pack(event, 'event', extension), ...(number === 0 ? {} : { to: number }) }),
      ),
  );
  return unpack(input, 'input', extension);
}

/** An object while it is being built. */
export type Writable<T> = { -readonly [Field in keyof T]: T[Field] };
