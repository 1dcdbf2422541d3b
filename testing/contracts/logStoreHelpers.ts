/** Helpers of the log store contract: builders for entries and writes, and promise wrappers. */
import type { Identity, LogStore, Recovered, Write } from '../../actors/store/logStore.js';
import { type Entry, type EntryKind, proposal } from '../../machines/state/entry.js';
import { type LogBase, logStart } from '../../machines/state/log.js';
import { check, encodeUtf8, resultOf } from './contractHelpers.js';

/** The cluster, server and store ids with which the stores under test are bootstrapped. */
export const identity: Identity = { clusterId: 'cluster', serverId: 's1', storeId: 'store-1' };

/** The state of a store that was bootstrapped without entries. */
const emptyState: Recovered = {
  identity,
  currentTerm: 0,
  votedFor: undefined,
  snapshot: undefined,
  base: logStart,
  entries: [],
  knownStores: {},
};

/** Returns a log entry that contains `text` and belongs to no session. */
export function textEntry(
  index: number,
  term: number,
  text: string,
  kind: EntryKind = 'command',
): Entry {
  return { ...proposal(kind, encodeUtf8(text)), index, term, stampMs: 0 };
}

export function entriesWrite(writeNumber: number, newEntries: readonly Entry[]): Write {
  return {
    number: writeNumber,
    currentTerm: 0,
    votedFor: undefined,
    isVote: false,
    entries: newEntries,
  };
}

export function voteWrite(writeNumber: number, currentTerm: number, votedFor?: string): Write {
  return { number: writeNumber, currentTerm, votedFor, isVote: true, entries: [] };
}

export function openStore(store: LogStore): Promise<Recovered> {
  return resultOf((done) => store.open(done));
}

/** Writes a store's identity, its first term and its initial entries. Rejects on error. */
export function bootstrapStore(store: LogStore, term: number, entries: readonly Entry[]) {
  return resultOf((done) =>
    store.found(identity, term, entries, (error) => done(error, undefined)),
  );
}

export async function openAndBootstrap(store: LogStore): Promise<void> {
  await openStore(store);
  await bootstrapStore(store, 0, []);
}

/** Appends `writes` durably, and adds each acknowledged write number to `acknowledged`. */
export function appendDurably(
  store: LogStore,
  writes: readonly Write[],
  acknowledged: number[] = [],
): Promise<void> {
  return new Promise((resolve, reject) => {
    store.listen({
      persisted(writeNumber) {
        acknowledged.push(writeNumber);
        if (writeNumber === writes.at(-1)!.number) resolve();
      },
      failed: reject,
      room: () => {},
    });
    for (const write of writes) store.append(write);
  });
}

export function closeStore(store: LogStore): Promise<void> {
  return new Promise((resolve) => store.close(resolve));
}

/** Checks a recovered state against `expected`. Omitted fields must match `emptyState`. */
export function checkRecovered(actual: Recovered, expected: Partial<Recovered> = {}): void {
  const actualText = comparableText(actual);
  const expectedText = comparableText({ ...emptyState, ...expected });
  check(actualText === expectedText, `found ${actualText} instead of ${expectedText}`);
}

function comparableText(recovered: Recovered): string {
  const { identity, currentTerm, votedFor, snapshot, base, entries, knownStores } = recovered;
  const baseFields = (logBase: LogBase | undefined) =>
    logBase && [logBase.index, logBase.term, logBase.stampMs];
  return JSON.stringify({
    snapshot: baseFields(snapshot),
    base: baseFields(base),
    identity: identity && [identity.clusterId, identity.serverId, identity.storeId],
    currentTerm,
    votedFor,
    knownStores,
    entries: entries.map((e) => [
      e.index,
      e.term,
      e.kind,
      e.stampMs,
      e.sessionId,
      e.sequence,
      e.firstUnacknowledged,
      [...e.bytes],
    ]),
  });
}
