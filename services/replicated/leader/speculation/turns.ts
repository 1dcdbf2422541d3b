/**
 * Time slicing on the leader: background work takes turns with all other steps.
 *
 * An entry in the log cannot be overtaken, so the log must never hold much background work. The
 * bookkeeping asks `StepRunner.isTurnOver` before each timer and after each message, and the seal
 * records where the leader has said yes. Later entries do the rest.
 *
 * Timers and messages each have a balance of step time, as in deficit round-robin. A turn raises it
 * to its length. Other steps add their own time, so busy clients cannot starve either.
 *
 * - Any entry can fire timers, so the entries that are in the log together share one turn.
 * - Each command has a turn for its own messages. `leader/outboxSender.ts` keeps few entries
 *   in flight for those that are left. The first 64 messages of a call count towards its turn, but
 *   the turn does not end before them (`MessageDelivery.finishCall`).
 */
import type { LogAhead, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { isClientCall, storedKindOf } from '../../model/state/commandCodec.js';
import type { BackgroundWork } from '../../step/stepRunner.js';

/** The longest turn, in ms. A batch of calls has the same limit. */
export const turnMsMax = 100;
/** The usual turn, in ms. Ordinary work fits into it, and so stays in one entry. */
const turnMs = 20;
/** The turn of messages from an outbox, in ms. A call can wait for one from each group. */
const outboxTurnMs = 2;
const outboxKinds = new Set<unknown>(['flush', 'deliver', 'deliverExtended', 'deliverAsks']);

type Log = Pick<LogAhead<unknown>, 'term' | 'entryAt' | 'clock'>;

/** Divides a leader's log into rounds. A round has the entries that exist when it begins. */
export class Rounds {
  #term = 0;
  #lastIndex = 0;

  /** Adds an entry to the current round, or begins a round with it and returns true. */
  begins(log: Log, index: number): boolean {
    if (log.term() === this.#term && index <= this.#lastIndex) return false;
    [this.#term, this.#lastIndex] = [log.term(), index];
    while (log.entryAt(this.#lastIndex + 1) !== undefined) this.#lastIndex++;
    return true;
  }
}

export class Turns {
  readonly #log: Log;
  readonly #rounds = new Rounds();
  #timersMs = 0;
  #messagesMs = 0;
  /** The time that other steps have added for the next turn of an outbox. */
  #earnedMs = 0;
  #isFromOutbox = false;
  #isFromClient = false;
  /** The fastest commit in the term of the latest entry. */
  #commit = { term: 0, ms: 0 };

  constructor(log: Log) {
    this.#log = log;
  }

  /** Call it once for each command, and with undefined for each tick. */
  beginCommand(command: unknown): void {
    this.#isFromOutbox = outboxKinds.has(storedKindOf(command));
    this.#isFromClient = command !== undefined && isClientCall(command);
    this.#messagesMs = this.#isFromOutbox
      ? this.#refill(this.#earnedMs, outboxTurnMs)
      : this.#refill(0, turnMs);
  }

  isOver(work: BackgroundWork, index: number): boolean {
    if (work === 'messages') return this.#messagesMs <= 0;
    if (this.#rounds.begins(this.#log, index))
      this.#timersMs = this.#refill(this.#timersMs, turnMs);
    return this.#timersMs <= 0;
  }

  onCommitted({ term, stampMs }: UpcomingEntry): void {
    const ms = this.#log.clock.wallMs() - stampMs;
    if (term !== this.#commit.term || ms < this.#commit.ms) this.#commit = { term, ms };
  }

  /** Each turn waits for a commit, so a very short one would leave a distant leader mostly idle. */
  #refill(balanceMs: number, ms: number): number {
    return Math.min(Math.max(balanceMs, ms, this.#commit.ms / 2), turnMsMax);
  }

  /** Accounts for a step. The step of a timer's message counts towards both turns. */
  onStep(ms: number, isOfTimer: boolean, isOfMessage: boolean): void {
    const timersMs = isOfTimer ? -ms : ms;
    this.#timersMs = Math.min(this.#timersMs + timersMs, turnMsMax);
    if (isOfMessage) this.#messagesMs -= ms;
    // The outcomes of a fan-out's own activities must not lengthen the turns of its starts.
    if (!isOfTimer && !isOfMessage && !this.#isFromClient && !this.#isFromOutbox) return;
    const earnedMs = this.#earnedMs + (this.#isFromOutbox && !isOfTimer ? -ms : ms);
    this.#earnedMs = Math.max(0, Math.min(earnedMs, turnMsMax));
  }
}
