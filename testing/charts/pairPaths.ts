/**
 * Generates paths that cover pairs of consecutive steps (transition-pair, or 1-switch, coverage).
 *
 * `check` sees only a part of a system's state, so a step can pass its check and still leave the
 * system broken, as in a turnstile that jams after a push. Continuing with each possible step shows
 * that. One path covers many pairs: it greedily takes a move that forms a new pair, and otherwise
 * the least used transition. A pair of two ignored events is left out.
 */
import {
  type Edge,
  type ExploredPaths,
  type ExploreModelOptions,
  type ModelPath,
  type PathStep,
  possibleMoves,
  searchKey,
  tryMove,
} from './explore.js';

/** The most steps that a path adds to the shortest path that it starts with. */
const addedStepsMax = 24;

/** A path ends after this many steps without a new pair. */
const idleStepsMax = 3;

const lastStep = ({ path }: Edge): PathStep => path.steps.at(-1)!;
const takesTransition = (edge: Edge): boolean => lastStep(edge).lines.length > 0;

/** Covers the pairs that begin with one of `firsts`, until the paths have `stepsMax` steps. */
export function pairPaths(
  search: ExploreModelOptions,
  graph: ExploredPaths['graph'],
  firsts: readonly Edge[],
  stepsMax: number,
): { readonly paths: readonly ModelPath[]; readonly taken: number; readonly total: number } {
  const successors = (edge: Edge) => graph.get(edge.target) ?? [];
  /** For each edge, the edges that have yet to follow it. */
  const open = new Map<Edge, Set<Edge>>();
  let [total, taken, stepCount] = [0, 0, 0];
  for (const first of firsts) {
    const seconds = successors(first).filter((e) => takesTransition(first) || takesTransition(e));
    open.set(first, new Set(seconds));
    total += seconds.length;
  }
  const uses = new Map<Edge, number>();
  const isDeadEnd = (edge: Edge) => !successors(edge).some(takesTransition);
  const rank = (edge: Edge) => (uses.get(edge) ?? 0) + (isDeadEnd(edge) ? stepsMax : 0);
  const best = (edges: readonly Edge[]) =>
    edges.reduce((a, b) => (rank(b) < rank(a) ? b : a), edges[0]!) as Edge | undefined;

  const walk = (first: Edge): ModelPath => {
    const steps = [...first.path.steps];
    let edge = first;
    for (let added = 0, idle = 0; added < addedStepsMax && idle < idleStepsMax; added++) {
      const seconds = open.get(edge) ?? new Set<Edge>();
      const next = best(seconds.size > 0 ? [...seconds] : successors(edge).filter(takesTransition));
      if (next === undefined) break;
      const isNew = seconds.delete(next);
      // Under an abstraction this state may differ from the explored one, so the model steps again.
      const state = steps.at(-1)!;
      const move = possibleMoves(search.model, state, search.events)[
        successors(edge).indexOf(next)
      ];
      const step = move && tryMove(state, move);
      if (step === undefined) break;
      steps.push(step);
      uses.set(next, (uses.get(next) ?? 0) + 1);
      if (isNew) taken++;
      idle = isNew ? 0 : idle + 1;
      const target = searchKey(step, search);
      edge = target === next.target ? next : { ...next, target };
    }
    return { initial: first.path.initial, steps };
  };

  const paths: ModelPath[] = [];
  // Transitions come first, and each edge gets one path in a round, in case the budget runs out.
  let waiting = firsts.toSorted((a, b) => Number(takesTransition(b)) - Number(takesTransition(a)));
  while (waiting.length > 0 && stepCount < stepsMax) {
    for (const first of waiting) {
      if (open.get(first)!.size === 0 || stepCount >= stepsMax) continue;
      const path = walk(first);
      if (path.steps.length === first.path.steps.length) continue;
      paths.push(path);
      stepCount += path.steps.length;
    }
    waiting = waiting.filter((first) => open.get(first)!.size > 0);
  }
  return { paths, taken, total };
}
