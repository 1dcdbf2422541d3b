/**
 * Checks list-append histories for strict serializability: each transaction must appear to take
 * effect atomically, between its start and its end. A violation is reported as a named anomaly,
 * with a dependency cycle as its witness.
 *
 * The lists reveal the order of the appends, so the checker builds a dependency graph and does not
 * have to search over possible orders.
 */
import type { AnomalyName, DependencyKind, TransactionVerdict, WitnessStep } from './anomaly.js';
import { type CycleStep, findComponents, shortestCycle } from './cycles.js';
import { edgeKind, type Graph, graphOf, isAuxiliaryEdge, versionsOf } from './graph.js';
import type { Transaction } from './transaction.js';

const { 'written over': ww, read: wr, 'not seen': rw, time } = edgeKind;

/**
 * The classes of dependency cycles, most severe first. `first` is the bit mask of the edge kinds
 * allowed for a cycle's first edge, and `rest` is the mask for its other edges.
 */
const cycleClasses: readonly {
  readonly first: number;
  readonly rest: number;
  readonly nameOf: (cycle: readonly WitnessStep[]) => AnomalyName;
}[] = [
  { first: ww, rest: ww, nameOf: () => 'dirty write' },
  { first: ww | wr, rest: ww | wr, nameOf: () => 'circular information flow' },
  { first: rw, rest: ww | wr, nameOf: classifySingleAntiDependency },
  { first: rw, rest: ww | wr | rw, nameOf: classifyAntiDependencies },
  { first: ww | wr, rest: ww | wr | time, nameOf: () => 'order against time' },
  { first: rw, rest: ww | wr | rw | time, nameOf: () => 'stale read' },
];

/** Checks a history of list-append transactions for strict serializability. */
export function checkTransactions(history: readonly Transaction[]): TransactionVerdict {
  const versions = versionsOf(history);
  if ('anomaly' in versions) {
    const { anomaly, transaction, explanation } = versions;
    const line = `${transactionName(history, transaction)} ${explanation}`;
    return { verdict: 'violated', anomaly, explanation: line, witness: [] };
  }
  const graph = graphOf(history, versions);
  const hasCycle = findComponents(graph, ww | wr | rw | time).some((component) => component >= 0);
  if (!hasCycle) return { verdict: 'strictlySerializable' };
  for (const { first, rest, nameOf } of cycleClasses) {
    const cycle = shortestCycle(graph, first, rest);
    if (cycle === undefined) continue;
    const witness = witnessOf(graph, cycle);
    const anomaly = nameOf(witness);
    return { verdict: 'violated', anomaly, explanation: explainCycle(history, witness), witness };
  }
  return { verdict: 'strictlySerializable' };
}

function classifySingleAntiDependency(cycle: readonly WitnessStep[]): AnomalyName {
  const [first, second] = cycle;
  const isLostUpdate =
    cycle.length === 2 && second!.why === 'written over' && first!.key === second!.key;
  return isLostUpdate ? 'lost update' : 'read skew';
}

function classifyAntiDependencies(cycle: readonly WitnessStep[]): AnomalyName {
  const antiDependencyCount = cycle.filter(({ why }) => why === 'not seen').length;
  if (cycle.length === 2 && antiDependencyCount === 2) return 'write skew';
  const isLongFork =
    antiDependencyCount === 2 &&
    cycle.length === 4 &&
    cycle.every(({ why }, i) => why !== cycle[(i + 1) % 4]!.why);
  return isLongFork ? 'long fork' : 'anti-dependency cycle';
}

function witnessOf(graph: Graph, cycle: readonly CycleStep[]): readonly WitnessStep[] {
  return cycle.flatMap(({ node, edge }): WitnessStep[] => {
    if (node >= graph.transactions) return [];
    const why = dependencyOf(graph.kinds[edge]!);
    const key = graph.keys[graph.keyIndexes[edge]!];
    return [{ transaction: node, why, ...(key === undefined ? {} : { key }) }];
  });
}

function dependencyOf(kind: number): DependencyKind {
  const entry = Object.entries(edgeKind).find(([, bit]) => !isAuxiliaryEdge(kind) && kind === bit);
  return entry![0] as DependencyKind;
}

const dependencyReasons: Readonly<Record<DependencyKind, (other: string, key: string) => string>> =
  {
    'written over': (other, key) => `${other} appended to ${key} after it`,
    read: (other, key) => `${other} saw what it appended to ${key}`,
    'not seen': (other, key) => `${other} appended to ${key} what it did not see`,
    time: (other) => `${other} began after it had ended`,
  };

function explainCycle(history: readonly Transaction[], witness: readonly WitnessStep[]): string {
  const lines = witness.map(({ transaction, why, key = '' }, i) => {
    const other = witness[(i + 1) % witness.length]!.transaction;
    const reason = dependencyReasons[why](transactionName(history, other), key);
    return `${transactionName(history, transaction)} comes first, since ${reason}`;
  });
  return lines.join('; but ');
}

/** Names a transaction by its 1-based position in the history. */
function transactionName(history: readonly Transaction[], index: number): string {
  return `transaction ${index + 1} of client ${history[index]!.client}`;
}
