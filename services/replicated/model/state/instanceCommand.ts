/** The commands, queries and results of replicated machines, and their validation. */

import type { EventObject } from 'xstate';
import type { RejectionReason, SchemaIssue } from '../../../../actors/raftError.js';
import { limits } from '../limits.js';
import { type Packed, unpack } from '../packing/pack.js';
import type { PackedState } from '../packing/packedState.js';
import { Rejection } from '../rejection.js';
import type { Stored } from './commandCodec.js';

/** Says which version of the machines has made the events and the input of a command. */
export interface SenderVersion {
  /** The sender's version of the machines. The first command in a log sets the log's version. */
  readonly release?: number;
  /** The oldest version that gives the payloads the same meaning. It needs feature level 7. */
  readonly releaseMin?: number;
  /** Set if `release` says nothing about the payloads, because the sender lacks the code. */
  readonly isUnversioned?: true;
}

/** Sends an event to the instance of `machine` with this key. */
export interface InstanceCommand extends SenderVersion {
  readonly machine: string;
  /** The key of the instance, at most 1,024 characters long. */
  readonly key: string;
  /** The event, encoded with `pack`, which leaves plain JSON unchanged. */
  readonly event: EventObject;
  /** Rejects the event unless a transition takes it. It is ignored below feature level 10. */
  readonly strict?: true;
  /** The caller's W3C `traceparent`. It is ignored below feature level 6. */
  readonly trace?: string;
}

/**
 * A command for one instance that can carry several events, the input for creating the instance,
 * and an idempotency key. Below feature level 4 it fails without effect.
 */
export interface SendCommand extends SenderVersion {
  readonly kind: 'send';
  readonly machine: string;
  readonly key: string;
  /** The packed events. They are applied in order, and each is accepted or rejected on its own. */
  readonly events: readonly Packed[];
  /**
   * If set, first creates the instance with this input, unless it already exists. `false` forbids
   * the events to create it. The options of `execute` are values of this field, because earlier
   * releases reject a value that they do not know, but would ignore a new field.
   */
  readonly start?: { readonly input?: Packed } | false | StrictStart | ReplyStart;
  /** Like {@link InstanceCommand.strict}. */
  readonly strict?: true;
  /** Leaves the state out of the result. It is ignored below feature level 7. */
  readonly omitsState?: true;
  /** An idempotency key. A later command with the same id for this instance is not applied. */
  readonly id?: string;
  /** Set if the client has generated `id` for its own retries. It is ignored below level 10. */
  readonly isBrief?: true;
  /**
   * If set, the servers stop once the entry has used its budget, or after an event that they refuse
   * for overload. The result then has fewer outcomes than events, and the sender resends the rest.
   */
  readonly isDivisible?: true;
  readonly trace?: string;
}

/**
 * The values of `start` with which a command's only event is rejected unless a transition takes it.
 * `strictExisting` also forbids the event to create the instance. They need feature level 9.
 */
export type StrictStart = 'strict' | 'strictExisting';

export function rejectsUnhandled(start: unknown): start is StrictStart {
  return start === 'strict' || start === 'strictExisting';
}

/**
 * The values of `start` with which a command's only event may open a call; see `openCall.ts`.
 * `replyExisting` also forbids the event to create the instance. They need an id, and level 10.
 */
export type ReplyStart = 'reply' | 'replyExisting';

export function awaitsReply(start: unknown): start is ReplyStart {
  return start === 'reply' || start === 'replyExisting';
}

export function forbidsCreation(start: SendCommand['start']): boolean {
  return start === false || start === 'strictExisting' || start === 'replyExisting';
}

/** Carries events for several instances. It needs feature level 4. */
export interface BatchCommand {
  readonly kind: 'batch';
  /** A `send` needs feature level 6, and has at most one event. */
  readonly commands: readonly (InstanceCommand | Stored<SendCommand>)[];
  /** From feature level 7 on, the leader ends the batch once its steps have taken this many ms. */
  readonly workMsMax?: number;
}

