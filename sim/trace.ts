/**
 * The events of a trace, each linked to its cause. `docs/internals/formats.md` describes the file
 * format.
 */

import type { ServerId } from '../machines/state/entry.js';
import type { OutcomeType } from '../machines/state/outcome.js';
import type { Fault } from './faults/fault.js';

interface TraceEventBase {
  /** Sequence number, starting at 1. */
  readonly number: number;
  /** The number of the event that caused this one; 0 if there is none. */
  readonly cause: number;
  /** Virtual time, in ms. */
  readonly at: number;
}

/** The result of one guard of the server statechart. */
export interface GuardAnswer {
  readonly guard: string;
  readonly holds: boolean;
}

/** A server processed an event. The fields show its state afterwards. */
export interface StepEvent extends TraceEventBase {
  readonly type: 'step';
  readonly server: ServerId;
  /** The type of the processed input, or `Restart` for a server's first step. */
  readonly event: string;
  /** The sender, if the event is a message. */
  readonly from?: ServerId;
  readonly role: string;
  readonly term: number;
  readonly votedFor?: ServerId;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The guard results in order of evaluation, if the `guards` option is set. */
  readonly guards?: readonly GuardAnswer[];
}

/** A message was lost. */
export interface LossEvent extends TraceEventBase {
  readonly type: 'lost';
  readonly from: ServerId;
  readonly to: ServerId;
  readonly event: string;
}

/** A fault of a whole group: a partition from the other groups, or the loss of its majority. */
export type GroupFault =
  | { readonly kind: 'cutOff' | 'lost'; readonly group: string }
  | { readonly kind: 'recovered'; readonly group: string; readonly survivor: number };

/** A fault started or healed. */
export interface FaultEvent extends TraceEventBase {
  readonly type: 'fault' | 'healed';
  /** The sequence number of the fault in its run, starting at 1. */
  readonly count: number;
  readonly fault: Fault | GroupFault;
  /** The affected server, if the fault targets one. */
  readonly server?: ServerId;
  /** The servers of the fault's group, by number. Set only in a run of several groups. */
  readonly servers?: readonly ServerId[];
}

/** Records that a client issued an operation (`asked`) or learned its outcome (`settled`). */
export interface ClientEvent extends TraceEventBase {
  readonly type: 'asked' | 'settled';
  readonly client: number;
  /** The index of the operation in the history. */
  readonly operation: number;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly outcome?: OutcomeType;
}

export type TraceEvent = StepEvent | LossEvent | FaultEvent | ClientEvent;
