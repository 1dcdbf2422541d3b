/** Infers the version order of each list from the reads. */
import type { AnomalyName } from './anomaly.js';
import {
  accessesOf,
  isSameList,
  type ListValue,
  listText,
  type Transaction,
} from './transaction.js';

/** The version history of one key. Transactions are identified by their history index. */
export interface KeyVersions {
  /** The writer of each value in the longest observed list. */
  readonly writers: readonly number[];
  /** The readers of each version, indexed by the length of the list that they saw. */
  readonly readers: readonly (readonly number[] | undefined)[];
  /** The committed writers whose appends were never observed. */
  readonly unseen: readonly number[];
}

/** A read that is invalid under any order of the transactions. */
export interface BadRead {
  readonly anomaly: AnomalyName;
  readonly transaction: number;
  readonly explanation: string;
}

interface KeyAccesses {
  readonly writerOf: Map<ListValue, number>;
  readonly reads: { transaction: number; seen: readonly ListValue[] }[];
}

export function versionsOf(
  history: readonly Transaction[],
): ReadonlyMap<string, KeyVersions> | BadRead {
  const keys = new Map<string, KeyAccesses>();
  /** For each transaction and key with several appends, the last appended value. */
  const lastOfWriter = new Map<string, ListValue>();
  for (const [transaction, operation] of history.entries()) {
    const accesses = accessesOf(operation);
    if (typeof accesses === 'string') {
      return { anomaly: 'internal inconsistency', transaction, explanation: accesses };
    }
    for (const { key, seen, appended } of accesses) {
      const keyAccesses: KeyAccesses = keys.get(key) ?? { writerOf: new Map(), reads: [] };
      keys.set(key, keyAccesses);
      for (const value of appended) keyAccesses.writerOf.set(value, transaction);
      if (appended.length > 1) lastOfWriter.set(`${transaction} ${key}`, appended.at(-1)!);
      if (seen !== undefined) keyAccesses.reads.push({ transaction, seen });
    }
  }
  const versions = new Map<string, KeyVersions>();
  for (const [name, key] of keys) {
    const keyVersions = versionsOfKey(name, key, history, lastOfWriter);
    if ('anomaly' in keyVersions) return keyVersions;
    versions.set(name, keyVersions);
  }
  return versions;
}

function versionsOfKey(
  name: string,
  { writerOf, reads }: KeyAccesses,
  history: readonly Transaction[],
  lastOfWriter: ReadonlyMap<string, ListValue>,
): KeyVersions | BadRead {
  const longest = reads.reduce<readonly ListValue[]>(
    (long, { seen }) => (seen.length > long.length ? seen : long),
    [],
  );
  const readers: number[][] = [];
  for (const { transaction, seen } of reads) {
    const badRead = (anomaly: AnomalyName, problem: string): BadRead => ({
      anomaly,
      transaction,
      explanation: `reads ${listText(seen)} of ${name}, ${problem}`,
    });
    const last = seen.at(-1);
    const unwrittenValue = seen.find((value) => !writerOf.has(value));
    if (unwrittenValue !== undefined) {
      return badRead('incompatible order', `and nobody has appended ${unwrittenValue}`);
    }
    const abortedValue = seen.find((value) => history[writerOf.get(value)!]!.outcome === 'notDone');
    if (abortedValue !== undefined)
      return badRead('aborted read', `and ${abortedValue} was taken back`);
    if (!isSameList(seen, longest.slice(0, seen.length)) || new Set(seen).size < seen.length) {
      return badRead('incompatible order', `and another one reads ${listText(longest)}`);
    }
    const writersLast =
      last === undefined ? undefined : lastOfWriter.get(`${writerOf.get(last)} ${name}`);
    if (writersLast !== undefined && writersLast !== last) {
      return badRead('intermediate read', `without ${writersLast} of the same transaction`);
    }
    (readers[seen.length] ??= []).push(transaction);
  }
  const writers = longest.map((value) => writerOf.get(value)!);
  const isSeen = new Set(longest);
  const unseen = [...writerOf]
    .filter(([value, writer]) => !isSeen.has(value) && history[writer]!.outcome === 'done')
    .map(([, writer]) => writer);
  return { writers, readers, unseen: [...new Set(unseen)] };
}