export interface BatchResult {
  readonly index: number;
  readonly at: number;
  /**
   * One result per command, in order. If the results or the work get too large, the remaining
   * commands are not applied.
   */
  readonly results: readonly (InstanceResult | SendResult | Rejected)[];
}

export const commandLimits = {
  eventsMax: 256,
  /** The most instances that one command removes. */
  removalsMax: 1_024,
  /** Maximum length of a command's id, in characters. */
  idLengthMax: 256,
  /** Servers stop applying a batch once its results hold this many characters of state. */
  batchResultLengthMax: 1024 * 1024,
} as const;

/** A rejection in a reply or a receipt. Below feature level 7, it has only its message. */
export interface Rejected {
  readonly error: string;
  readonly reason?: RejectionReason;
  /** Set if a schema has rejected the call. It needs feature level 10. */
  readonly issues?: readonly SchemaIssue[];
  /** The machine's own error, without its message. */
  readonly cause?: { readonly name: string; readonly code?: string; readonly dataJson?: string };
}

/** The fields that any command and any read may have. */
export interface RequestOptions {
  /**
   * Asks for a {@link Rejected} as the result, because a thrown error reaches a client only as
   * text. Earlier releases, and commands below feature level 7, throw anyway. The name is short,
   * because every event carries it into the log.
   */
  readonly why?: true;
}

export interface AppliedOutcome {
  readonly handled: boolean;
  readonly replyJson?: string;
  /** Set while the call waits for the reply of a later step. */
  readonly isOpen?: true;
  /** What has happened to the instance, if that has closed such a call without a reply. */
  readonly end?: 'ended' | 'failed' | 'removed';
}

export type EventOutcome = AppliedOutcome | Rejected;

export interface SendResult extends VersionTag {
  /** The log index of the command. For a duplicate, this is the index of the original command. */
  readonly index: number;
  /** The timestamp of the command's log entry, in ms. */
  readonly at: number;
  readonly version: number;
  /** The instance's current state. Absent if the instance does not exist. */
  readonly snapshot?: PackedState;
  readonly outcomes: readonly EventOutcome[];
  /** Set if the command created the instance. */
  readonly created?: true;
  /** Set if a command with this id was applied before. */
  readonly duplicate?: true;
  /** Tells a client of release 0.8.0 that the cluster accepts such commands in a batch. */
  readonly isBatchable?: true;
}

/** The error text for a command that is rejected because some server is too old to apply it. */
export const earlierReleaseReason = 'a server of the cluster runs an earlier release of raftchart';

/** The error text for a step while no server that can lead has machines that fit the instances. */
export const noCodeReason =
  'the machines of the leader do not fit the instances, as `raftchart status` explains; ' +
  'try again later';

/** The error text for a `start` that is not valid, as `false` is below feature level 7. */
export const invalidStartReason = 'start must be an object';

