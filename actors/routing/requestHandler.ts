/**
 * Handles requests on this server. Commands, queries and membership changes succeed only on the
 * leader. Any server serves watches, membership reports and backups from its local state.
 */
import type { Subscription } from 'rxjs';
import type { Entry, EntryKind, ProposedEntry } from '../../machines/entry.js';
import { errorMessageOf } from '../applying/applier.js';
import { DeferredResult } from '../applying/slicing.js';
import { commandKindOf } from '../applying/stateMachine.js';
import { Watches, type WatchLimits } from '../applying/watches.js';
import { decodeChange, encodeReport, withFollowersPayload } from '../membersFormat.js';
import type { EntryOutcome } from '../outcome.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import type { Applied, ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import { checkFeatureLevels } from '../transport/requestFeatureLevels.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  Transport,
} from '../transport/transport.js';
import { BackupRequests } from './backupRequests.js';
import {
  type ApplyWaitOptions,
  forwardedResultBytesMax,
  type QueryEvaluator,
  whenAppliedLocally,
} from './queryEvaluator.js';

/**
 * Captures the results of forwarded commands from the local state machine. For a large result the
 * leader returns only the entry's index, so large values do not cross the network or pile up as
 * copies for a slow client.
 *
 * To recognize the entry, this server tags the command with a number in its `sequence` field, which
 * a command without a session does not use. Another server may pick the same tag, so the index in
 * the leader's response decides which of the captured results is the right one.
 */
export class ForwardedResults {
  /** For each command tag, the encoded results of the entries with that tag, by log index. */
  readonly #resultsByTag = new SequenceMap<Map<number, Uint8Array | DeferredResult>>();
  readonly #actor: ServerActor;
  readonly #queries: QueryEvaluator;
  readonly #encodeValue: (value: unknown) => Uint8Array;
  /** The subscription to applied entries. It exists only while a command awaits its result. */
  #subscription: Subscription | undefined;

  constructor(
    actor: ServerActor,
    encodeValue: (value: unknown) => Uint8Array,
    queries: QueryEvaluator,
  ) {
    this.#queries = queries;
    this.#actor = actor;
    this.#encodeValue = encodeValue;
  }

  /** Tags a sessionless command with a locally unique number. Other requests are unchanged. */
  tag(tag: number, request: ForwardRequest): ForwardRequest {
    const { kind, sessionId, firstUnacknowledged, bytes } = request;
    if (sessionId !== 0 || !isCommand(request)) return request;
    this.#resultsByTag.set(tag, new Map());
    this.#subscription ??= this.#actor.applied$.subscribe((applied) => this.#onApplied(applied));
    return { kind, sessionId, sequence: tag, firstUnacknowledged, bytes };
  }

  forget(tag: number): void {
    this.#resultsByTag.take(tag);
  }

  /** Responds with the result of the entry at `index`, once that entry is applied locally. */
  respondWhenApplied(
    index: number,
    tag: number,
    waitOptions: ApplyWaitOptions,
    done: (response: ForwardAnswer) => void,
  ): void {
    whenAppliedLocally(index, waitOptions, (reason = 'its result came with a snapshot') => {
      const bytes = this.#resultsByTag.take(tag)?.get(index);
      if (bytes instanceof DeferredResult) this.#queries.computeInSlices(bytes.steps, index, done);
      else if (bytes !== undefined) done({ type: 'done', index, bytes });
      else done({ type: 'unknown', reason: `applied at ${index}, but ${reason}` });
    });
  }

  #onApplied({ entry, outcome }: Applied): void {
    if (this.#resultsByTag.size > 0) {
      if (entry.sessionId === 0) this.#captureResult(entry, outcome);
      return;
    }
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
  }

  #captureResult({ index, sequence }: Entry, outcome: EntryOutcome): void {
    if (outcome.type !== 'done') return;
    const results = this.#resultsByTag.get(sequence);
    if (results === undefined) return;
    try {
      const { value } = outcome;
      results.set(index, value instanceof DeferredResult ? value : this.#encodeValue(value));
    } catch {
      // Ignore the error: the leader will also fail to encode this result, and will report the
      // failure.
    }
  }
}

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

function isCommand({ kind }: { readonly kind: string }): boolean {
  return kind === 'command' || kind === 'newerCommand' || kind === 'level4Command';
}

export interface RequestHandlerOptions {
  readonly actor: ServerActor;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly watches?: Partial<WatchLimits> | undefined;
  readonly queries: QueryEvaluator;
}

type Respond = (response: ForwardAnswer) => void;

