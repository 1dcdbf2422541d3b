/**
 * Handles a server's writes. Checks that a write would not overwrite committed entries, and passes
 * it to the store. Once the write is durable, sends the messages that were waiting for it.
 */

import type { DiskCondition, ServerEvent } from '../../machines/state/context.js';
import type { Persist, Send } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import { RaftError } from '../raftError.js';
import type { ServerTime } from '../serverTime.js';
import type { LogStore } from '../store/logStore.js';
import { replaceServerRemedy } from '../store/recoveryAdvice.js';
import { DiskMonitor } from './diskMonitor.js';
import { DurabilityGate } from './durabilityGate.js';

export interface DiskWritesOptions {
  readonly id: ServerId;
  readonly store: LogStore;
  readonly time: ServerTime;
  /** Minimum duration of a write before the disk counts as stalled, in ms. */
  readonly stallMs: number;
  readonly send: (send: Send) => void;
  readonly post: (event: ServerEvent) => void;
  /** Receives each measured write latency, in ms. Only some writes are measured. */
  readonly onSync?: (ms: number) => void;
  readonly onConditionChange: (change: {
    disk: DiskCondition;
    cause?: 'threadPool' | 'snapshots';
  }) => void;
}

export class DiskWrites {
  readonly #options: DiskWritesOptions;
  readonly #gate: DurabilityGate;
  readonly #monitor: DiskMonitor;
  /** The commit index that the store had recorded at startup. */
  #recoveredCommitIndex = 0;

  constructor(options: DiskWritesOptions) {
    const { store, time, stallMs, send, post, onConditionChange } = options;
    const { clock, delayMeter } = time;
    this.#options = options;
    this.#gate = new DurabilityGate(send);
    this.#monitor = new DiskMonitor({
      clock,
      stallMs,
      recentLatencyMs: () => delayMeter.syncMs,
      onLatencySample: (ms) => {
        delayMeter.recordSync(ms);
        options.onSync?.(ms);
      },
      checkFreeSpace: () => store.findRoom(),
      onChange: (disk) => {
        const isThreadPoolBusy = disk === 'stalled' && store.isThreadPoolBusy?.() === true;
        if (this.#monitor.lacksOnlySnapshot) onConditionChange({ disk, cause: 'snapshots' });
        else onConditionChange(isThreadPoolBusy ? { disk, cause: 'threadPool' } : { disk });
        post({ type: 'diskChanged', disk, atMs: clock.monotonicMs() });
      },
    });
  }

  get condition(): DiskCondition {
    return this.#monitor.condition;
  }

  /** Why the server takes no entries, if its disk counts as full. */
  get fullReason(): string | undefined {
    if (this.condition !== 'full') return undefined;
    const { id } = this.#options;
    return this.#monitor.lacksOnlySnapshot
      ? `server ${id} cannot write a snapshot, and its log has used up its memory`
      : `the disk of server ${id} is full`;
  }

  /** Sequence number of the latest write that is known to be durable. */
  get durableWrite(): number {
    return this.#gate.durableWrite;
  }

  begin(recoveredCommitIndex: number): void {
    this.#recoveredCommitIndex = recoveredCommitIndex;
  }

  /** Sends a message as soon as the disk write that it depends on is durable. */
  send(send: Send): void {
    this.#gate.send(send);
  }

  write(write: Persist, leaderId: ServerId | undefined): void {
    const { id, store } = this.#options;
    assertKeepsCommitted(write, this.#recoveredCommitIndex, id, leaderId);
    this.#gate.onWrite(write);
    this.#monitor.onWrite(write.number, payloadBytes(write.entries));
    store.append(write);
  }

  /** Handles the store's report that all writes up to and including the given one are durable. */
  onPersisted(writeNumber: number): void {
    const { time, post } = this.#options;
    const lastIndex = this.#gate.onPersisted(writeNumber);
    this.#monitor.onPersisted(writeNumber);
    post({ type: 'persisted', number: writeNumber, lastIndex, atMs: time.clock.monotonicMs() });
    this.#gate.releaseReady();
  }

  setHasFreeSpace(hasFreeSpace: boolean): void {
    this.#monitor.setHasFreeSpace(hasFreeSpace);
  }

  setLogFull(isLogFull: boolean): void {
    this.#monitor.setLogFull(isLogFull);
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

/**
 * Throws RAFT_COMMITTED_LOST if a write would replace an entry at or below `commitIndex`.
 *
 * This can happen if another server was restored from an old backup or lost synced writes: a
 * majority can then elect a leader that lacks committed entries. `commitIndex` comes from the
 * store, because the statechart knows only of the commits since startup.
 */
export function assertKeepsCommitted(
  { base, entries, currentTerm }: Persist,
  commitIndex: number,
  id: ServerId,
  leaderId: ServerId | undefined,
): void {
  const keepsCommittedPrefix = base === undefined || base.index >= commitIndex;
  const firstWrittenIndex = entries[0]?.index ?? Number.POSITIVE_INFINITY;
  if (keepsCommittedPrefix && firstWrittenIndex > commitIndex) return;
  const firstReplacedIndex = Math.min(firstWrittenIndex, base?.index ?? firstWrittenIndex);
  throw new RaftError(
    'RAFT_COMMITTED_LOST',
    'unknown',
    `${leaderId ?? 'the leader'}, elected in term ${currentTerm}, has lost committed entries: it ` +
      (`would replace those from ${firstReplacedIndex} to ` +
        `${commitIndex} here. Another server has lost what it `) +
      'acknowledged, as with an older copy of its folder. ' +
      `Server ${id} stopped, and keeps its log. To keep these entries, stop all servers, and let ` +
      `${id} go on alone with "raftchart recover"; to give them up, ${replaceServerRemedy}`,
  );
}
