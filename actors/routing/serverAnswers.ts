/**
 * Handles requests on this server. Commands, queries and membership changes succeed only on the
 * leader. Any server serves watches and membership reports from its local state.
 */
import type { EntryKind, Proposal } from '../../machines/entry.js';
import { textOf } from '../applying/applier.js';
import { Watches, type WatchLimits } from '../applying/watches.js';
import { decodeChange, encodeReport } from '../membersFormat.js';
import type { EntryOutcome } from '../outcome.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { leftOutAt } from '../transport/forwardFormat.js';
import { tooNewAmong } from '../transport/requestLevels.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  Transport,
} from '../transport/transport.js';
import { withoutLong } from './forwardedResults.js';
import { answerBytesMax, type QueryAnswers } from './queryAnswers.js';

export interface ServerAnswersOptions {
  readonly actor: ServerActor;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Encodes a result of the state machine. */
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly watches?: Partial<WatchLimits> | undefined;
  /** Evaluates queries once they are confirmed. */
  readonly queries: QueryAnswers;
}

type TakeAnswer = (answer: ForwardAnswer) => void;

export class ServerAnswers {
  readonly #options: ServerAnswersOptions;
  readonly #watches: Watches;

  constructor(options: ServerAnswersOptions) {
    this.#options = options;
    const { actor, clock, encodeValue, watches: limits } = options;
    const { stateMachine } = actor;
    const lastApplied = () => actor.lastApplied;
    this.#watches = new Watches({ stateMachine, clock, lastApplied, encodeValue, limits });
  }

  stop(): void {
    this.#watches.stop();
  }

  /** Handles a request. For a query, it responds with only the read index, not the result. */
  answer(what: ForwardRequest, answer: TakeAnswer): void {
    const { kind } = what;
    if (kind === 'watch') this.#watches.ask(what.bytes, answer);
    else if (kind === 'query') this.#confirm(answer);
    else if (kind === 'members') this.#members(what.sequence, answer);
    else if (kind === 'changeMembers') this.#changeMembers(what.bytes, answer);
    else this.#propose(kind, what, answer);
  }

  /**
   * Serves a request from a peer or client. A request addressed to another term is rejected,
   * because accepting it could reorder the sender's requests.
   */
  serve(forwarded: Forwarded): void {
    const { actor, queries } = this.#options;
    if (needsNoLeader(forwarded)) return this.#untilGone(forwarded);
    if (forwarded.term === undefined || forwarded.term === actor.term) {
      return this.answer(forwarded, (answer) => {
        if (answer.type === 'done' && answer.isLeftOut) return queries.answer(forwarded);
        const brief = withoutLong(forwarded, answer, answerBytesMax);
        // The sender waits to apply the entry. A read round sends it the commit index at once.
        if (brief !== answer) actor.read(() => {});
        forwarded.answer(brief);
      });
    }
    const reason = `server ${actor.id} is in term ${actor.term}, not in ${forwarded.term}`;
    forwarded.answer({ type: 'notDone', reason });
  }

  /** Serves a long-polling request, and cancels it if the client disconnects. */
  #untilGone(asked: Forwarded): void {
    const answer = (a: ForwardAnswer) => asked.answer(a);
    const cancel =
      asked.kind === 'watch'
        ? this.#watches.ask(asked.bytes, answer)
        : this.#members(asked.sequence, answer);
    asked.whenGone(cancel);
  }

  /** Responds with the membership as soon as its index differs from `knownIndex`. */
  #members(knownIndex: number, answer: TakeAnswer): Cancel {
    const { actor } = this.#options;
    const tell = (refusal?: string) => {
      const report = actor.members();
      if (refusal !== undefined || report === undefined)
        answer({ type: 'notDone', reason: refusal ?? `server ${actor.id} does not run` });
      else answer({ type: 'done', index: report.index, bytes: encodeReport(report) });
    };
    if (knownIndex > 0 && actor.members()?.index === knownIndex)
      return actor.whenMembersChange(knownIndex, tell);
    tell();
    return () => {};
  }

  /** Responds as soon as the change has started. Callers follow its progress in the log. */
  #changeMembers(bytes: Uint8Array, answer: TakeAnswer): void {
    const change = decodeChange(bytes);
    if (typeof change === 'string') return answer({ type: 'threw', message: change });
    this.#options.actor.changeMembers(change, (refusal, index = 0, isForLater = false) => {
      if (refusal === undefined) answer({ type: 'done', index, bytes: none });
      else if (isForLater) answer({ type: 'notDone', reason: refusal });
      else answer({ type: 'threw', message: refusal });
    });
  }

  #propose(asked: EntryKind, what: Omit<Proposal, 'kind'>, answer: TakeAnswer): void {
    const { sessionId, sequence, firstUnacknowledged, bytes } = what;
    // The server picks the entry kind, since only the state machine knows if a command is newer.
    const isNewer =
      asked === 'command' && this.#options.actor.stateMachine.isNewer?.(bytes) === true;
    const kind = isNewer ? 'newerCommand' : asked;
    const proposed = { kind, sessionId, sequence, firstUnacknowledged, bytes };
    const refusal = tooNewAmong(this.#options.transport.featureLevels, kind);
    if (refusal !== undefined) return answer(refusal);
    const place = this.#options.actor.propose(proposed, (outcome) => {
      answer(this.#answerTo(kind, outcome));
    });
    if ('refusal' in place) answer({ type: 'notDone', reason: place.reason });
  }

  #answerTo(kind: EntryKind, outcome: EntryOutcome): ForwardAnswer {
    switch (outcome.type) {
      case 'done':
        if (kind === 'command' || kind === 'newerCommand')
          return this.#answerOf(outcome.index, outcome.value);
        return { type: 'done', index: outcome.index, bytes: none };
      case 'threw':
        return { type: 'threw', message: textOf(outcome.error) };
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
  #answerOf(index: number, value: unknown): ForwardAnswer {
    try {
      return { type: 'done', index, bytes: this.#options.encodeValue(value) };
    } catch (error) {
      const reason = `applied at ${index}, but its result cannot be encoded: ${textOf(error)}`;
      return { type: 'unknown', reason };
    }
  }

  /** Confirms leadership, and responds with the index from which the query may be served. */
  #confirm(answer: TakeAnswer): void {
    const { actor } = this.#options;
    actor.read((refusal) => {
      if (refusal === undefined) answer(leftOutAt(actor.lastApplied));
      else answer({ type: 'notDone', reason: refusal });
    });
  }
}

/** Whether any server can serve the request from its local state. */
export function needsNoLeader({ kind }: ForwardRequest): boolean {
  return kind === 'watch' || kind === 'members';
}

const none = new Uint8Array(0);
const decoder = new TextDecoder();
