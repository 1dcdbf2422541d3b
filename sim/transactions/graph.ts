/**
 * The dependency graph of a history: write, read, anti- and real-time dependencies. Edges are in
 * flat arrays, because a history may have hundreds of thousands of transactions.
 *
 * Two kinds of auxiliary nodes keep the graph small. A chain of completion nodes orders each
 * transaction after all transactions that ended before its start. Each key also has one node, which
 * links the readers of the key's last observed version to the writers whose appends were never
 * observed.
 */

import { isSameList } from '../../machines/basics/arrays.js';
import { isDone } from '../linearizability/operation.js';
import type { AnomalyName, DependencyKind } from './anomaly.js';
import { accessesOf, type ListValue, listText, type Transaction } from './transaction.js';

/** Edge kinds as bits, so that a search can select several. */
export const edgeKind: Readonly<Record<DependencyKind, number>> = {
  'written over': 1,
  read: 2,
  'not seen': 4,
  time: 8,
};
/** The flag for an edge that starts at an auxiliary node, which represents no transaction. */
const auxiliaryEdgeFlag = 16;

export interface Graph {
  /** The number of transactions. They are the first nodes, in history order. */
  readonly transactions: number;
  readonly nodes: number;
  /** The edges of node `n` have the indexes from `starts[n]` up to `starts[n + 1]`. */
  readonly starts: Int32Array;
  readonly targets: Int32Array;
  readonly kinds: Uint8Array;
  /** For each edge, the index of its key in `keys`, or -1. */
  readonly keyIndexes: Int32Array;
  readonly keys: readonly string[];
}

export const isAuxiliaryEdge = (kind: number): boolean => (kind & auxiliaryEdgeFlag) !== 0;

class Edges {
  readonly from: number[] = [];
  readonly to: number[] = [];
  readonly kinds: number[] = [];
  readonly keyIndexes: number[] = [];

  add(from: number, to: number, kind: number, keyIndex: number): void {
    if (from === to) return;
    this.from.push(from);
    this.to.push(to);
    this.kinds.push(kind);
    this.keyIndexes.push(keyIndex);
  }
}

export function graphOf(
  history: readonly Transaction[],
  versions: ReadonlyMap<string, KeyVersions>,
): Graph {
  const edges = new Edges();
  const keys = [...versions.keys()];
  let nodeCount = history.length;
  for (const [keyIndex, key] of keys.entries()) {
    addKeyEdges(edges, versions.get(key)!, keyIndex, nodeCount);
    nodeCount++;
  }
  nodeCount = addRealTimeEdges(edges, history, nodeCount);
  return {
    transactions: history.length,
    nodes: nodeCount,
    keys,
    ...toSparseRows(edges, nodeCount),
  };
}

/**
 * Adds the dependency edges for one key. `end` is an auxiliary node that represents the time after
 * the key's last observed version.
 */
function addKeyEdges(edges: Edges, versions: KeyVersions, keyIndex: number, end: number): void {
  const { writers, readers, unseen } = versions;
  for (const [index, writer] of writers.entries()) {
    const next = writers[index + 1];
    if (next !== undefined) edges.add(writer, next, edgeKind['written over'], keyIndex);
    for (const reader of readers[index + 1] ?? [])
      edges.add(writer, reader, edgeKind.read, keyIndex);
  }
  const last = writers.at(-1);
  // The writers whose appends no read saw. A writer that also read the key must not reach itself.
  const unseenWriters = new Set(unseen);
  if (unseen.length > 0 && last !== undefined) {
    edges.add(last, end, edgeKind['written over'], keyIndex);
  }
  for (const writer of unseen) edges.add(end, writer, auxiliaryEdgeFlag, keyIndex);
  for (const [index, versionReaders] of readers.entries()) {
    const next = writers[index] ?? (unseen.length > 0 ? end : undefined);
    if (next === undefined) continue;
    for (const reader of versionReaders ?? []) {
      if (next !== end || !unseenWriters.has(reader)) {
        edges.add(reader, next, edgeKind['not seen'], keyIndex);
      }
    }
  }
}

/**
 * Adds the real-time order edges, using auxiliary nodes numbered from `firstNewNode`. Returns the
 * new node count.
 */
