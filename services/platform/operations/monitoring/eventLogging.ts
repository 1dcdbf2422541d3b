/**
 * Turns a server's events into rate-limited log lines. Only events that an operator may need to act
 * on are logged.
 */

import { oneLine } from '../../../../actors/basics/sanitizeText.js';
import type { DropReason, FailedInstance } from '../../../../actors/failedActors.js';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { Status } from '../../../../actors/observing/status.js';
import type { LogLevel, LogRecord } from './logger.js';

/** Minimum interval between two lines of the same kind, in ms. */
export const noticeIntervalMs = 10_000;

interface RateLimitState {
  loggedMs: number;
  /** Number of lines suppressed since `loggedMs`. */
  suppressedCount: number;
}

/** Logs the noteworthy events of one server. */
export class EventLogger {
  readonly #monotonicMs: () => number;
  readonly #log: (line: string, level: LogLevel) => void;
  readonly #stateByKind = new Map<string, RateLimitState>();
  /** The term of the election in which this server is a candidate, until its result is known. */
  #candidateTerm: number | undefined;

  constructor(monotonicMs: () => number, log: (line: string, level: LogLevel) => void) {
    this.#monotonicMs = monotonicMs;
    this.#log = log;
  }

  onEvent(event: RaftEvent): void {
    this.#trackElection(event);
    const line = logLineOf(event);
    if (line !== undefined) this.#logRateLimited(rateLimitKeyOf(event), line, levelOf(event));
  }

  /** Logs a lost election, once another election starts or another leader is known. */
  #trackElection(event: RaftEvent): void {
    if (event.type === 'electionWon') this.#candidateTerm = undefined;
    const isElectionOver =
      event.type === 'electionStarted' ||
      (event.type === 'changed' && event.status.leaderId !== undefined);
    if (isElectionOver && this.#candidateTerm !== undefined) {
      this.#logRateLimited(
        'electionLost',
        `was not elected in term ${this.#candidateTerm}`,
        'info',
      );
      this.#candidateTerm = undefined;
    }
    if (event.type === 'electionStarted') this.#candidateTerm = event.term;
  }

  #logRateLimited(kind: string, line: string, level: LogLevel): void {
    const nowMs = this.#monotonicMs();
    const state = this.#stateByKind.get(kind);
    if (state !== undefined && nowMs - state.loggedMs < noticeIntervalMs) {
      state.suppressedCount++;
      return;
    }
    this.#stateByKind.set(kind, { loggedMs: nowMs, suppressedCount: 0 });
    const suppressedCount = state?.suppressedCount ?? 0;
    this.#log(
      suppressedCount === 0 ? line : `${line} (and ${suppressedCount} more of this kind before it)`,
      level,
    );
  }
}

/**
 * Returns the key by which an event is rate-limited. Each disk condition and each membership has
 * its own key, so that a recovery or a further change is never suppressed.
 */
function rateLimitKeyOf(event: RaftEvent): string {
  if (event.type === 'membersChanged') return `members at ${event.status.membersIndex}`;
  if (event.type === 'activityFailed') return `activity ${event.machine}/${event.activity}`;
  if (event.type === 'messagesDropped') return `dropped ${event.machine} ${event.reason}`;
  return event.type === 'diskChanged' ? `disk ${event.cause ?? event.disk}` : event.type;
}

/** Watches the statuses of a process's servers, and logs each change of role, term or leader. */
export class StateChangeTracker {
  readonly #lastMessageByGroup = new Map<string, string>();

  get hasSeveralGroups(): boolean {
    return this.#lastMessageByGroup.size > 1;
  }

  changesIn(statusByGroup: Readonly<Record<string, Status>>): readonly LogRecord[] {
    return Object.entries(statusByGroup).flatMap(([group, { id, role, term, leaderId }]) => {
      const leader = leaderId === undefined ? 'no leader known' : `${leaderId} leads`;
      const message = `${role} in term ${term}, ${leader}`;
      const isNew = message !== this.#lastMessageByGroup.get(group) && role !== 'stopped';
      this.#lastMessageByGroup.set(group, message);
      return isNew ? { level: 'info', server: id, group, message, isState: true } : [];
    });
  }
}

function levelOf(event: RaftEvent): LogLevel {
  switch (event.type) {
    case 'diskChanged':
      return ({ ok: 'info', stalled: 'warn', full: 'error' } as const)[event.disk];
    case 'messagesDropped':
      return dropLines[event.reason][0];
    case 'snapshotInstalled':
    case 'membersChanged':
    case 'removed':
    case 'transferStarted':
      return 'info';
    case 'snapshotFailed':
    case 'entriesForgotten':
    case 'instanceFailed':
      return 'error';
    default:
      return 'warn';
  }
}

const notTakenBack = 'and the sender did not handle @undelivered';
const dropLines: Readonly<Record<DropReason, readonly [level: LogLevel, cause: string]>> = {
  final: ['warn', `it has ended, ${notTakenBack}`],
  missing: ['warn', `it does not exist, ${notTakenBack}`],
  unhandled: ['warn', `no transition took the event, ${notTakenBack}`],
  failed: ['error', 'it has failed and can keep no more; retry or forget failed instances'],
  threw: ['error', 'it threw and can keep no more; retry or discard dead letters'],
  expired: ['error', 'it was removed after its end, with its dead letters'],
  discarded: ['info', 'an operator has removed its dead letters'],
  droppable: ['info', 'nobody took it, and it has the option droppable'],
  lateOutput: ['info', 'it had ended before its cancellation, and its parent ignored the output'],
};

