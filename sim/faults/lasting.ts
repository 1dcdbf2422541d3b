/** Helpers for tracking sets of overlapping faults. */

/** Called when a fault has had an effect on the run. */
export type Mattered = () => void;

/** Adds `fault` to `active` until it heals. Calls `onAllHealed` when the set becomes empty. */
export function lasting<T>(all: Set<T>, one: T, over: () => void): () => void {
  all.add(one);
  return () => {
    if (all.delete(one) && all.size === 0) over();
  };
}

/** Like `addActiveFault` for a callback, which is wrapped so that equal callbacks stay distinct. */
export function telling(all: Set<Mattered>, mattered: Mattered, over: () => void): () => void {
  return lasting(all, () => mattered(), over);
}

/**
 * Adds a one-shot hook that starts a fault. Healing removes the hook, or ends the fault if it ran.
 */
export function once(due: Set<() => void>, happen: () => () => void): () => void {
  let heal = () => {};
  const begin = () => {
    due.delete(begin);
    heal = happen();
  };
  due.add(begin);
  return () => {
    due.delete(begin);
    heal();
  };
}

export function tell(all: ReadonlySet<Mattered>): void {
  for (const mattered of all) mattered();
}