export const level7MissingPattern = /^.{1,40} needs feature level 7 \(.*; try again later$/u;

export function level7MissingMessage(feature: string): string {
  const remedy = 'start all servers with raftchart 0.6 or newer, and finalize a held upgrade';
  return `${feature} needs feature level 7 (${remedy}); try again later`;
}

export function instanceEndedMessage(address: string): string {
  return `${address} is final: it accepts no more events`;
}

/** Returns the rejection for a key whose instance has ended and was removed. */
export function usedKeyRejection(address: string): Rejection {
  const remedy = 'use another key, or call forget() to use this one again';
  return new Rejection('ended', `${address} has ended, and its final state is gone; ${remedy}`);
}

/** Says which version of the machines produced the states in a response. */
export interface VersionTag {
  /** The version of the machines; absent means 1. */
  readonly release?: number;
  /** @internal Set if the group is about to migrate the instance; see `storeMigration`. */
  readonly awaitsMigration?: true;
}

export interface Backlog {
  /** @internal After a repair: the number of messages that the instance has yet to handle. */
  readonly backlog?: number;
}

export interface InstanceResult extends InstanceView, Backlog {
  /** The log index of the event. */
  readonly index: number;
  /** The timestamp of the event's log entry, in ms. Absent below feature level 4. */
  readonly at?: number;
  /** Whether the event triggered a transition. Absent below feature level 4. */
  readonly handled?: boolean;
  /** @internal The packed value of the action `reply`, as JSON. */
  readonly replyJson?: string;
}

export interface InstanceQuery {
  readonly machine: string;
  readonly key: string;
  /**
   * Requests the instance's changes ({@link InstanceChanges}) instead of its state. Only a query
   * with this flag can be watched.
   */
  readonly watch?: true;
  /** The watch cursor: the `version` from the previous response. Absent in the first request. */
  readonly after?: number;
  /** @internal Rejects the query if the instance is missing, unless an event would create it. */
  readonly isRead?: true;
  /** @internal Asks for patches; see `changes/statePatches.ts`. */
  readonly base?: string;
  /**
   * @internal Asks only for the first change that leaves the instance final, failed or removed.
   * Earlier releases ignore it, and respond with every change.
   */
  readonly untilEnd?: true;
}

export interface InstanceChange {
  /** @internal Replaces `snapshot` if the query has a `base`: a patch of the previous text. */
  readonly patch?: readonly (number | string)[];
  /** @internal The hash of the patched text. */
  readonly hash?: string;
  readonly version: number;
  /** The instance's state after the change. Absent if the instance was removed. */
  readonly snapshot?: PackedState;
  /** The events that the step emitted; absent if there were none. */
  readonly emitted?: readonly Packed[];
  /** Set if the machine threw on an event from a timer or an activity: the event and the error. */
  readonly rejected?: Omit<Rejected, 'error'> & {
    readonly event: Packed;
    readonly message: string;
  };
}

/**
 * The response to a watch: the changes after the requested version, in order. If the server has
 * dropped those changes, or no version was given, the response holds the current state instead
 * (`compacted`). Passing `version` as the next `after` neither skips nor repeats a change.
 */
export type InstanceChanges = VersionTag &
  (
    | { readonly version: number; readonly changes: readonly InstanceChange[] }
    | { readonly version: number; readonly compacted: true; readonly snapshot?: PackedState }
  );

/** The state of an instance. A query returns undefined if the instance does not exist. */
export interface InstanceView extends VersionTag {
  /** The number of this instance's last change, from a counter that all instances share. */
  readonly version: number;
  readonly snapshot: PackedState;
}

/** Resolves the target of a command or query. Throws for an unknown machine or an invalid key. */
export function resolveAddress<Machine>(
  { machine, key }: Partial<InstanceQuery>,
  machines: ReadonlyMap<string, Machine>,
  reasonIfUnknown: RejectionReason = 'unknownMachine',
): { readonly machine: Machine; readonly key: string } {
  const hosted = machines.get(machine as string);
  if (hosted === undefined) {
    const knownNames = [...machines.keys()].join(', ');
    throw new Rejection(
      reasonIfUnknown,
      `there is no machine ${String(machine)}; known machines: ${knownNames}`,
    );
  }
  const isValidKey = typeof key === 'string' && key.length > 0 && key.length <= limits.keyLengthMax;
  if (!isValidKey)
    throw new Rejection(
      'invalid',
      `a key must be a string of 1 to ${limits.keyLengthMax} characters`,
    );
  return { machine: hosted, key };
}

/** Unpacks the event of a command. Throws if it is malformed or its type is reserved by XState. */
export function unpackEvent({ event: packed }: { readonly event?: unknown }): EventObject {
  const event = unpack(packed, 'event') as Partial<EventObject> | null | undefined;
  if (typeof event?.type !== 'string')
    throw new Rejection('invalid', 'an event must be an object with a type');
  const { type } = event;
  if (type.startsWith('xstate.') || type === '*') {
    throw new Rejection('invalid', `event type ${type} is reserved by XState; choose another name`);
  }
  return event as EventObject;
}
