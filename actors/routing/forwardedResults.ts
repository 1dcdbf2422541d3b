/**
 * Results of the commands that this server has forwarded: taken from their entries, which it
 * applies as the leader does. So nothing long crosses between servers, and what waits for a client
 * that does not read is the very value that the state holds, however often it is waited for.
 *
 * The leader answers such a command with the index of its entry alone, if its result is long. The
 * entry is known again by a number of this server's choice, which it has as its `sequence`: a
 * command without a session needs none. Another server may choose the same; the index decides.
 */
import type { Subscription } from 'rxjs';
import type { Entry } from '../../machines/entry.js';
import type { EntryOutcome } from '../outcome.js';
import { Numbered } from '../pending/numbered.js';
import type { Applied, ServerActor } from '../serverActor.js';
import { leftOutAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { type Patience, whenAppliedHere } from './appliedHere.js';

/** What is encoded of each entry that may be the one, by its index. */
type Results = Map<number, Uint8Array>;

export class ForwardedResults {
  readonly #awaited = new Numbered<Results>();
  readonly #actor: ServerActor;
  readonly #encodeValue: (value: unknown) => Uint8Array;
  /** While it looks at what is applied: a server that forwards nothing is spared that. */
  #looking: Subscription | undefined;

  /** `encodeValue`: what the state machine answers, as bytes. */
  constructor(actor: ServerActor, encodeValue: (value: unknown) => Uint8Array) {
    this.#actor = actor;
    this.#encodeValue = encodeValue;
  }

  /** The command as it is forwarded; `number` is unique here. */
  marked(number: number, what: ForwardRequest): ForwardRequest {
    const { kind, sessionId, firstUnacknowledged, bytes } = what;
    if (sessionId !== 0 || !isCommand(what)) return what;
    this.#awaited.set(number, new Map());
    this.#looking ??= this.#actor.applied$.subscribe((applied) => this.#look(applied));
    return { kind, sessionId, sequence: number, firstUnacknowledged, bytes };
  }

  /** Its answer needs nothing of this. */
  forget(number: number): void {
    this.#awaited.take(number);
  }

  /** Answers a command whose entry is committed at `index`, as soon as that is applied here. */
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
      // The leader could not encode it either, and has said so.
    }
  }
}

/** The answer of the leader, without its result if that is long and the other server has it. */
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
