/**
 * The dependency graph of a history: write, read, anti- and real-time dependencies. Edges are in
 * flat arrays, because a history may have hundreds of thousands of transactions.
 *
 * Two kinds of auxiliary nodes keep the graph small. A chain of completion nodes orders every
 * transaction after all that ended before it began. One node per key links the readers of its last
 * observed version to the writers whose appends were never observed.
 */
import { isDone } from '../linearizability/operation.js';
import type { DependencyKind } from './anomaly.js';
import type { Transaction } from './transaction.js';
import type { KeyVersions } from './versions.js';

/** Edge kinds as bits, so that a search can select several. */
export const edgeKind: Readonly<Record<DependencyKind, number>> = {
  'written over': 1,
  read: 2,
  'not seen': 4,
  time: 8,
};
/** Marks an edge that leaves an auxiliary node. */
const auxiliaryEdge = 16;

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

export const isAuxiliaryEdge = (kind: number): boolean => (kind & auxiliaryEdge) !== 0;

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
  let nodes = history.length;
  for (const [keyIndex, key] of keys.entries()) {
    addVersions(edges, versions.get(key)!, keyIndex, nodes);
    nodes++;
  }
  nodes = addTime(edges, history, nodes);
  return { transactions: history.length, nodes, keys, ...toSparseRows(edges, nodes) };
}

/** Adds one key's dependencies. `end` is the auxiliary node after its last observed version. */
function addVersions(edges: Edges, versions: KeyVersions, keyIndex: number, end: number): void {
  const { writers, readers, unseen } = versions;
  for (const [index, writer] of writers.entries()) {
    const next = writers[index + 1];
    if (next !== undefined) edges.add(writer, next, edgeKind['written over'], keyIndex);
    for (const reader of readers[index + 1] ?? [])
      edges.add(writer, reader, edgeKind.read, keyIndex);
  }
  const last = writers.at(-1);
  // A reader that is also an unobserved writer must not precede itself.
  const isUnseen = new Set(unseen);
  if (unseen.length > 0 && last !== undefined) {
    edges.add(last, end, edgeKind['written over'], keyIndex);
  }
  for (const writer of unseen) edges.add(end, writer, auxiliaryEdge, keyIndex);
  for (const [index, versionReaders] of readers.entries()) {
    const next = writers[index] ?? (unseen.length > 0 ? end : undefined);
    if (next === undefined) continue;
    for (const reader of versionReaders ?? []) {
      if (next !== end || !isUnseen.has(reader)) {
        edges.add(reader, next, edgeKind['not seen'], keyIndex);
      }
    }
  }
}

/** Adds the real-time edges, and returns the new node count. */
function addTime(edges: Edges, history: readonly Transaction[], first: number): number {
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
      edges.add(byEndTime[endedCount]!, first + endedCount, edgeKind.time, -1);
      if (endedCount > 0)
        edges.add(first + endedCount - 1, first + endedCount, auxiliaryEdge | edgeKind.time, -1);
      endedCount++;
    }
    if (endedCount > 0) edges.add(first + endedCount - 1, index, auxiliaryEdge | edgeKind.time, -1);
  }
  return first + endedCount;
}

function toSparseRows({ from, to, kinds, keyIndexes }: Edges, nodes: number) {
  const starts = new Int32Array(nodes + 1);
  for (const node of from) starts[node + 1]!++;
  for (let node = 0; node < nodes; node++) starts[node + 1]! += starts[node]!;
  const next = starts.slice();
  const [targets, packedKeyIndexes] = [new Int32Array(from.length), new Int32Array(from.length)];
  const kindOf = new Uint8Array(from.length);
  for (const [edge, node] of from.entries()) {
    const index = next[node]!++;
    targets[index] = to[edge]!;
    kindOf[index] = kinds[edge]!;
    packedKeyIndexes[index] = keyIndexes[edge]!;
  }
  return { starts, targets, kinds: kindOf, keyIndexes: packedKeyIndexes };
}
