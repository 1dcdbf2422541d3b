/**
 * The view model of a run for its page and diagram: lanes (servers), arrows (messages), bands
 * (faults) and bars (client operations), in virtual ms. It is plain JSON, which the page embeds.
 */

import type { ServerId } from '../../machines/state/entry.js';
import type { OutcomeType } from '../../machines/state/outcome.js';
import type { ChartOutline } from '../../services/platform/operations/admin/chartOutline.js';
import type { Futures } from '../../sim/analysis/forkAnalysis.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import type { StateChange } from '../../sim/analysis/stateChanges.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Violation } from '../../sim/law.js';
import type { Operation } from '../../sim/run.js';
import type { FaultEvent, GuardAnswer, StepEvent, TraceEvent } from '../../sim/trace.js';
import type { LogTail } from '../logTail.js';
import { changeLabels, faultLabel, inputLabel, titleOf, valueLabel } from './labels.js';

export interface PageRun {
  readonly version: 1;
  readonly ok: boolean;
  /** The first violation, if any. */
  readonly violation?: Violation;
  /** If the violation is a wrong result: the index of the event in which the client receives it. */
  readonly wrongResult?: number;
  readonly seed: number;
  readonly digest: string;
  readonly endMs: number;
  /** The schedule, as a file that `raftchart replay` reads. */
  readonly schedule: string;
  readonly command?: string;
  /** The events in order: the event with number n is at index n - 1. */
  readonly events: readonly PageEvent[];
  /** The number of events that were delivered to servers, which `raftchart replay` prints. */
  readonly deliveredCount: number;
  readonly lanes: readonly Lane[];
  readonly arrows: readonly Arrow[];
  readonly bands: readonly FaultBand[];
  readonly bars: readonly OperationBar[];
  /** The verdict of the linearizability check, if one was made. */
  readonly linearization?: 'linearizable' | 'violated' | 'undecided';
  /** Why the history is not linearizable. */
  readonly explanation?: string;
  readonly futures?: Futures;
  /** The chart of each lane's node. Set only if the run is of a protocol other than Raft. */
  readonly charts?: readonly ChartOutline[];
  /** Set only for a user's Raft. */
  readonly wrongStep?: WrongStep;
}

/** The first step that is seen to break a rule of the Raft paper. */
export interface WrongStep {
  /** The index of the step's event. */
  readonly event: number;
  readonly detail: string;
  readonly rule: string;
  /** The index of the entry that the violation is about. */
  readonly index?: number;
}

/** Additional information to show on the page of a run. */
export interface PageOptions {
  /** The shell command that replays the run, to show on the page. */
  readonly command?: string | undefined;
  /** The failure rates of forks of the run. */
  readonly futures?: Futures | undefined;
}

export function pageRun(film: Film, { command, futures }: PageOptions = {}): PageRun {
  const { run, seed, schedule, servers, linearization } = film;
  const trace = requireComplete(film.trace);
  return {
    version: 1,
    ok: run.ok,
    ...violationOf(film),
    seed,
    digest: run.digest,
    endMs: run.virtualMs,
    schedule: scheduleText({ schedule, seed }),
    ...(command !== undefined && { command }),
    events: pageEvents(film, trace),
    deliveredCount: run.events,
    lanes: lanesOf(film),
    arrows: arrowsOf(servers, trace),
    bands: bandsOf(servers, trace, run.virtualMs),
    bars: barsOf(film),
    ...(linearization && { linearization: linearization.verdict }),
    ...(linearization?.explanation !== undefined && { explanation: linearization.explanation }),
    ...(futures && { futures }),
  };
}

/** Linearizability is checked at the end of a run, but the page points at the wrong result. */
function violationOf(recording: Film): Pick<PageRun, 'violation' | 'wrongResult'> {
  const { run, trace, linearization } = recording;
  const [violation] = run.violations;
  if (violation === undefined) return {};
  const operation = violation.law === 'Linearizability' ? linearization?.stuckAt[0] : undefined;
  const wrongResult = trace.findLastIndex(
    (event) => 'operation' in event && event.operation === operation,
  );
  if (operation === undefined || wrongResult < 0) return { violation };
  const server = `client ${run.history[operation]!.client}`;
  return { violation: { ...violation, at: trace[wrongResult]!.at, server }, wrongResult };
}

/** Returns the trace unchanged. Throws unless its events are numbered consecutively from 1. */
function requireComplete(trace: readonly TraceEvent[]): readonly TraceEvent[] {
  const gapIndex = trace.findIndex(({ number }, index) => number !== index + 1);
  if (gapIndex < 0) return trace;
  throw new RangeError(
    `event ${gapIndex + 1} is missing from the trace; the whole trace is required`,
  );
}

