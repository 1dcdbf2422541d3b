/**
 * Defines the messages between the web client and the handler. Each request is one POST with a JSON
 * body. Old pages stay open across deployments, so a field's meaning must never change.
 */
import type { StateValue } from 'xstate';
import { RaftError, type RaftErrorCode } from '../../../actors/raftError.js';
import type { Packed } from '../model/packing/pack.js';
import type { StrictStart } from '../model/state/instanceCommand.js';

/** The header that carries the host name the client used, because proxies rewrite `Host`. */
export const hostHeader = 'raftchart-host';

export const eventsMax = 64;

export const idLengthMax = 128;

export interface Address {
  readonly machine: string;
  readonly key: string;
}

export function idOf({ machine, key }: Address): string {
  return `${machine}/${key}`;
}

export interface ReadRequest extends Address {
  readonly op: 'read';
  /** Asks for an error if the instance is missing, unless an event would create it. */
  readonly strict?: true;
}

/** Starts an instance, sends it events, or both. The cluster applies each `id` once. */
export interface SendRequest extends Address {
  readonly op: 'send';
  readonly id: string;
  /** Set if the client has generated `id`, which the cluster then keeps for ten minutes only. */
  readonly isBrief?: true;
  /** As in a `SendCommand`. Earlier handlers reject the values that they do not know. */
  readonly start?: { readonly input?: Packed } | false | StrictStart;
  /** Rejects an event that no transition takes. Earlier handlers ignore it. */
  readonly strict?: true;
  readonly omitsState?: true;
  readonly events: readonly Packed[];
  /** The version of the machines that the page was written for. */
  readonly version?: number | undefined;
  /** The time that the cluster has for this attempt, in ms. Absent while the call has plenty. */
  readonly timeoutMs?: number;
}

/** A client's position in an instance's change feed. `after` is absent in the first poll. */
export interface Cursor extends Address {
  readonly after?: number | undefined;
  /** Asks only for the change that leaves the instance not active. Handlers may ignore it. */
  readonly untilEnd?: true;
}

/** Requests the changes of several instances, and waits up to `waitMs` for the first one. */
export interface PollRequest {
  readonly op: 'poll';
  readonly waitMs: number;
  readonly cursors: readonly Cursor[];
}

export type ClientRequest = ReadRequest | SendRequest | PollRequest;

/** The part of an instance's state that one client may see. */
export interface VisibleState {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: StateValue;
  readonly tags: readonly string[];
  readonly context: Packed;
  readonly output?: Packed;
  readonly error?: string;
}

export interface WireError extends Pick<RaftError, 'origin' | 'reason' | 'issues'> {
  readonly code: RaftErrorCode;
  readonly outcome: RaftError['outcome'];
  readonly message: string;
}

/** The body of every response whose status is not 200. */
export interface ErrorResponse {
  readonly error: WireError;
}

export interface TimedResponse {
  /** The cluster's time when the response was sent, in ms. */
  readonly at: number;
}

export interface ReadResponse {
  /** The instance's state. Absent if the instance does not exist. */
  readonly state?: VisibleState | undefined;
}

export interface AppliedEvent {
  readonly handled: boolean;
  readonly reply?: Packed;
}

export interface SendResponse {
  /** The instance's state. Absent if the instance does not exist or the client may not read it. */
  readonly state?: VisibleState | undefined;
  /** Set if `state` is absent because the instance does not exist. Only a reader gets it. */
  readonly isMissing?: true;
  /** The cursor that follows `state`. Only the response to a start has it. */
  readonly after?: number;
  readonly created: boolean;
  readonly outcomes: readonly (AppliedEvent | ErrorResponse)[];
}

export interface VisibleChange {
  /** The instance's state after the change. Absent if the instance does not exist. */
  readonly state?: VisibleState | undefined;
  readonly emitted?: readonly Packed[];
}

export interface CursorChanges {
  /** The version to send as `after` in the next poll. */
  readonly after: number;
  readonly changes: readonly VisibleChange[];
  /** Set if earlier changes were skipped, so that `changes` holds only the current state. */
  readonly compacted?: true;
}

export type CursorResult = CursorChanges | ErrorResponse;

export interface PollResponse {
  /** One result per cursor, in order. If a result is null or missing, the client polls again. */
  readonly results: readonly (CursorResult | null)[];
}

export type ResponseTo<R extends ClientRequest> = {
  read: ReadResponse;
  send: SendResponse;
  poll: PollResponse;
}[R['op']];

const statusByPermanentCode: Partial<Record<RaftErrorCode, number>> = {
  RAFT_BAD_REQUEST: 400,
  RAFT_FORBIDDEN: 403,
  RAFT_APPLY_THREW: 409,
  RAFT_TOO_LARGE: 413,
};

/** Whether the same request would fail again, on any server. */
export function isPermanent({ code }: WireError): boolean {
  return statusByPermanentCode[code] !== undefined;
}

export function statusOf({ code, issues }: WireError): number {
  if (issues !== undefined) return 400;
  return statusByPermanentCode[code] ?? (code === 'RAFT_HANDLER_THREW' ? 500 : 503);
}

export function toRaftError({ code, outcome, message, ...rest }: WireError): RaftError {
  return Object.assign(new RaftError(code, outcome, message), reasonFieldsOf(rest));
}

export type ReasonFields = Pick<WireError, 'origin' | 'reason' | 'issues'>;

export function reasonFieldsOf({ origin, reason, issues }: ReasonFields): ReasonFields {
  return reason === undefined ? {} : { origin, reason, ...(issues && { issues }) };
}
