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
import { Numbered } from '../pending/numbered.js';
import type { Applied, ServerActor } from '../serverActor.js';
import { leftOutAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { type Patience, whenAppliedHere } from './appliedHere.js';

/** The encoded results of the entries that carry one tag, by log index. */
type Results = Map<number, Uint8Array>;

export class ForwardedResults {
  readonly #awaited = new Numbered<Results>();
  readonly #actor: ServerActor;
  readonly #encodeValue: (value: unknown) => Uint8Array;
  /** The subscription to applied entries, held only while results are awaited. */
  #looking: Subscription | undefined;

  /** `encodeValue` encodes a result of the state machine. */
  constructor(actor: ServerActor, encodeValue: (value: unknown) => Uint8Array) {
    this.#actor = actor;
    this.#encodeValue = encodeValue;
  }

  /** Tags a sessionless command with a locally unique number. Other requests are unchanged. */
  marked(number: number, what: ForwardRequest): ForwardRequest {
    const { kind, sessionId, firstUnacknowledged, bytes } = what;
    if (sessionId !== 0 || !isCommand(what)) return what;
    this.#awaited.set(number, new Map());
    this.#looking ??= this.#actor.applied$.subscribe((applied) => this.#look(applied));
    return { kind, sessionId, sequence: number, firstUnacknowledged, bytes };
  }

  /** Stops capturing results for a tag. */
  forget(number: number): void {
    this.#awaited.take(number);
  }

  /** Responds with the result of the entry at `index`, once that entry is applied locally. */
  take(
    index: number,
    number: number,
    patience: Patience,
    done: (answer: ForwardAnswer) => void,
  ): void {
    whenAppliedHere(index, patience, (refusal = 'its result came with a snapshot') => {
      const bytes = this.#awaited.take(number)?.get(index);
      if (bytes !== undefined) done({ type: 'done', index, bytes });
      else done({ type: 'unknown', reason: `applied at ${index}, but ${refusal}` });
    });
  }

  #look({ entry, outcome }: Applied): void {
    if (this.#awaited.size > 0) {
      if (entry.sessionId === 0) this.#applied(entry, outcome);
      return;
    }
    this.#looking?.unsubscribe();
    this.#looking = undefined;
  }

  #applied({ index, sequence }: Entry, outcome: EntryOutcome): void {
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
export function withoutLong(
  asked: ForwardRequest,
  answer: ForwardAnswer,
  bytesMax: number,
): ForwardAnswer {
  const isMarked = isCommand(asked) && asked.sessionId === 0 && asked.sequence !== 0;
  const isLong = answer.type === 'done' && answer.bytes.length > bytesMax;
  return isMarked && isLong ? leftOutAt(answer.index) : answer;
}

function isCommand({ kind }: ForwardRequest): boolean {
  return kind === 'command' || kind === 'newerCommand';
}
