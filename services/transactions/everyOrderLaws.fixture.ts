/** The invariants that the transaction model checker verifies. */
import type { Looked } from './groupStates.fixture.js';

/** Returns the invariant that a state violates, if any. */
export function wrongIn(
  { before, ended }: { readonly before: Readonly<Record<string, string>>; readonly ended: string },
  groups: readonly Looked[],
  transactions: readonly (readonly number[])[],
): string | undefined {
  const texts: string[] = [];
  for (const { texts: held, owned } of groups)
    for (const shard of owned) texts[shard] = held[shard] ?? '';
  const after = new Map<string, Set<string>>();
  const link = (one: string, other: string) =>
    after.set(one, (after.get(one) ?? new Set()).add(other));
  for (const text of texts) {
    for (const [place, one] of text.split('').entries()) {
      if (text.indexOf(one) !== place) return 'applied twice';
      for (const other of text.slice(place + 1)) link(one, other);
    }
  }
  for (const [one, earlier] of Object.entries(before))
    for (const other of earlier) link(other, one);
  if (hasCycle(after)) return 'not strictly serializable';
  if (!groups.every(({ isFree }) => isFree)) return undefined;
  for (const [t, shards] of transactions.entries()) {
    const has = shards.filter((shard) => texts[shard]!.includes(`${t}`)).length;
    if (has > 0 && has < shards.length) return 'partially applied';
    if (has === 0 && ended.includes(`${t}`)) return 'lost';
  }
  return undefined;
}

function hasCycle(after: ReadonlyMap<string, ReadonlySet<string>>): boolean {
  const open = new Set<string>();
  const over = new Set<string>();
  const follow = (one: string): boolean => {
    if (open.has(one)) return true;
    if (over.has(one)) return false;
    open.add(one);
    const isCyclic = [...(after.get(one) ?? [])].some(follow);
    open.delete(one);
    over.add(one);
    return isCyclic;
  };
  return [...after.keys()].some(follow);
}

/** Counts the states from which one of the `goals` is reachable. */
export function reaching(
  comesFrom: readonly (readonly number[])[],
  goals: readonly number[],
): number {
  const found = new Set(goals);
  const work = [...goals];
  for (let at = work.pop(); at !== undefined; at = work.pop()) {
    for (const before of comesFrom[at]!) {
      if (found.has(before)) continue;
      found.add(before);
      work.push(before);
    }
  }
  return found.size;
}