const diskLines = {
  ok: 'the disk serves again',
  full: 'the disk has no room: writes are refused until there is some; make room',
  stalled: 'the disk has not answered for an election timeout; look for what keeps it busy',
  snapshots:
    'snapshots fail, and the log has used up its memory: this server takes no writes until a ' +
    'snapshot succeeds; make room on the disk, or repair it',
  threadPool:
    "writes wait for Node's thread pool, which other work of this process occupies (crypto, " +
    'zlib, files or DNS); run less of it at once, or raise UV_THREADPOOL_SIZE',
} as const;

function clockLine(aheadMs: number): string {
  const offset = `${Math.abs(aheadMs)} ms ${aheadMs < 0 ? 'behind' : 'ahead of'}`;
  return `the wall clock is ${offset} the others, and is not followed: set it, or theirs`;
}

/** The number of stack frames in a log line. The event and `describe` have all of them. */
const loggedFramesMax = 3;

function instanceLine({ machine, key, error, stack }: FailedInstance, predicate: string): string {
  const frames = stack?.match(/(?<=\n\s+)at .*/gu)?.slice(0, loggedFramesMax) ?? [];
  return [`instance ${key} of ${machine} ${predicate}: ${error}`, ...frames].join('; ');
}

function logLineOf(event: RaftEvent): string | undefined {
  switch (event.type) {
    case 'diskChanged':
      return diskLines[event.cause ?? event.disk];
    case 'stalled':
      return `the process stood still for about ${event.ms} ms; give it more CPU or memory`;
    case 'clockJumped': {
      const jump = `the wall clock jumped by ${Math.round(event.ms)} ms`;
      return `${jump}; expiries are not affected: check the clock`;
    }
    case 'clockApart':
      return clockLine(event.ms);
    case 'snapshotFailed':
      return `${event.during} a snapshot failed: ${event.error.message}; retrying`;
    case 'snapshotInstalled':
      return `was too far behind for the log, and installed a snapshot up to index ${event.index}`;
    case 'membersChanged': {
      const { members, membersWanted } = event.status;
      const isDone = membersWanted.length === 0;
      return isDone ? `the members are ${members.map(({ id }) => id).join(', ')}` : undefined;
    }
    case 'removed':
      return 'was removed from its cluster, and has stopped for good; its folder is not needed';
    case 'entriesForgotten': {
      const cause = 'its folder is an older copy, or its disk does not keep what it confirms';
      const summary = `${event.by} has lost entries up to ${event.index}, and gets them again`;
      return `${summary}: ${cause}; if nobody has put a copy back, replace its disk`;
    }
    case 'instanceFailed':
      return instanceLine(event, 'failed');
    case 'eventRejected':
      return instanceLine(event, `threw on the event ${event.eventType}`);
    case 'deadLetterKept': {
      const line = instanceLine(event, `keeps the message ${event.eventType} as a dead letter`);
      return `${line}; see \`raftchart actors list --dead-letters\``;
    }
    case 'messagesDropped': {
      const { count, eventType, machine, key, reason } = event;
      const subject = count === 1 ? `the message ${eventType}` : `${count} messages`;
      return `dropped ${subject} for instance ${key} of ${machine}: ${dropLines[reason][1]}`;
    }
    case 'activityFailed': {
      const next = event.retryInMs === undefined ? 'the last' : `retry in ${event.retryInMs} ms`;
      return instanceLine(event, `failed attempt ${event.attempt} of ${event.activity} (${next})`);
    }
    case 'stepInterrupted':
      return 'interrupted a step, which may have damaged a library; restart this process soon';
    case 'machinesUnfit':
      return `is not ready, because its machines cannot take over: ${oneLine(event.reason, 2_000)}`;
    case 'instanceNotCreated': {
      const { machine, key, reason } = event;
      const advice =
        reason === 'missing'
          ? `only start() creates a workflow; if events should, set create: { ${machine}: true }`
          : 'an instance with that key has ended; to use a key again, call forget() first';
      return `did not create instance ${oneLine(key, 200)} of ${machine}, because ${advice}`;
    }
    case 'finishedRemovedEarly':
      return 'memory is short, so finished instances are removed early; raise --maxmemory';
    case 'workWaitsForMemory': {
      const { work, advice = 'raise --maxmemory' } = event;
      return `accepted work waits for memory, such as ${oneLine(work, 500)}; ${advice}`;
    }
    case 'workerDiffers':
      return oneLine(`worker ${event.worker} ${event.reason}`, 2_000);
    case 'activityWaiting': {
      const name = oneLine(`activity ${event.activity} of ${event.machine}/${event.key}`, 500);
      return `${name} has waited ${event.ms} ms to start; "raftchart actors show" says for what`;
    }
    case 'timersLate':
      return `timers of instances fire ${event.ms} ms late; more are due than the group can run`;
    case 'messagesWaiting': {
      const summary = `${event.count} messages between instances wait, for up to ${event.ms} ms`;
      return `${summary}; look for a group that is down, or a paused instance`;
    }
    case 'transferStarted':
      return `hands leadership over to ${event.to}`;
    case 'transferAborted':
      return `${event.to} did not take over in time; remains leader`;
    case 'leadershipLost':
      return event.reason === 'noQuorum'
        ? `lost leadership in term ${event.term}: too few of the others answered`
        : undefined;
    default:
      return undefined;
  }
}