function addRealTimeEdges(
  edges: Edges,
  history: readonly Transaction[],
  firstNewNode: number,
): number {
  const byEndTime = history.flatMap((transaction, index) => (isDone(transaction) ? [index] : []));
  byEndTime.sort((a, b) => history[a]!.returned! - history[b]!.returned!);
  const byStartTime = history
    .map((_, index) => index)
    .sort((a, b) => history[a]!.called - history[b]!.called);
  let endedCount = 0;
  for (const index of byStartTime) {
    while (
      endedCount < byEndTime.length &&
      history[byEndTime[endedCount]!]!.returned! < history[index]!.called
    ) {
      edges.add(byEndTime[endedCount]!, firstNewNode + endedCount, edgeKind.time, -1);
      if (endedCount > 0)
        edges.add(
          firstNewNode + endedCount - 1,
          firstNewNode + endedCount,
          auxiliaryEdgeFlag | edgeKind.time,
          -1,
        );
      endedCount++;
    }
    if (endedCount > 0)
      edges.add(firstNewNode + endedCount - 1, index, auxiliaryEdgeFlag | edgeKind.time, -1);
  }
  return firstNewNode + endedCount;
}

function toSparseRows({ from, to, kinds, keyIndexes }: Edges, nodes: number) {
  const starts = new Int32Array(nodes + 1);
  for (const node of from) starts[node + 1]!++;
  for (let node = 0; node < nodes; node++) starts[node + 1]! += starts[node]!;
  const next = starts.slice();
  const [targets, packedKeyIndexes] = [new Int32Array(from.length), new Int32Array(from.length)];
  const edgeKinds = new Uint8Array(from.length);
  for (const [edge, node] of from.entries()) {
    const index = next[node]!++;
    targets[index] = to[edge]!;
    edgeKinds[index] = kinds[edge]!;
    packedKeyIndexes[index] = keyIndexes[edge]!;
  }
  return { starts, targets, kinds: edgeKinds, keyIndexes: packedKeyIndexes };
}

/** The version history of one key. Transactions are identified by their history index. */
export interface KeyVersions {
  /** The writer of each value in the longest observed list. */
  readonly writers: readonly number[];
  /** The readers of each version, indexed by the length of the list that they saw. */
  readonly readers: readonly (readonly number[] | undefined)[];
  /** The committed transactions whose appends to this key no read has observed. */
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
  /** A transaction's last append to a key, recorded only if it appended more than once. */
  const lastValueByWriter = new Map<string, ListValue>();
  for (const [transaction, operation] of history.entries()) {
    const accesses = accessesOf(operation);
    if (typeof accesses === 'string') {
      return { anomaly: 'internal inconsistency', transaction, explanation: accesses };
    }
    for (const { key, seen, appended } of accesses) {
      const keyAccesses: KeyAccesses = keys.get(key) ?? { writerOf: new Map(), reads: [] };
      keys.set(key, keyAccesses);
      for (const value of appended) keyAccesses.writerOf.set(value, transaction);
      if (appended.length > 1) lastValueByWriter.set(`${transaction} ${key}`, appended.at(-1)!);
      if (seen !== undefined) keyAccesses.reads.push({ transaction, seen });
    }
  }
  const versions = new Map<string, KeyVersions>();
  for (const [name, key] of keys) {
    const keyVersions = versionsOfKey(name, key, history, lastValueByWriter);
    if ('anomaly' in keyVersions) return keyVersions;
    versions.set(name, keyVersions);
  }
  return versions;
}

function versionsOfKey(
  name: string,
  { writerOf, reads }: KeyAccesses,
  history: readonly Transaction[],
  lastValueByWriter: ReadonlyMap<string, ListValue>,
): KeyVersions | BadRead {
  const longestList = reads.reduce<readonly ListValue[]>(
    (longestSoFar, { seen }) => (seen.length > longestSoFar.length ? seen : longestSoFar),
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
    if (!isSameList(seen, longestList.slice(0, seen.length)) || new Set(seen).size < seen.length) {
      return badRead('incompatible order', `and another one reads ${listText(longestList)}`);
    }
    const writersLastValue =
      last === undefined ? undefined : lastValueByWriter.get(`${writerOf.get(last)} ${name}`);
    if (writersLastValue !== undefined && writersLastValue !== last) {
      return badRead('intermediate read', `without ${writersLastValue} of the same transaction`);
    }
    (readers[seen.length] ??= []).push(transaction);
  }
  const writers = longestList.map((value) => writerOf.get(value)!);
  const seenValues = new Set(longestList);
  const unseen = [...writerOf]
    .filter(([value, writer]) => !seenValues.has(value) && history[writer]!.outcome === 'done')
    .map(([, writer]) => writer);
  return { writers, readers, unseen: [...new Set(unseen)] };
}