export interface PageEvent {
  readonly at: number;
  /** The number of the event that caused this one; 0 if there is none. */
  readonly cause: number;
  readonly type: TraceEvent['type'];
  /** The lane of the server, from 0; -1 if the event has no server. */
  readonly lane: number;
  readonly title: string;
  /** The contents of the message that arrived or was lost. Set only for a user's nodes. */
  readonly message?: string;
  /** A summary of what the event changed. Omitted if the event changed nothing. */
  readonly summary?: string;
  /** Whether the event is a milestone: leadership was won or lost, or a fault started or healed. */
  readonly isMilestone?: true;
  /** The server's role after a step. Only `step` events have the fields `role` to `guards`. */
  readonly role?: string;
  readonly state?: string;
  readonly term?: number;
  readonly lastIndex?: number;
  readonly commitIndex?: number;
  readonly changes?: readonly StateChange[];
  readonly guards?: readonly GuardAnswer[];
  /** The log of a user's Raft, if the step has changed it. */
  readonly log?: LogTail;
  /** For a client event, the index of the operation in the history. */
  readonly operation?: number;
}

function pageEvents({ servers, frames }: Film, trace: readonly TraceEvent[]): PageEvent[] {
  const lastSteps = new Map<ServerId, StepEvent>();
  return trace.map((event): PageEvent => {
    const { at, cause, type } = event;
    const lane = servers.indexOf(serverOf(event) ?? '');
    const commonFields = { at, cause, type, lane, title: titleOf(event) };
    if (event.type === 'asked' || event.type === 'settled')
      return { ...commonFields, operation: event.operation };
    if (event.type === 'lost') return commonFields;
    if (event.type !== 'step') return { ...commonFields, isMilestone: true };
    const before = lastSteps.get(event.server);
    lastSteps.set(event.server, event);
    const { role, term, lastIndex, commitIndex, guards } = event;
    const summary = changeLabels(before, event).join(', ');
    const isMilestone = (before?.role === 'leader') !== (role === 'leader');
    const frame = frames.get(event.number);
    return {
      ...commonFields,
      ...(summary !== '' && { summary }),
      ...(isMilestone && { isMilestone }),
      role,
      state: frame?.state ?? role,
      term,
      lastIndex,
      commitIndex,
      ...(frame && frame.changes.length > 0 && { changes: frame.changes }),
      ...(guards && { guards }),
    };
  });
}

/** Returns the server that an event belongs to. For a lost message, that is the sender. */
function serverOf(event: TraceEvent): ServerId | undefined {
  if (event.type === 'lost') return event.from;
  return 'server' in event ? event.server : undefined;
}

/** A period in which a server had one role and term. */
export interface RoleSpan {
  readonly from: number;
  readonly to: number;
  readonly role: string;
  readonly term: number;
}

