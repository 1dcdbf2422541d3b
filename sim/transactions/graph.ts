/**
 * The dependency graph of a history: write, read, anti- and real-time dependencies. Edges are in
 * flat arrays, because a history may have hundreds of thousands of transactions.
 *
 * Two kinds of auxiliary nodes keep the graph small. A chain of completion nodes orders every
 * transaction after all that ended before it began. One node per key links the readers of its last
 * observed version to the writers whose appends were never observed.
 */
import { isDone } from '../linearizability/operation.js';
import type { Why } from './anomaly.js';
import type { Transaction } from './transaction.js';
import type { KeyVersions } from './versions.js';

/** Edge kinds as bits, so that a search can select several. */
export const edgeKind: Readonly<Record<Why, number>> = {
  'written over': 1,
  read: 2,
  'not seen': 4,
  time: 8,
};
/** Marks an edge that leaves an auxiliary node. */
const passage = 16;

export interface Graph {
  /** The number of transactions. They are the first nodes, in history order. */
  readonly transactions: number;
  readonly nodes: number;
  /** The edges of node `n` have the indexes from `starts[n]` up to `starts[n + 1]`. */
  readonly starts: Int32Array;
  readonly targets: Int32Array;
  readonly kinds: Uint8Array;
  /** For each edge, the index of its key in `keys`, or -1. */
  readonly about: Int32Array;
  readonly keys: readonly string[];
}

export const isPassage = (kind: number): boolean => (kind & passage) !== 0;

class Edges {
  readonly from: number[] = [];
  readonly to: number[] = [];
  readonly kinds: number[] = [];
  readonly about: number[] = [];

  add(from: number, to: number, kind: number, about: number): void {
    if (from === to) return;
    this.from.push(from);
    this.to.push(to);
    this.kinds.push(kind);
    this.about.push(about);
  }
}

export function graphOf(
  history: readonly Transaction[],
  versions: ReadonlyMap<string, KeyVersions>,
): Graph {
  const edges = new Edges();
  const keys = [...versions.keys()];
  let nodes = history.length;
  for (const [about, key] of keys.entries()) {
    addVersions(edges, versions.get(key)!, about, nodes);
    nodes++;
  }
  nodes = addTime(edges, history, nodes);
  return { transactions: history.length, nodes, keys, ...packed(edges, nodes) };
}

/** Adds one key's dependencies. `end` is the auxiliary node after its last observed version. */
function addVersions(edges: Edges, versions: KeyVersions, about: number, end: number): void {
  const { writers, readers, unseen } = versions;
  for (const [place, writer] of writers.entries()) {
    const next = writers[place + 1];
    if (next !== undefined) edges.add(writer, next, edgeKind['written over'], about);
    for (const reader of readers[place + 1] ?? []) edges.add(writer, reader, edgeKind.read, about);
  }
  const last = writers.at(-1);
  // A reader that is also an unobserved writer must not precede itself.
  const isUnseen = new Set(unseen);
  if (unseen.length > 0 && last !== undefined) {
    edges.add(last, end, edgeKind['written over'], about);
  }
  for (const writer of unseen) edges.add(end, writer, passage, about);
  for (const [place, all] of readers.entries()) {
    const next = writers[place] ?? (unseen.length > 0 ? end : undefined);
    if (next === undefined) continue;
    for (const reader of all ?? []) {
      if (next !== end || !isUnseen.has(reader)) {
        edges.add(reader, next, edgeKind['not seen'], about);
      }
    }
  }
}

/** Adds the real-time edges, and returns the new node count. */
function addTime(edges: Edges, history: readonly Transaction[], first: number): number {
  const ended = history.flatMap((one, place) => (isDone(one) ? [place] : []));
  ended.sort((a, b) => history[a]!.returned! - history[b]!.returned!);
  const begun = history
    .map((_, place) => place)
    .sort((a, b) => history[a]!.called - history[b]!.called);
  let at = 0;
  for (const place of begun) {
    while (at < ended.length && history[ended[at]!]!.returned! < history[place]!.called) {
      edges.add(ended[at]!, first + at, edgeKind.time, -1);
      if (at > 0) edges.add(first + at - 1, first + at, passage | edgeKind.time, -1);
      at++;
    }
    if (at > 0) edges.add(first + at - 1, place, passage | edgeKind.time, -1);
  }
  return first + at;
}

/** Converts the edge list into compressed sparse rows. */
function packed({ from, to, kinds, about }: Edges, nodes: number) {
  const starts = new Int32Array(nodes + 1);
  for (const node of from) starts[node + 1]!++;
  for (let node = 0; node < nodes; node++) starts[node + 1]! += starts[node]!;
  const next = starts.slice();
  const [targets, abouts] = [new Int32Array(from.length), new Int32Array(from.length)];
  const kindOf = new Uint8Array(from.length);
  for (const [edge, node] of from.entries()) {
    const place = next[node]!++;
    targets[place] = to[edge]!;
    kindOf[place] = kinds[edge]!;
    abouts[place] = about[edge]!;
  }
  return { starts, targets, kinds: kindOf, about: abouts };
}
