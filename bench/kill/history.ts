/** Records every append of a run, with its times and its outcome. */
import type { AppendOutcome } from './appending/appender.js';

/** One append operation: a unique string (tag) that was appended to a key. */
export interface SentTag {
  /** The appended string. It is unique and ends in a semicolon, which separates the tags. */
  readonly tag: string;
  readonly key: string;
  readonly sentMs: number;
  /** When the outcome arrived; infinite while the append is in flight. */
  readonly settledMs: number;
  readonly outcome: AppendOutcome;
}

type MutableSentTag = { -readonly [name in keyof SentTag]: SentTag[name] };

const inFlightOutcome: AppendOutcome = { type: 'unknown', reason: 'in flight' };

export class AppendHistory {
  /** All appends, in the order in which they were sent. */
  readonly sent: SentTag[] = [];
  /** The time of each acknowledgement, ascending. */
  readonly acknowledgedMs: number[] = [];
  readonly #nowMs: () => number;
  readonly #tagCounts = new Map<string, number>();
  readonly #lastAcknowledgedMs = new Map<string, number>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Creates a unique string (tag) for a worker's next append, and records it as sent now. */
  recordSend(worker: string, key: string): SentTag {
    const count = (this.#tagCounts.get(worker) ?? 0) + 1;
    this.#tagCounts.set(worker, count);
    const sent: SentTag = {
      tag: `${worker}.${count};`,
      key,
      sentMs: this.#nowMs(),
      settledMs: Number.POSITIVE_INFINITY,
      outcome: inFlightOutcome,
    };
    this.sent.push(sent);
    return sent;
  }

  /** Records the outcome of an append. Call it once per tag. */
  recordOutcome(sent: SentTag, outcome: AppendOutcome): void {
    const record: MutableSentTag = sent;
    record.outcome = outcome;
    record.settledMs = this.#nowMs();
    if (outcome.type !== 'done') return;
    this.acknowledgedMs.push(record.settledMs);
    this.#lastAcknowledgedMs.set(workerOf(sent), record.settledMs);
  }

  /** Returns the time of a worker's last acknowledgement, or -Infinity. */
  lastAcknowledgedMsOf(worker: string): number {
    return this.#lastAcknowledgedMs.get(worker) ?? Number.NEGATIVE_INFINITY;
  }

  /** Counts outcomes for workers whose name starts with `prefix`. Pending appends are `unknown`. */
  countOutcomes(prefix = ''): Readonly<Record<AppendOutcome['type'], number>> {
    const counts = { done: 0, notDone: 0, unknown: 0 };
    for (const { tag, outcome } of this.sent) if (tag.startsWith(prefix)) counts[outcome.type]++;
    return counts;
  }
}

function workerOf({ tag }: SentTag): string {
  return tag.slice(0, tag.indexOf('.'));
}