/** A log's last index and commit index, from the time `at` until the next `LogPoint`. */
export interface LogPoint {
  readonly at: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/** The lane of one server, which shows its roles and the growth of its log over time. */
export interface Lane {
  readonly id: ServerId;
  /** The server's roles in order of time. A gap means that the server was down. */
  readonly spans: readonly RoleSpan[];
  readonly log: readonly LogPoint[];
}

function lanesOf({ servers, trace, ends, run }: Film): Lane[] {
  const steps = trace.filter((event): event is StepEvent => event.type === 'step');
  return servers.map((id) => {
    const ownSteps = steps.filter(({ server }) => server === id);
    const deathTimes = ends.filter(({ server }) => server === id).map(({ at }) => at);
    return { id, spans: spansOf(ownSteps, deathTimes, run.virtualMs), log: logPointsOf(ownSteps) };
  });
}

function spansOf(steps: readonly StepEvent[], ends: readonly number[], endMs: number): RoleSpan[] {
  const changes = steps.filter((step, index) => {
    const before = steps[index - 1];
    const isSame = before?.role === step.role && before.term === step.term;
    return !isSame || step.event === 'Restart';
  });
  return changes.map(({ at, role, term }, index) => {
    const next = changes[index + 1];
    const until = next?.at ?? endMs;
    const diedAt = ends.find((end) => end >= at && end < until);
    // Unless the process died in the meantime, the span lasts until the next span starts.
    return { from: at, to: diedAt ?? until, role, term };
  });
}

function logPointsOf(steps: readonly StepEvent[]): LogPoint[] {
  const points: LogPoint[] = [];
  for (const { at, lastIndex, commitIndex } of steps) {
    const last = points.at(-1);
    if (last?.lastIndex === lastIndex && last.commitIndex === commitIndex) continue;
    points.push({ at, lastIndex, commitIndex });
  }
  return points;
}

export interface Arrow {
  /** The index of the event in which the message arrived or was lost. */
  readonly event: number;
  readonly from: number;
  readonly to: number;
  /** The time at which the message was sent, in virtual ms. `at` is when it arrived or was lost. */
  readonly sentAt: number;
  readonly at: number;
  readonly about: 'election' | 'entries' | 'snapshot';
  readonly isLost?: true;
}

/** Returns the arrows in order of arrival. */
function arrowsOf(servers: readonly ServerId[], trace: readonly TraceEvent[]): Arrow[] {
  return trace.flatMap((traceEvent, event): Arrow[] => {
    if (!('from' in traceEvent) || traceEvent.from === undefined) return [];
    const { at, cause } = traceEvent;
    const isLost = traceEvent.type === 'lost';
    const from = servers.indexOf(traceEvent.from);
    const to = servers.indexOf(isLost ? traceEvent.to : traceEvent.server);
    const sentAt = sentMs(trace, cause, traceEvent.from) ?? at;
    const about = categoryOf(traceEvent.event);
    return [{ event, from, to, sentAt, at, about, ...(isLost && { isLost }) }];
  });
}

/** Returns the time of the event `cause`, if that event is a step of the message's sender. */
function sentMs(trace: readonly TraceEvent[], cause: number, sender: ServerId): number | undefined {
  const step = trace[cause - 1];
  return step?.type === 'step' && step.server === sender ? step.at : undefined;
}

function categoryOf(messageType: string): Arrow['about'] {
  if (messageType.startsWith('AppendEntries')) return 'entries';
  return messageType.startsWith('InstallSnapshot') ? 'snapshot' : 'election';
}

export interface FaultBand {
  readonly name: string;
  readonly kind: string;
  /** The time range, in virtual ms. `to` is the end of the run if the fault never healed. */
  readonly from: number;
  readonly to: number;
  /** The indexes of the affected lanes. A fault without a target server affects all lanes. */
  readonly lanes: readonly number[];
  /** The index of the event that started the fault. */
  readonly event: number;
}

/** Returns the bands in order of their start. */
function bandsOf(
  servers: readonly ServerId[],
  trace: readonly TraceEvent[],
  endMs: number,
): FaultBand[] {
  const healedAtMs = new Map<number, number>();
  for (const traceEvent of trace)
    if (traceEvent.type === 'healed') healedAtMs.set(traceEvent.count, traceEvent.at);
  return trace.flatMap((traceEvent, event): FaultBand[] => {
    if (traceEvent.type !== 'fault') return [];
    const to = healedAtMs.get(traceEvent.count) ?? endMs;
    const lanes = lanesOfFault(servers, traceEvent);
    return [
      {
        name: faultLabel(traceEvent),
        kind: traceEvent.fault.kind,
        from: traceEvent.at,
        to,
        lanes,
        event,
      },
    ];
  });
}

function lanesOfFault(servers: readonly ServerId[], event: FaultEvent): number[] {
  const { fault, server, servers: groupServers = servers } = event;
  if (server !== undefined) return [servers.indexOf(server)];
  const lanes = groupServers.map((id) => servers.indexOf(id));
  return fault.kind === 'partition'
    ? lanes.filter((_, number) => fault.side.includes(number))
    : lanes;
}

/** A client operation, from its call to its return. */
export interface OperationBar {
  readonly client: number;
  /** The display row. Each client has one row, or several if its operations overlap. */
  readonly row: number;
  readonly title: string;
  readonly output?: string;
  readonly from: number;
  /** The time at which the operation returned; omitted if it is still pending. */
  readonly to?: number;
  readonly outcome: OutcomeType;
  /** The linearization point, in virtual ms. */
  readonly moment?: number;
  /** Set if no valid order of the operations can explain this operation's result. */
  readonly isStuck?: true;
}

/** Returns one bar for each operation, in history order. */
function barsOf({ run: { history }, linearization }: Film): OperationBar[] {
  const rows = rowsOf(history);
  return history.map((operation, index) => {
    const { client, input, called, returned, output, outcome } = operation;
    const moment = linearization?.moments.get(index);
    return {
      client,
      row: rows[index]!,
      title: inputLabel(input),
      ...(output !== undefined && { output: valueLabel(output) }),
      from: called,
      ...(returned !== undefined && { to: returned }),
      outcome,
      ...(moment !== undefined && { moment }),
      ...(linearization?.stuckAt.includes(index) && { isStuck: true as const }),
    };
  });
}

/** Assigns each operation to the first free row of its client. Rows are in client number order. */
function rowsOf(history: readonly Operation[]): number[] {
  const rowEndsByClient = new Map<number, number[]>();
  const rowWithinClient = history.map(({ client, called, returned = Number.POSITIVE_INFINITY }) => {
    const ends = rowEndsByClient.get(client) ?? [];
    rowEndsByClient.set(client, ends);
    const freeRow = ends.findIndex((end) => end <= called);
    const row = freeRow < 0 ? ends.length : freeRow;
    ends[row] = returned;
    return row;
  });
  const firstRowByClient = new Map<number, number>();
  let nextRow = 0;
  for (const client of [...rowEndsByClient.keys()].sort((a, b) => a - b)) {
    firstRowByClient.set(client, nextRow);
    nextRow += rowEndsByClient.get(client)!.length;
  }
  return history.map(
    ({ client }, index) => firstRowByClient.get(client)! + rowWithinClient[index]!,
  );
}
