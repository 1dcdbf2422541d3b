/** A whole run as plain data, which the worker sends to the page. Servers are numbered from 0. */

import type { StateChange } from '../../sim/analysis/stateChanges.js';
import type { Fault } from '../../sim/faults/fault.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Violation } from '../../sim/law.js';
import type { Operation } from '../../sim/run.js';
import type { GuardAnswer } from '../../sim/trace.js';
import type { LogTail } from '../logTail.js';

/** A schedule and its seed, plus the id of the known bug to inject into the servers, if any. */
export interface Scenario extends Case {
  readonly bug?: string | undefined;
}

export interface ServerState {
  /** The server's status. A `spare` is not a member yet, and stays hidden until it is added. */
  readonly status: 'spare' | 'up' | 'paused' | 'down' | 'removed';
  /** The path of the active state, such as `leader.serving`. */
  readonly state: string;
  readonly term: number;
  readonly votes: number;
  readonly commitIndex: number;
  readonly log: LogTail;
  /** The voters in this server's configuration: one list, or two during joint consensus. */
  readonly voters: readonly (readonly number[])[];
  /** A leader's `matchIndex` and `nextIndex` for each follower. */
  readonly progress?: Readonly<Record<number, readonly [match: number, next: number]>> | undefined;
  /** When the election timer was set, and when it fires, in ms. */
  readonly timer?: readonly [setMs: number, dueMs: number] | undefined;
}

/** A record of how the server's statechart handled one event. */
export interface Step {
  readonly event: string;
  readonly fields: string;
  /** The active state before the step. */
  readonly from: string;
  readonly guards: readonly GuardAnswer[];
  readonly rules: readonly string[];
  readonly changes: readonly StateChange[];
  readonly effects: readonly string[];
}

export interface RecordedEvent {
  readonly at: number;
  readonly server?: number | undefined;
  /** A one-sentence description of the event. */
  readonly text: string;
  /** Whether the event is a heartbeat, or its response, that changed nothing. */
  readonly isIdle: boolean;
  readonly step?: Step;
  /** The state of every server after the event. Unchanged parts are shared between events. */
  readonly servers: readonly ServerState[];
}

export interface RecordedMessage {
  readonly from: number;
  readonly to: number;
  /** The message's sequence number on the link from its sender to its receiver. */
  readonly number: number;
  readonly kind: 'vote' | 'entries' | 'heartbeat';
  readonly isResponse: boolean;
  readonly label: string;
  readonly term: number;
  readonly sentAt: number;
  /** When the message arrives, or would arrive if it were not lost. */
  readonly dueAt: number;
  /** The fraction of the distance, from 0 to 1, that the message travels before it is lost. */
  readonly lostAfter?: number;
}

/** The values of `lostAfter` for messages that are dropped when sent, and on arrival. */
export const [lostAtSender, lostAtReceiver] = [0.5, 0.8];

export interface RecordedFault {
  readonly fault: Fault;
  readonly server: number | undefined;
  readonly at: number;
  /** When the fault ends, in virtual ms. Infinity if it lasts to the end of the run. */
  readonly healedAt: number;
}

export interface RecordedOperation extends Operation<number, number> {
  /** The linearization point, in ms. */
  readonly pointMs: number | undefined;
}

export interface Recording {
  readonly scenario: Scenario;
  /** The schedule file, for `raftchart replay`. */
  readonly file: string;
  readonly digest: string;
  readonly endMs: number;
  readonly events: readonly RecordedEvent[];
  /** All messages, in the order in which they were sent. */
  readonly messages: readonly RecordedMessage[];
  readonly faults: readonly RecordedFault[];
  readonly operations: readonly RecordedOperation[];
  readonly invariants: readonly { readonly name: string; readonly sentence: string }[];
  /** The first violation of each invariant, in order of time. */
  readonly violations: readonly Violation[];
  /** Set if the linearizability check fails or is undecided. `at` is the earliest such time. */
  readonly verdict?: { readonly type: 'violated' | 'undecided'; readonly at: number } | undefined;
  /** Whether all faults are within Raft's fault model. */
  readonly isWithinModel: boolean;
}

/** Returns a server's name on the page, such as `S1`. */
export function serverName(server: number): string {
  return `S${server + 1}`;
}

/** Returns the role that a state path names, such as `leader` for `leader.serving`. */
export function roleIn({ state }: Pick<ServerState, 'state'>): string {
  return state.split('.', 1)[0]!;
}

/** Returns the running or paused leader with the highest term, if there is one. */
export function leaderAmong(servers: readonly ServerState[]): number | undefined {
  let leader: number | undefined;
  for (const [number, server] of servers.entries()) {
    if (roleIn(server) !== 'leader' || !['up', 'paused'].includes(server.status)) continue;
    if (leader === undefined || server.term > servers[leader]!.term) leader = number;
  }
  return leader;
}
