/**
 * Handles requests on this server. Commands, queries and membership changes succeed only on the
 * leader. Any server serves watches, membership reports and backups from its local state.
 */

import { type EntryKind, isCommandKind, type ProposedEntry } from '../../machines/state/entry.js';
import { isDecision } from '../applying/logAhead.js';
import { DeferredResult } from '../applying/slicing.js';
import {
  decodeChange,
  decodeLeadershipPoll,
  decodeViewUrl,
  encodeReport,
  withFollowersPayload,
} from '../membersFormat.js';
import { acknowledgedOutcome, type EntryOutcome } from '../outcome.js';
import { AdmissionQueue } from '../overload/admissionQueue.js';
import { errorMessageOf } from '../raftError.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport/transport.js';
import { whenCancelled } from '../transport/watchCancellation.js';
import { type KeepOpen, Watches, type WatchLimits } from '../transport/watches.js';
import { decoder } from '../wire/utf8.js';
import { BackupRequests } from './backupRequests.js';
import { LeadershipPolls } from './leadershipPolls.js';
import { forwardedResultBytesMax, type QueryEvaluator, type Respond } from './queryEvaluator.js';
import { StalenessMonitor } from './stalenessMonitor.js';

/** Omits a large result from the response if the forwarding server can compute it locally. */
function omitLargeResult(
  request: ForwardRequest,
  response: ForwardAnswer,
  bytesMax: number,
): ForwardAnswer {
  const isTagged = isCommand(request) && request.sessionId === 0 && request.sequence !== 0;
  const isLarge = response.type === 'done' && response.bytes.length > bytesMax;
  return isTagged && isLarge ? omittedResultAt(response.index) : response;
}

export function isCommand({ kind }: { readonly kind: string }): boolean {
  return isCommandKind(kind);
}

export interface RequestHandlerOptions {
  readonly actor: ServerActor;
  readonly clock: Clock;
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly watches?: Partial<WatchLimits> | undefined;
  readonly queries: QueryEvaluator;
}

