/**
 * The messages between the web client and the handler. Each request is one POST with a JSON body.
 * Pages stay open across deployments, so a field never changes its meaning.
 */
import type { StateValue } from 'xstate';
import { RaftError, type RaftErrorCode } from '../../actors/raftError.js';
import type { Packed } from '../replicated/packing/pack.js';

/** The header in which the client names the host that it addressed. Proxies rewrite `Host`. */
export const hostHeader = 'raftchart-host';

/** The maximum number of events in one request. */
export const eventsMax = 64;

/** The maximum length of an id that a client chooses. */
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
}

/** Starts an instance, sends it events, or both. The cluster applies each `id` once. */
export interface SendRequest extends Address {
  readonly op: 'send';
  readonly id: string;
  readonly start?: { readonly input?: Packed };
  readonly events: readonly Packed[];
}

/** The position of a client in the changes of an instance. `after` is absent at first. */
export interface Cursor extends Address {
  readonly after?: number | undefined;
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

export interface WireError {
  readonly code: RaftErrorCode;
  readonly outcome: RaftError['outcome'];
  readonly message: string;
}

/** The body of every response whose status is not 200. */
export interface ErrorResponse {
  readonly error: WireError;
}

/** What every successful response has. */
export interface TimedResponse {
  /** The cluster's time when the response was sent, in ms. */
  readonly at: number;
}

export interface ReadResponse {
  /** Absent if the instance does not exist. */
  readonly state?: VisibleState | undefined;
}

export interface SendResponse {
  /** Absent if the instance does not exist, or if the client may not read it. */
  readonly state?: VisibleState | undefined;
  readonly created: boolean;
  /** One outcome for each event of the request. */
  readonly outcomes: readonly ({ readonly handled: boolean } | ErrorResponse)[];
}

export interface VisibleChange {
  /** Absent if the instance does not exist. */
  readonly state?: VisibleState | undefined;
  readonly emitted?: readonly Packed[];
}

export interface CursorChanges {
  /** The next cursor. */
  readonly after: number;
  readonly changes: readonly VisibleChange[];
  /** Set if the only change is the present state, and earlier changes were skipped. */
  readonly compacted?: true;
}

export type CursorResult = CursorChanges | ErrorResponse;

export interface PollResponse {
  /** The results in the order of the cursors. Null, or a shorter list, means "poll again". */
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

export function statusOf({ code }: WireError): number {
  return statusByPermanentCode[code] ?? (code === 'RAFT_HANDLER_THREW' ? 500 : 503);
}

export function toRaftError({ code, outcome, message }: WireError): RaftError {
  return new RaftError(code, outcome, message);
}
