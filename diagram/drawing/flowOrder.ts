/**
 * Sorts sibling states in the order of their flow. A depth-first search from the initial state
 * finds the arrows that return to an earlier state. The order is topological for all other arrows,
 * and follows the source where they leave a choice.
 */

/** An arrow between siblings. A source that is no sibling stands for an entry from outside. */
export interface Link {
  readonly from: string | undefined;
  readonly to: string;
}

/** `ids` are in source order. The result starts with `initial`. */
export function flowOrder(
  ids: readonly string[],
  links: readonly Link[],
  initial: string,
): readonly string[] {
  const indexes = new Map<string | undefined, number>(ids.map((id, i) => [id, i]));
  const successors = new Map<string | undefined, string[]>(ids.map((id) => [id, []]));
  const entries: string[] = [];
  const sorted = links
    .filter(({ from, to }) => from !== to && indexes.has(to))
    .sort((a, b) => indexes.get(a.to)! - indexes.get(b.to)!);
  for (const { from, to } of sorted) (successors.get(from) ?? entries).push(to);

  const predecessors = new Map<string, string[]>(ids.map((id) => [id, []]));
  /** For each visited state, the number of the search that found it. */
  const searches = new Map<string, number>();
  for (const [search, start] of [initial, ...entries, ...ids].entries()) {
    if (searches.has(start) || !indexes.has(start)) continue;
    const path: (readonly [id: string, remaining: string[]])[] = [];
    const enter = (id: string): void => {
      searches.set(id, search);
      path.push([id, successors.get(id)!.toReversed()]);
    };
    for (enter(start); path.length > 0;) {
      const [id, remaining] = path.at(-1)!;
      const next = remaining.pop();
      if (next === undefined) path.pop();
      else if (next !== initial && !path.some(([earlier]) => earlier === next)) {
        if (!searches.has(next)) enter(next);
        // An arrow into the flow of an earlier search is a return too, unless the flow ends there.
        if (searches.get(next) === search || successors.get(next)!.length === 0)
          predecessors.get(next)!.push(id);
      }
    }
  }

  const waiting = ids.toSorted((a, b) => searches.get(a)! - searches.get(b)!);
  const order = new Set<string>();
  const isReady = (id: string) => predecessors.get(id)!.every((other) => order.has(other));
  while (waiting.length > 0) order.add(waiting.splice(waiting.findIndex(isReady), 1)[0]!);
  return [...order];
}