export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #watches: Watches;
  readonly #staleness: StalenessMonitor;
  readonly #leadership: LeadershipPolls;
  readonly #backups: BackupRequests;
  readonly #admission: AdmissionQueue;

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    const { actor, clock, encodeValue, watches: limits } = options;
    const { stateMachine } = actor;
    const lastApplied = () => actor.lastApplied;
    this.#watches = new Watches({ stateMachine, clock, lastApplied, encodeValue, limits });
    this.#staleness = new StalenessMonitor(actor, clock, this.#watches);
    this.#leadership = new LeadershipPolls(actor, clock);
    this.#backups = new BackupRequests(actor, clock);
    this.#admission = new AdmissionQueue(actor, clock, this.#run.bind(this));
  }

  onLeaderChange(): void {
    this.#leadership.onChange();
  }

  stop(): void {
    this.#leadership.stop();
    this.#watches.stop();
    this.#staleness.stop();
    this.#backups.stop();
    this.#admission.rejectAll('the server stopped');
  }

  /**
   * Handles a request. For a query, it responds with only the read index, not the result. A request
   * without a timeout comes from a server that would retry a refusal for overload, out of order.
   */
  handle(request: ForwardRequest, respond: Respond, timeoutMs = request.timeoutMs): void {
    const { kind } = request;
    if (kind === 'watch') this.#watch(request, respond);
    else if (kind === 'members') this.#reportMembers(request, respond);
    else if (kind === 'backup' || kind === 'pause') this.#backups.handle(request, respond);
    else {
      const admitted = this.#admission.submit(request, timeoutMs ?? Infinity, respond);
      if (admitted === undefined) return;
      const { pause, groupCommit } = this.#options.actor;
      if (kind !== 'command' || pause.isHolding || groupCommit.isHolding)
        this.#run(request, admitted);
      else this.#propose(kind, request, admitted);
    }
  }

  /** Runs an admitted request, which may have waited for a group commit and then a write pause. */
  #run(request: ForwardRequest, respond: Respond, waitedFor?: 'group' | 'pause'): void {
    const { kind } = request;
    const { pause, groupCommit } = this.#options.actor;
    if (groupCommit.isHolding && waitedFor === undefined && kind !== 'query')
      this.#hold(request, respond, 'group');
    else if (pause.isHolding && waitedFor !== 'pause') this.#hold(request, respond, 'pause');
    else if (kind === 'query') this.#confirmRead(respond);
    else if (kind === 'changeMembers') this.#changeMembers(request.bytes, respond);
    else this.#propose(kind as EntryKind, request, respond);
  }

  #watch(request: ForwardRequest, respond: Respond): void {
    let isPending = true;
    const onResponse: Respond = (response) => {
      isPending = false;
      respond(response);
    };
    // The callers in this process count as one connection. A relayed request names its own.
    const keepOpen = keepOpenOf({ link: this, ...request });
    const cancel = this.#watches.add(request.bytes, onResponse, keepOpen);
    if (isPending) whenCancelled(request, cancel);
  }

  /** Makes a request wait. In `#run`, this closure would cost every request a scope. */
  #hold(request: ForwardRequest, respond: Respond, reason: 'group' | 'pause'): void {
    const { pause, groupCommit } = this.#options.actor;
    (reason === 'group' ? groupCommit : pause).hold(() => this.#run(request, respond, reason));
  }

  /** Serves a forwarded request. Rejects one sent in another term, as it may be out of order. */
  serve(forwarded: Forwarded): void {
    const { actor, queries } = this.#options;
    if (needsNoLeader(forwarded)) return this.#serveLongPoll(forwarded);
    if (forwarded.term === undefined || forwarded.term === actor.term) {
      return this.handle(forwarded, (response) => {
        if (response.type === 'done' && response.isLeftOut)
          return queries.serveForwarded(forwarded);
        const trimmedResponse = omitLargeResult(forwarded, response, forwardedResultBytesMax);
        // The sender must apply the entry to get the result. Start a dummy read, which makes the
        // leader send heartbeats at once. Those heartbeats tell the sender the new commit index.
        if (trimmedResponse !== response) actor.read(() => {});
        forwarded.answer(trimmedResponse);
      });
    }
    const reason = `server ${actor.id} is in term ${actor.term}, not in ${forwarded.term}`;
    forwarded.answer({ type: 'notDone', reason });
  }

  /** Serves a long-polling request, and cancels it if the client disconnects. */
  #serveLongPoll(request: Forwarded): void {
    const respond = (response: ForwardAnswer) => request.answer(response);
    if (request.kind === 'backup') return this.#backups.handle(request, respond);
    if (request.kind !== 'watch') return request.whenGone(this.#reportMembers(request, respond));
    request.whenGone(this.#watches.add(request.bytes, respond, keepOpenOf(request), true));
    this.#staleness.onWatch();
  }

  /**
   * Responds with a membership report once the configuration's index differs from `knownIndex`, or
   * the leadership from the one that a poll knows.
   */
  #reportMembers({ sequence: knownIndex, bytes }: ForwardRequest, respond: Respond): Cancel {
    const { actor } = this.#options;
    const knownTag = decodeLeadershipPoll(bytes);
    const sendReport = (rejection?: string) => {
      const report = actor.members();
      if (rejection !== undefined || report === undefined)
        respond({ type: 'notDone', reason: rejection ?? `server ${actor.id} does not run` });
      else {
        const includesFollowers =
          bytes[0] === withFollowersPayload[0] && actor.leaderId === actor.id;
        const followers = includesFollowers ? actor.status().followers : undefined;
        const sender = decodeViewUrl(bytes);
        const viewUrl = sender && actor.exchangeViewUrl?.(sender);
        const polled = knownTag !== undefined && {
          serverId: actor.id,
          leadership: this.#leadership.current,
        };
        const fullReport = { ...report, ...polled, followers, viewUrl };
        respond({ type: 'done', index: report.index, bytes: encodeReport(fullReport) });
      }
    };
    const hasNews = knownTag !== undefined && this.#leadership.hasNews(knownTag);
    if (hasNews || knownIndex === 0 || actor.members()?.index !== knownIndex) {
      sendReport();
      return () => {};
    }
    const waits: Cancel[] = [];
    const cancel = (): void => waits.forEach((cancelWait) => cancelWait());
    const finish = (rejection?: string): void => {
      cancel();
      sendReport(rejection);
    };
    if (knownTag !== undefined) waits.push(this.#leadership.add(knownTag, finish));
    waits.push(actor.whenMembersChange(knownIndex, finish));
    return cancel;
  }

  /** Responds as soon as the membership change has started. Callers follow it in the log. */
  #changeMembers(bytes: Uint8Array, respond: Respond): void {
    const change = decodeChange(bytes);
    if (typeof change === 'string') return respond({ type: 'threw', message: change });
    this.#options.actor.changeMembers(change, (rejection, index = 0, isRetryable = false) => {
      if (rejection === undefined) respond({ type: 'done', index, bytes: noBytes });
      else if (isRetryable) respond({ type: 'notDone', reason: rejection });
      else respond({ type: 'threw', message: rejection });
    });
  }

  #propose(kind: EntryKind, request: Omit<ProposedEntry, 'kind'>, respond: Respond): void {
    const { sessionId, sequence, firstUnacknowledged, bytes } = request;
    const proposedEntry = { kind, sessionId, sequence, firstUnacknowledged, bytes };
    // Only the leader itself may log a decision.
    if (isDecision(proposedEntry)) proposedEntry.firstUnacknowledged = 0;
    const position = this.#options.actor.propose(proposedEntry, (outcome) => {
      if (outcome.type === 'done' && outcome.value instanceof DeferredResult)
        this.#options.queries.computeInSlices(outcome.value.steps, outcome.index, respond);
      else respond(this.#toResponse(kind, outcome));
    });
    if ('refusal' in position) respond({ type: 'notDone', reason: position.reason });
  }

  #toResponse(kind: EntryKind, outcome: EntryOutcome): ForwardAnswer {
    switch (outcome.type) {
      case 'done':
        if (isCommand({ kind }))
          return encodeResult(outcome.index, outcome.value, this.#options.encodeValue);
        return { type: 'done', index: outcome.index, bytes: noBytes };
      case 'threw':
        return { type: 'threw', message: errorMessageOf(outcome.error) };
      case 'answered': {
        const { threw, index, bytes } = outcome.answer;
        if (threw) return { type: 'threw', message: decoder.decode(bytes) };
        return { type: 'done', index, bytes };
      }
      default:
        // A client that still waits for such a command has lost its session to another client.
        return outcome === acknowledgedOutcome
          ? { type: 'expired', reason: outcome.reason }
          : outcome;
    }
  }

  /** Confirms leadership, and responds with the index that must be applied before the query. */
  #confirmRead(respond: Respond): void {
    const { actor } = this.#options;
    actor.read((rejection) => {
      if (rejection === undefined) respond(omittedResultAt(actor.lastApplied));
      else respond({ type: 'notDone', reason: rejection });
    });
  }
}

/** Encodes a command's result. The command has taken effect even if encoding fails. */
export function encodeResult(
  index: number,
  value: unknown,
  encodeValue: (value: unknown) => Uint8Array,
): ForwardAnswer {
  try {
    return { type: 'done', index, bytes: encodeValue(value) };
  } catch (error) {
    const cause = errorMessageOf(error);
    const reason = `applied at ${index}, but its result cannot be encoded: ${cause}`;
    return { type: 'unknown', reason };
  }
}

function keepOpenOf({
  link,
  sequence,
}: Pick<Forwarded, 'link' | 'sequence'>): KeepOpen | undefined {
  return link !== undefined && sequence > 0 ? { link, heartbeatMs: sequence } : undefined;
}

/** Whether any server can serve the request from its local state. */
export function needsNoLeader({ kind }: ForwardRequest): boolean {
  return kind === 'watch' || kind === 'members' || kind === 'backup';
}

const noBytes = new Uint8Array(0);
