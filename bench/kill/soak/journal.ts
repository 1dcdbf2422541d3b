/** A batch of appends to one key or instance, which the rules of the kill test verify. */
import type { AppendOutcome } from '../appending/appender.js';
import { AppendHistory } from '../history.js';
import { type ValuesReading, verifyReadings } from '../verify.js';
import type { Batch } from './ledger.js';
import { type Timeline, unlessHung } from './timeline.js';

/**
 * A `copied` append also reaches a second key, which may be in the other group: by a transaction in
 * the store, and by a message among actors. A `costly` one takes milliseconds of processor time.
 */
export type AppendStyle = 'plain' | 'copied' | 'costly';

export interface JournalWriter {
  append(key: string, tag: string, style: AppendStyle): Promise<AppendOutcome>;
}

export interface JournalClient extends JournalWriter {
  /** Returns the empty text for a missing key. */
  read(key: string): Promise<string>;
  remove(key: string): Promise<void>;
  keys(): Promise<readonly string[]>;
}

export const copyOf = (key: string): string => `${key}-copy`;

export class Journal implements Batch {
  readonly key: string;
  readonly #keys: readonly string[];
  readonly #style: AppendStyle;
  readonly #reader: JournalClient;
  readonly #timeline: Timeline;
  readonly #history: AppendHistory;
  readonly #readings: ValuesReading[] = [];

  constructor(key: string, style: AppendStyle, reader: JournalClient, timeline: Timeline) {
    this.key = key;
    this.#keys = style === 'copied' ? [key, copyOf(key)] : [key];
    this.#style = style;
    this.#reader = reader;
    this.#timeline = timeline;
    this.#history = new AppendHistory(timeline.nowMs);
  }

  get doubtfulKeys(): readonly string[] {
    return this.#history.countOutcomes().unknown > 0 ? this.#keys : [];
  }

  /**
   * Appends a new tag that begins with `prefix`, and records the outcome. The tag names the key, or
   * another journal's value would pass for this one's.
   */
  async append(client: JournalWriter, prefix = ''): Promise<AppendOutcome> {
    const sent = this.#history.recordSend(prefix + this.key, this.key);
    const appending = client.append(this.key, sent.tag, this.#style);
    const outcome = await unlessHung(`an append to ${this.key}`, appending);
    this.#history.recordOutcome(sent, outcome);
    this.#timeline.count(`appends ${outcome.type}`);
    return outcome;
  }

  async check(): Promise<readonly string[]> {
    const { key } = this;
    const text = await this.#timeline.retry('call', `read ${key}`, () => this.#reader.read(key));
    this.#record(key, text);
    const violations = verifyReadings(this.#history.sent, this.#readings);
    if (violations.length > 0 || this.#style !== 'copied') return violations;
    this.#record(copyOf(key), await this.#readCopy(text.length));
    return verifyReadings(this.#history.sent, this.#readings);
  }

  async remove(): Promise<void> {
    for (const key of this.#keys)
      await this.#timeline.retry('call', `remove ${key}`, () => this.#reader.remove(key));
  }

  #record(source: string, text: string): void {
    this.#readings.push({ source, values: new Map([[this.key, text]]) });
  }

  #readCopy(lengthMin: number): Promise<string> {
    const key = copyOf(this.key);
    return this.#timeline.retry('message', key, async () => {
      const text = await this.#reader.read(key);
      if (text.length < lengthMin) throw new Error(`the copy has only "${text}"`);
      return text;
    });
  }
}