export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #watches: Watches;
  readonly #backups: BackupRequests;

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    const { actor, clock, encodeValue, watches: limits } = options;
    const { stateMachine } = actor;
    const lastApplied = () => actor.lastApplied;
    this.#watches = new Watches({ stateMachine, clock, lastApplied, encodeValue, limits });
    this.#backups = new BackupRequests(actor, clock);
  }

  stop(): void {
    this.#watches.stop();
    this.#backups.stop();
  }

  /** Handles a request. For a query, it responds with only the read index, not the result. */
  handle(request: ForwardRequest, respond: Respond): void {
    const { kind } = request;
    const { pause } = this.#options.actor;
    if (kind === 'watch') this.#watches.add(request.bytes, respond);
    else if (kind === 'members') this.#reportMembers(request, respond);
    else if (kind === 'backup' || kind === 'pause') this.#backups.handle(request, respond);
    else if (pause.isHolding) pause.hold(() => this.#handleAsLeader(kind, request, respond));
    else this.#handleAsLeader(kind, request, respond);
  }

  #handleAsLeader(
    kind: EntryKind | 'query' | 'changeMembers',
    request: ForwardRequest,
    respond: Respond,
  ): void {
    if (kind === 'query') this.#confirmRead(respond);
    else if (kind === 'changeMembers') this.#changeMembers(request.bytes, respond);
    else this.#propose(kind, request, respond);
  }

  /** Serves a forwarded request. Rejects a request for another term, to keep requests in order. */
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
    const cancel =
      request.kind === 'watch'
        ? this.#watches.add(request.bytes, respond)
        : this.#reportMembers(request, respond);
    request.whenGone(cancel);
  }

  /** Responds with a membership report once the configuration's index differs from `knownIndex`. */
  #reportMembers({ sequence: knownIndex, bytes }: ForwardRequest, respond: Respond): Cancel {
    const { actor } = this.#options;
    const sendReport = (rejection?: string) => {
      const report = actor.members();
      if (rejection !== undefined || report === undefined)
        respond({ type: 'notDone', reason: rejection ?? `server ${actor.id} does not run` });
      else {
        const includesFollowers =
          bytes[0] === withFollowersPayload[0] && actor.leaderId === actor.id;
        const fullReport = includesFollowers
          ? { ...report, followers: actor.status().followers }
          : report;
        respond({ type: 'done', index: report.index, bytes: encodeReport(fullReport) });
      }
    };
    if (knownIndex > 0 && actor.members()?.index === knownIndex)
      return actor.whenMembersChange(knownIndex, sendReport);
    sendReport();
    return () => {};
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

  #propose(requestedKind: EntryKind, request: Omit<ProposedEntry, 'kind'>, respond: Respond): void {
    const { sessionId, sequence, firstUnacknowledged, bytes } = request;
    // Pick the entry kind here, not in the client: only the state machine knows whether earlier
    // releases would apply the command differently (`isNewer`).
    const { stateMachine } = this.#options.actor;
    const kind = requestedKind === 'command' ? commandKindOf(stateMachine, bytes) : requestedKind;
    const proposedEntry = { kind, sessionId, sequence, firstUnacknowledged, bytes };
    const rejection = checkFeatureLevels(this.#options.transport.featureLevels, kind);
    if (rejection !== undefined) return respond(rejection);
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
        if (isCommand({ kind })) return this.#encodeResult(outcome.index, outcome.value);
        return { type: 'done', index: outcome.index, bytes: noBytes };
      case 'threw':
        return { type: 'threw', message: errorMessageOf(outcome.error) };
      case 'answered': {
        const { threw, index, bytes } = outcome.answer;
        if (threw) return { type: 'threw', message: decoder.decode(bytes) };
        return { type: 'done', index, bytes };
      }
      default:
        return outcome;
    }
  }

  /** Encodes a command's result. The command has taken effect even if encoding fails. */
  #encodeResult(index: number, value: unknown): ForwardAnswer {
    try {
      return { type: 'done', index, bytes: this.#options.encodeValue(value) };
    } catch (error) {
      const cause = errorMessageOf(error);
      const reason = `applied at ${index}, but its result cannot be encoded: ${cause}`;
      return { type: 'unknown', reason };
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

/** Whether any server can serve the request from its local state. */
export function needsNoLeader({ kind }: ForwardRequest): boolean {
  return kind === 'watch' || kind === 'members' || kind === 'backup';
}

const noBytes = new Uint8Array(0);
const decoder = new TextDecoder();
