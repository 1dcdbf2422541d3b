/**
 * Fills the log of a founded server with SETs, straight through its store: as if it had been told
 * them one after another, and had never taken a snapshot.
 */
import { nodeDisk } from '../../actors/store/nodeDisk.js';
import { walStore } from '../../actors/store/wal/walStore.js';
import { type Entry, proposal } from '../../machines/entry.js';
import { encodeCommand, operation } from '../../services/kv/store/kvCommand.js';
import { benchValue, keyName } from '../cluster/workload.js';

const entriesPerWrite = 64;
const writesInFlight = 256;
const encoder = new TextEncoder();
const encodedValue = encoder.encode(benchValue);

/**
 * Appends `count` SETs of distinct keys to the log in `folder`, directly through the log store and
 * in the bootstrap term.
 */
export async function fillLog(folder: string, count: number): Promise<void> {
  const store = walStore({ disk: nodeDisk(folder) });
  const term = await new Promise<number>((resolve, reject) => {
    store.open((error, { currentTerm }) =>
      error === undefined ? resolve(currentTerm) : reject(error),
    );
  });
  await new Promise<void>((resolve, reject) => {
    const writeCount = Math.ceil(count / entriesPerWrite);
    let issuedCount = 0;
    const writeMore = (durableCount: number): void => {
      if (durableCount === writeCount) return resolve();
      while (issuedCount < Math.min(writeCount, durableCount + writesInFlight)) {
        const first = issuedCount * entriesPerWrite;
        const length = Math.min(entriesPerWrite, count - first);
        const entries = Array.from({ length }, (_, i) => setEntry(term, first + i));
        const writeNumber = ++issuedCount;
        store.append({
          number: writeNumber,
          currentTerm: term,
          votedFor: undefined,
          isVote: false,
          base: undefined,
          entries,
        });
      }
    };
    store.listen({ persisted: writeMore, failed: reject, room: () => {} });
    writeMore(0);
  });
  await new Promise<void>((resolve) => store.close(resolve));
}

/** Index 1 holds the bootstrap configuration, so the SETs start at index 2. */
function setEntry(term: number, key: number): Entry {
  const command = encodeCommand(operation.set, 0, encoder.encode(keyName(key)), encodedValue);
  return { ...proposal('command', command), index: key + 2, term, stampMs: 1_700_000_000_000 };
}
