/** Helpers of the log store contract: builders for entries and writes, and promise wrappers. */
import type { Identity, LogStore, Recovered, Write } from '../../actors/store/logStore.js';
import { type Entry, type EntryKind, proposal } from '../../machines/entry.js';
import { type LogBase, logStart } from '../../machines/log.js';
import { ask } from './ask.js';
import { bytesOf } from './bytesOf.js';
import { check } from './check.js';

/** The identity of the stores under test. */
export const identity: Identity = { clusterId: 'cluster', serverId: 's1', storeId: 'store-1' };

/** The state of a store that was bootstrapped without entries, except for its identity. */
export const nothing: Omit<Recovered, 'identity'> = {
  currentTerm: 0,
  votedFor: undefined,
  snapshot: undefined,
  base: logStart,
  entries: [],
  knownStores: {},
};

/** An entry without a session. */
export function entry(
  index: number,
  term: number,
  text: string,
  kind: EntryKind = 'command',
): Entry {
  return { ...proposal(kind, bytesOf(text)), index, term, stampMs: 0 };
}

/** A write of entries. */
export function entries(number: number, written: readonly Entry[]): Write {
  return { number, currentTerm: 0, votedFor: undefined, isVote: false, entries: written };
}

/** A write of term and vote. */
export function vote(number: number, currentTerm: number, votedFor: string | undefined): Write {
  return { number, currentTerm, votedFor, isVote: true, entries: [] };
}

/** Opens a store and returns its recovered state. */
export function openStore(store: LogStore): Promise<Recovered> {
  return ask((done) => store.open(done));
}

/** Bootstraps a store. Resolves with the error, or with undefined on success. */
export function foundingError(
  store: LogStore,
  of: Identity,
  term = 0,
  first: readonly Entry[] = [],
): Promise<Error | undefined> {
  return new Promise((resolve) => {
    store.found(of, term, first, resolve);
  });
}

/** Bootstraps a store. Rejects on error. */
export async function found(
  store: LogStore,
  of: Identity,
  term: number,
  first: readonly Entry[],
): Promise<void> {
  const error = await foundingError(store, of, term, first);
  if (error !== undefined) throw error;
}

/** Opens a store and bootstraps it with term 0 and no entries. */
export async function begin(store: LogStore): Promise<void> {
  await openStore(store);
  await found(store, identity, 0, []);
}

/** Appends `writes` and waits until the last is durable. */
export function written(
  store: LogStore,
  writes: readonly Write[],
  told: number[] = [],
): Promise<void> {
  return new Promise((resolve, reject) => {
    store.listen({
      persisted(number) {
        told.push(number);
        if (number === writes.at(-1)!.number) resolve();
      },
      failed: reject,
      room: () => {},
    });
    for (const write of writes) store.append(write);
  });
}

export function closeStore(store: LogStore): Promise<void> {
  return new Promise((resolve) => {
    store.close(resolve);
  });
}

/** Checks that a store recovered the expected state. */
export function same(found: Recovered, expected: Recovered): void {
  const [is, should] = [plain(found), plain(expected)];
  check(is === should, `found ${is} instead of ${should}`);
}

function plain(recovered: Recovered): string {
  const { identity, currentTerm, votedFor, snapshot, base, entries, knownStores } = recovered;
  const position = (of: LogBase | undefined) => of && [of.index, of.term, of.stampMs];
  return JSON.stringify({
    snapshot: position(snapshot),
    base: position(base),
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
