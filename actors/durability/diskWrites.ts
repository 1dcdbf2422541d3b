/**
 * A server's write path: checks that a write keeps committed entries, passes it to the store, and
 * releases the messages that wait for it once it is durable.
 */
import type { DiskCondition, ServerEvent } from '../../machines/context.js';
import type { Persist, Send } from '../../machines/effects.js';
import type { Entry, ServerId } from '../../machines/entry.js';
import type { ServerTime } from '../serverTime.js';
import type { LogStore } from '../store/logStore.js';
import { keepCommitted } from './committedLog.js';
import { DiskWatch } from './diskWatch.js';
import { DurabilityGate } from './durabilityGate.js';

export interface DiskWritesOptions {
  readonly id: ServerId;
  readonly store: LogStore;
  readonly time: ServerTime;
  /** Minimum duration of a write before the disk counts as stalled, in ms. */
  readonly stallMs: number;
  readonly send: (send: Send) => void;
  readonly post: (event: ServerEvent) => void;
  readonly changed: (disk: DiskCondition) => void;
}

export class DiskWrites {
  readonly #options: DiskWritesOptions;
  readonly #gate: DurabilityGate;
  readonly #watch: DiskWatch;
  /** The commit index that the store had recorded at startup. */
  #committedBefore = 0;

  constructor(options: DiskWritesOptions) {
    const { store, time, stallMs, send, post, changed } = options;
    const { clock, pace } = time;
    this.#options = options;
    this.#gate = new DurabilityGate(send);
    this.#watch = new DiskWatch({
      clock,
      stallMs,
      usualMs: () => pace.syncMs,
      synced: (ms) => pace.synced(ms),
      findRoom: () => store.findRoom(),
      changed: (disk) => {
        changed(disk);
        post({ type: 'diskChanged', disk, atMs: clock.monotonicMs() });
      },
    });
  }

  get condition(): DiskCondition {
    return this.#watch.condition;
  }

  /** Number of the latest write that is known to be durable. */
  get durable(): number {
    return this.#gate.durable;
  }

  begin(committedBefore: number): void {
    this.#committedBefore = committedBefore;
  }

  /** Sends a message as soon as the write that it waits for is durable. */
  send(send: Send): void {
    this.#gate.send(send);
  }

  write(write: Persist, leaderId: ServerId | undefined): void {
    const { id, store } = this.#options;
    keepCommitted(write, this.#committedBefore, id, leaderId);
    this.#gate.wrote(write);
    this.#watch.wrote(write.number, bytesOf(write.entries));
    store.append(write);
  }

  /** Handles the store's report that all writes up to `number` are durable. */
  persisted(number: number): void {
    const { time, post } = this.#options;
    const lastIndex = this.#gate.persisted(number);
    this.#watch.persisted(number);
    post({ type: 'persisted', number, lastIndex, atMs: time.clock.monotonicMs() });
    this.#gate.open();
  }

  room(hasRoom: boolean): void {
    this.#watch.room(hasRoom);
  }

  stop(): void {
    this.#watch.stop();
  }
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.bytes.length;
  return bytes;
}
