/**
 * Captures the results of forwarded commands from the local state machine. For a large result the
 * leader returns only the entry's index, so large values do not cross the network or pile up as
 * copies for a slow client.
 *
 * To recognize the entry, this server tags the command with a number in its `sequence` field, which
 * a command without a session does not use. Another server may pick the same tag, so the index from
 * the leader selects the result.
 */
import type { Subscription } from 'rxjs';
import type { Entry } from '../../machines/entry.js';
import type { EntryOutcome } from '../outcome.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import type { Applied, ServerActor } from '../serverActor.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { type ApplyWaitOptions, whenAppliedLocally } from './queryEvaluator.js';

/** The encoded results of the entries that carry one tag, by log index. */
type ResultsByIndex = Map<number, Uint8Array>;

export class ForwardedResults {
  readonly #awaited = new SequenceMap<ResultsByIndex>();
  readonly #actor: ServerActor;
  readonly #encodeValue: (value: unknown) => Uint8Array;
  /** The subscription to applied entries, held only while results are awaited. */
  #subscription: Subscription | undefined;

  constructor(actor: ServerActor, encodeValue: (value: unknown) => Uint8Array) {
    this.#actor = actor;
    this.#encodeValue = encodeValue;
  }

  /** Tags a sessionless command with a locally unique number. Other requests are unchanged. */
  tag(tag: number, request: ForwardRequest): ForwardRequest {
    const { kind, sessionId, firstUnacknowledged, bytes } = request;
    if (sessionId !== 0 || !isCommand(request)) return request;
    this.#awaited.set(tag, new Map());
    this.#subscription ??= this.#actor.applied$.subscribe((applied) => this.#onApplied(applied));
    return { kind, sessionId, sequence: tag, firstUnacknowledged, bytes };
  }

  forget(tag: number): void {
    this.#awaited.take(tag);
  }

  /** Responds with the result of the entry at `index`, once that entry is applied locally. */
  respondWhenApplied(
    index: number,
    tag: number,
    waitOptions: ApplyWaitOptions,
    done: (response: ForwardAnswer) => void,
  ): void {
    whenAppliedLocally(index, waitOptions, (reason = 'its result came with a snapshot') => {
      const bytes = this.#awaited.take(tag)?.get(index);
      if (bytes !== undefined) done({ type: 'done', index, bytes });
      else done({ type: 'unknown', reason: `applied at ${index}, but ${reason}` });
    });
  }

  #onApplied({ entry, outcome }: Applied): void {
    if (this.#awaited.size > 0) {
      if (entry.sessionId === 0) this.#capture(entry, outcome);
      return;
    }
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
  }

  #capture({ index, sequence }: Entry, outcome: EntryOutcome): void {
    if (outcome.type !== 'done') return;
    const results = this.#awaited.get(sequence);
    if (results === undefined) return;
    try {
      results.set(index, this.#encodeValue(outcome.value));
    } catch {
      // The leader could not encode the result either, and reports the error.
    }
  }
}

/** Omits a large result from the leader's response if the forwarding server captures it itself. */
export function omitLargeResult(
  request: ForwardRequest,
  response: ForwardAnswer,
  bytesMax: number,
): ForwardAnswer {
  const isTagged = isCommand(request) && request.sessionId === 0 && request.sequence !== 0;
  const isLarge = response.type === 'done' && response.bytes.length > bytesMax;
  return isTagged && isLarge ? omittedResultAt(response.index) : response;
}

function isCommand({ kind }: ForwardRequest): boolean {
  return kind === 'command' || kind === 'newerCommand';
}
