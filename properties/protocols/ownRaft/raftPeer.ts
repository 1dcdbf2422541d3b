/** The adapter between a user's Raft and the tests. It has the shape of the MIT 6.824 labs. */
import type { AnyEventObject } from 'xstate';

/** Storage that survives a crash. A value is a `Uint8Array`, or what JSON can represent. */
export interface Persister {
  /** Replaces both values at once. As in the labs, omitting `snapshot` erases the saved one. */
  save(this: void, raftState: unknown, snapshot?: unknown): void;
  /** Returns a copy of the saved state, or undefined at the first start. */
  readRaftState(this: void): any;
  readSnapshot(this: void): any;
}

/** A committed entry, or a snapshot that ends at `index`. An entry without a command is a no-op. */
export type ApplyMessage =
  | { readonly index: number; readonly command?: unknown }
  | { readonly index: number; readonly snapshot: string };

/** The argument of `make`. The global timers, `Date` and `Math.random` are simulated too. */
export interface RaftHost {
  /** The number of this server, from 0. */
  readonly me: number;
  /** The numbers of all servers, including this one. */
  readonly peers: readonly number[];
  /** The storage that survives a crash. */
  readonly persister: Persister;
  /** Sends a copy of a message as JSON. The network may lose, delay or duplicate it. */
  send(this: void, to: number, message: AnyEventObject): void;
  /** Delivers entries in the order of their indexes, from 1, like the labs' `applyCh`. */
  apply(this: void, message: ApplyMessage): void;
}

export interface PeerEntry {
  readonly index: number;
  readonly term: number;
  /** Undefined for a no-op. */
  readonly command?: unknown;
}

/** One server of a user's Raft. Every method must be synchronous. */
export interface RaftPeer {
  /** Returns the current term, and whether this server considers itself the leader. */
  getState(): { readonly term: number; readonly isLeader: boolean };
  /** Handles a request or a response from the server `from`. */
  receive(message: any, from: number): void;
  /** Appends a command if this server leads, and returns its position. Required from lab 2B. */
  start?(command: unknown): {
    readonly index?: number;
    readonly term?: number;
    readonly isLeader: boolean;
  };
  /** Replaces the log up to `index` with the service's snapshot. Required for lab 2D. */
  snapshot?(index: number, snapshot: string): void;
  /** Returns the entries after the snapshot, for log matching and leader completeness. */
  getLog?(): readonly PeerEntry[];
}

/** The argument of `make` in `assertRaftAsync`. */
export interface AsyncRaftHost extends RaftHost {
  /**
   * Sends a request, and resolves with a JSON copy of what the server's `receive` returns, however
   * late. Resolves with undefined if the request or the response is lost. It never rejects.
   */
  call<Response = any>(
    this: void,
    to: number,
    request: AnyEventObject,
  ): Promise<Response | undefined>;
}

type StartResult = ReturnType<Required<RaftPeer>['start']>;

/** One server in `assertRaftAsync`. Only `getState` and `getLog` must be synchronous. */
export interface AsyncRaftPeer extends Pick<RaftPeer, 'getState' | 'getLog'> {
  /** Handles a message from server `from`. For a `call`, returns the response or its promise. */
  receive(message: any, from: number): unknown;
  /** Appends a command if this server leads, and returns its position before it is committed. */
  start?(command: unknown): StartResult | PromiseLike<StartResult>;
  /** Replaces the log up to `index` with the service's snapshot. Required for lab 2D. */
  snapshot?(index: number, snapshot: string): unknown;
}

export type MakePeer = (host: AsyncRaftHost) => AsyncRaftPeer | PromiseLike<AsyncRaftPeer>;

/** A wrong use of the adapter. It ends the test, because no schedule is needed to explain it. */
export class AdapterError extends TypeError {}

/** The parts of the Raft lab: elections, the log, persistence and snapshots. */
export const labParts = ['2A', '2B', '2C', '2D'] as const;

export type LabPart = (typeof labParts)[number];
