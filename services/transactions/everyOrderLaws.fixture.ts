/** The invariants that the transaction model checker verifies. */
import type { GroupView } from './groupStates.fixture.js';

/** Returns the invariant that a state violates, if any. */
export function findViolation(
  { before, ended }: { readonly before: Readonly<Record<string, string>>; readonly ended: string },
  groups: readonly GroupView[],
  transactions: readonly (readonly number[])[],
): string | undefined {
  const texts: string[] = [];
  for (const { texts: groupTexts, owned } of groups)
    for (const shard of owned) texts[shard] = groupTexts[shard] ?? '';
  const precedes = new Map<string, Set<string>>();
  const addEdge = (operation: string, otherOperation: string) =>
    precedes.set(operation, (precedes.get(operation) ?? new Set()).add(otherOperation));
  for (const text of texts) {
    for (const [position, operation] of text.split('').entries()) {
      if (text.indexOf(operation) !== position) return 'applied twice';
      for (const otherOperation of text.slice(position + 1)) addEdge(operation, otherOperation);
    }
  }
  for (const [operation, earlier] of Object.entries(before))
    for (const otherOperation of earlier) addEdge(otherOperation, operation);
  if (hasCycle(precedes)) return 'not strictly serializable';
  if (!groups.every(({ isQuiescent: isFree }) => isFree)) return undefined;
  for (const [transactionIndex, shards] of transactions.entries()) {
    const appliedCount = shards.filter((shard) =>
      texts[shard]!.includes(`${transactionIndex}`),
    ).length;
    if (appliedCount > 0 && appliedCount < shards.length) return 'partially applied';
    if (appliedCount === 0 && ended.includes(`${transactionIndex}`)) return 'lost';
  }
  return undefined;
}

function hasCycle(precedes: ReadonlyMap<string, ReadonlySet<string>>): boolean {
  const onPath = new Set<string>();
  const finished = new Set<string>();
  const visit = (operation: string): boolean => {
    if (onPath.has(operation)) return true;
    if (finished.has(operation)) return false;
    onPath.add(operation);
    const isCyclic = [...(precedes.get(operation) ?? [])].some(visit);
    onPath.delete(operation);
    finished.add(operation);
    return isCyclic;
  };
  return [...precedes.keys()].some(visit);
}

/** Counts the states from which one of the `goals` is reachable. */
export function countReaching(
  predecessors: readonly (readonly number[])[],
  goals: readonly number[],
): number {
  const reached = new Set(goals);
  const work = [...goals];
  for (let state = work.pop(); state !== undefined; state = work.pop()) {
    for (const before of predecessors[state]!) {
      if (reached.has(before)) continue;
      reached.add(before);
      work.push(before);
    }
  }
  return reached.size;
}
