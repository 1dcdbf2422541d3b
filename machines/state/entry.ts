/**
 * Log entries: a header for the protocol and an opaque payload for the state machine.
 *
 * The payload passes unchanged from the client through the log and the network to `apply`.
 */

/** A server's id, unique in its cluster: 1 to 64 characters. */
export type ServerId = string;

/** The kinds of log entry. A kind's index in this list is its code on disk and on the wire. */
export const entryKinds = [
  'command', //       applied to the state machine
  'noOp', //          a leader's first entry; commits earlier terms' entries (§5.4.2, §8)
  'configuration', // the members of the cluster (§6)
  'openSession', //   opens a client session, whose id is this entry's index (thesis §6.3)
  'closeSession', //  closes a client session
  'tick', //          advances log time (`stampMs`) and does nothing else
  'newerCommand', //  a command that an earlier release has logged
  'level4Command', // a command whose opcode must be known, or the server stops
  'recovery', //      marks an offline recovery, which may have lost committed entries
  'level5Command', // a command with limits on its work
] as const;

/** The kind of a log entry: a client command or one of the internal kinds. */
export type EntryKind = (typeof entryKinds)[number];

/** Whether an entry or request of this kind holds a command for the state machine. */
export const isCommandKind = (kind: string): boolean =>
  kind === 'command' ||
  kind === 'newerCommand' ||
  kind === 'level4Command' ||
  kind === 'level5Command';

/** An entry before it is appended. The leader adds index, term and timestamp. */
export interface ProposedEntry {
  readonly kind: EntryKind;
  /** The client's session id, which is the index of its `openSession` entry; 0 for none. */
  readonly sessionId: number;
  /** The request's sequence number in its session. Ignored if there is no session. */
  readonly sequence: number;
  /** The lowest sequence number whose result the client awaits. Older results may be discarded. */
  readonly firstUnacknowledged: number;
  readonly bytes: Uint8Array;
}

/** An immutable entry of the replicated log (Figure 2, `log[]`). */
export interface Entry extends ProposedEntry {
  /** Position in the log, from 1. */
  readonly index: number;
  /** The term of the leader that appended the entry. */
  readonly term: number;
  /** Log time, in ms: the leader's wall clock when it appended the entry. It never decreases. */
  readonly stampMs: number;
}

const noBytes = new Uint8Array(0);

/** Creates a proposal that belongs to no session. */
export function proposal(kind: EntryKind, bytes: Uint8Array = noBytes): ProposedEntry {
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
}
