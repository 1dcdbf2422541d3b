/**
 * A server's write path: checks that a write keeps committed entries, passes it to the store, and
 * releases the messages that wait for it once it is durable.
 */
import type { DiskCondition, ServerEvent } from '../../machines/context.js';
import type { Persist, Send } from '../../machines/effects.js';
import type { Entry, ServerId } from '../../machines/entry.js';
import type { ServerTime } from '../serverTime.js';
import type { LogStore } from '../store/logStore.js';
import { assertKeepsCommitted } from './committedLog.js';
import { DiskMonitor } from './diskWatch.js';
import { DurabilityGate } from './durabilityGate.js';

export interface DiskWritesOptions {
  readonly id: ServerId;
  readonly store: LogStore;
  readonly time: ServerTime;
  /** Minimum duration of a write before the disk counts as stalled, in ms. */
  readonly stallMs: number;
  readonly send: (send: Send) => void;
  readonly post: (event: ServerEvent) => void;
  readonly onConditionChange: (disk: DiskCondition) => void;
}

export class DiskWrites {
  readonly #options: DiskWritesOptions;
  readonly #gate: DurabilityGate;
  readonly #monitor: DiskMonitor;
  /** The commit index that the store had recorded at startup. */
  #recoveredCommitIndex = 0;

  constructor(options: DiskWritesOptions) {
    const { store, time, stallMs, send, post, onConditionChange: changed } = options;
    const { clock, pace } = time;
    this.#options = options;
    this.#gate = new DurabilityGate(send);
    this.#monitor = new DiskMonitor({
      clock,
      stallMs,
      recentLatencyMs: () => pace.syncMs,
      onLatencySample: (ms) => pace.synced(ms),
      findRoom: () => store.findRoom(),
      onChange: (disk) => {
        changed(disk);
        post({ type: 'diskChanged', disk, atMs: clock.monotonicMs() });
      },
    });
  }

  get condition(): DiskCondition {
    return this.#monitor.condition;
  }

  /** Number of the latest write that is known to be durable. */
  get durableWrite(): number {
    return this.#gate.durableWrite;
  }

  begin(recoveredCommitIndex: number): void {
    this.#recoveredCommitIndex = recoveredCommitIndex;
  }

  /** Sends a message as soon as the write that it waits for is durable. */
  send(send: Send): void {
    this.#gate.send(send);
  }

  write(write: Persist, leaderId: ServerId | undefined): void {
    const { id, store } = this.#options;
    assertKeepsCommitted(write, this.#recoveredCommitIndex, id, leaderId);
    this.#gate.wrote(write);
    this.#monitor.onWrite(write.number, payloadBytes(write.entries));
    store.append(write);
  }

  /** Handles the store's report that all writes up to `number` are durable. */
  onPersisted(number: number): void {
    const { time, post } = this.#options;
    const lastIndex = this.#gate.persisted(number);
    this.#monitor.onPersisted(number);
    post({ type: 'persisted', number, lastIndex, atMs: time.clock.monotonicMs() });
    this.#gate.open();
  }

  setHasFreeSpace(hasFreeSpace: boolean): void {
    this.#monitor.setHasFreeSpace(hasFreeSpace);
  }

  stop(): void {
    this.#monitor.stop();
  }
}

function payloadBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.bytes.length;
  return bytes;
}
