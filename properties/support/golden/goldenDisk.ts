/** A server's disk in a golden script: its durable state and its pending writes. */
import type { Snapshot } from '../../../machines/context.js';
import type { Persist, StoreChunk } from '../../../machines/effects.js';
import type { Entry } from '../../../machines/entry.js';
import { type LogBase, logStart } from '../../../machines/log.js';
import type { Given } from '../stage.js';

export class GoldenDisk {
  /** The number of the last durable write. */
  saved = 0;
  /** The pending writes, in order. */
  pendingWrites: readonly Persist[] = [];
  /** A snapshot chunk that is not stored yet. */
  chunk: StoreChunk | undefined;
  #durable: Given;

  constructor(setup: Given & { readonly entries: readonly Entry[] }) {
    this.#durable = { base: logStart, ...setup };
  }

  /** The state that a server recovers from this disk. */
  get recoveredState(): Given {
    const { snapshot, entries = [] } = this.#durable;
    const base = snapshot?.base ?? logStart;
    const isBehind = (entries.at(-1)?.index ?? 0) < base.index && this.#base.index < base.index;
    return isBehind ? { ...this.#durable, base, entries: [] } : this.#durable;
  }

  /** Makes all pending writes durable. */
  save(): void {
    for (const write of this.pendingWrites) this.#save(write);
    this.pendingWrites = [];
  }

  /** Stores a snapshot. */
  storeSnapshot(snapshot: Snapshot): void {
    this.#durable = { ...this.#durable, snapshot };
  }

  /** Drops the pending writes. A restarted server numbers its writes from the start. */
  crash(): void {
    this.pendingWrites = [];
    this.chunk = undefined;
    this.saved = 0;
  }

  /** Drops the entries up to `index`, if that entry is durable. */
  compact(index: number): void {
    const entries = this.#durable.entries ?? [];
    const last = entries.find((entry) => entry.index === index);
    if (last === undefined) return;
    const { term, stampMs } = last;
    const rest = entries.filter((entry) => entry.index > index);
    this.#durable = { ...this.#durable, base: { index, term, stampMs }, entries: rest };
  }

  get #base(): LogBase {
    return this.#durable.base ?? logStart;
  }

  #save({ number, currentTerm, votedFor, base, entries }: Persist): void {
    const { entries: before = [], ...state } = base
      ? { ...this.#durable, base, entries: [] }
      : this.#durable;
    const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
    const log = [...before.filter(({ index }) => index < first), ...entries];
    this.saved = number;
    const vote = votedFor === undefined ? {} : { votedFor };
    const { votedFor: _, ...rest } = state;
    this.#durable = { ...rest, ...vote, term: currentTerm, entries: log };
  }
}
