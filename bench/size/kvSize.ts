/**
 * Benchmarks one key-value state machine with a million keys of 100 bytes (or the size argument).
 * Measures memory per key, snapshot cost, and the longest event-loop pause.
 */

import { encodeCommand } from '../../services/host/protocol/commandEncoding.js';
import { operation } from '../../services/kv/store/kvCommand.js';
import { type KvStateMachine, kvStateMachine } from '../../services/kv/store/kvStore.js';
import { keyName, valueBytes } from '../cluster/workload.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { LoopPauses, liveBytes, pauseMsMax, readSnapshot } from './eventLoopPauses.js';

const defaultKeyCount = 1_000_000;
const commandsPerTick = 64;
/** The chunk size in which a snapshot is installed or read from disk. */
const chunkBytes = 64 * 1024;

/** Runs and prints the benchmark. Returns whether all event-loop pauses were within the limit. */
export async function run(print: Print, keys = defaultKeyCount): Promise<boolean> {
  print(
    `Key-value store: ${formatNumber(keys)} keys of 16 bytes, values of ${valueBytes}, one core`,
  );
  const bytesBefore = liveBytes();
  const store = new LoadedStore();
  const loadPauses = await store.insertNewKeys(keys);
  const bytesPerKey = (liveBytes() - bytesBefore) / keys;
  const writePauses = await store.write(keys, false);
  const snapshotWritePauses = await store.write(keys, true);
  const bytesPerKeyAfterWrites = (liveBytes() - bytesBefore) / store.keys;
  const slices: Uint8Array[] = [];
  const snapshot = await readSnapshot(store.machine, slices);
  const restore = await restoreFrom(slices);
  const rows = [
    ['memory per key, after loading', `${formatNumber(bytesPerKey)} bytes`],
    ['memory per key, after the writes below', `${formatNumber(bytesPerKeyAfterWrites)} bytes`],
    ['snapshot, size', `${formatNumber(snapshot.bytes / 1e6)} MB`],
    ['snapshot, view taken in', `${formatNumber(snapshot.freezeMs)} ms`],
    ['snapshot, all slices', `${formatNumber(snapshot.pauses.totalMs)} ms`],
    ['restore', `${formatNumber(restore.totalMs)} ms`],
  ];
  for (const line of tableLines(['what', 'figure'], rows)) print(`  ${line}`);
  const phases: readonly (readonly [string, LoopPauses])[] = [
    ['SET of new keys', loadPauses],
    ['SET of old and new keys', writePauses],
    ['the same, during snapshots', snapshotWritePauses],
    ['slices alone', snapshot.pauses],
    ['restore', restore],
  ];
  const pauses = phases.map(([name, { p99Ms, longestMs }]) => [
    name,
    ...[p99Ms, longestMs].map(formatNumber),
  ]);
  for (const line of tableLines(['event-loop ticks, ms', 'p99', 'longest'], pauses)) {
    print(`  ${line}`);
  }
  // The `stackSize` and `restart` benchmarks cover snapshot installation and restarts.
  const isMet = phases.every(([, { longestMs }]) => longestMs < pauseMsMax);
  print(`  target: every tick below ${pauseMsMax} ms: ${isMet ? 'met' : 'MISSED'}`);
  return isMet;
}

/** A store that receives commands as it does in a server: one batch per event-loop tick. */
class LoadedStore {
  readonly machine: KvStateMachine = kvStateMachine();
  keys = 0;
  readonly #value = new Uint8Array(valueBytes).fill(0x78);
  #logIndex = 0;

  insertNewKeys(count: number): Promise<LoopPauses> {
    return this.#applyInTicks(count, () => this.keys++);
  }

  /**
   * Applies `count` SETs, a quarter of them to new keys. If `withSnapshots` is true, also reads one
   * snapshot slice per tick, and starts a new snapshot when one ends.
   */
  write(count: number, withSnapshots: boolean): Promise<LoopPauses> {
    let slices: Iterator<Uint8Array> | undefined;
    return this.#applyInTicks(
      count,
      () => (this.#logIndex % 4 === 0 ? this.keys++ : hashIndex(this.#logIndex) % this.keys),
      () => {
        if (!withSnapshots) return;
        slices ??= this.machine.snapshot()[Symbol.iterator]();
        if (slices.next().done === true) slices = undefined;
      },
    );
  }

  async #applyInTicks(
    count: number,
    nextKey: () => number,
    onTick = () => {},
  ): Promise<LoopPauses> {
    const pauses = new LoopPauses();
    for (let appliedCount = 0; appliedCount < count; appliedCount += commandsPerTick) {
      for (let n = Math.min(commandsPerTick, count - appliedCount); n > 0; n--)
        this.#set(nextKey());
      onTick();
      await pauses.endStep();
    }
    return pauses;
  }

  #set(key: number): void {
    const command = encodeCommand(operation.set, 0, keyBytes(key), this.#value);
    this.#logIndex++;
    const entry = { index: this.#logIndex, term: 1, at: this.#logIndex, random: () => 0 };
    this.machine.apply(command, entry);
  }
}

async function restoreFrom(slices: readonly Uint8Array[]): Promise<LoopPauses> {
  const pauses = new LoopPauses();
  const restorer = kvStateMachine().beginRestore();
  for (const slice of slices) {
    for (let from = 0; from < slice.length; from += chunkBytes) {
      restorer.push(slice.subarray(from, from + chunkBytes));
      await pauses.endStep();
    }
  }
  restorer.finish();
  await pauses.endStep();
  return pauses;
}

const utf8 = new TextEncoder();
const keyBytes = (key: number) => utf8.encode(keyName(key));

/** Hashes `index` to a deterministic pseudo-random number. */
function hashIndex(index: number): number {
  const mixed = Math.imul(index ^ (index >>> 15), 0x2c1b3c6d);
  return (mixed ^ (mixed >>> 13)) >>> 0;
}
