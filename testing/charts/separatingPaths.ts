/**
 * Verifies the state after each transition with separating sequences, as in the W method.
 *
 * `check` often sees the state value but not the context, so a wrong counter passes its check. A
 * separating sequence of two states is a shortest sequence of moves after which their values
 * differ. After each transition, a path continues with each sequence that separates the target
 * from a state with the same value. A system that is in that other state then fails a check.
 */
import {
  type Edge,
  type ExploredPaths,
  type ExploreModelOptions,
  type ModelPath,
  possibleMoves,
  tryMove,
} from './explore.js';
import { jsonText } from './formatState.js';

type Graph = ExploredPaths['graph'];
/** Moves, as positions in the lists of `possibleMoves`. */
type Sequence = readonly number[];

/** The most states from which one state is separated. The ones found nearest to it are chosen. */
const rivalsMax = 8;
/** The most pairs of states that the search for one sequence visits. */
const visitedPairsMax = 200;

/** Continues each of `edges` that takes a transition, until the paths have `stepsMax` steps. */
export function separatingPaths(
  search: ExploreModelOptions,
  graph: Graph,
  edges: readonly Edge[],
  stepsMax: number,
): readonly ModelPath[] {
  const sequencesOf = sequenceFinder(graph);
  const paths: ModelPath[] = [];
  let stepCount = 0;
  for (const { path, target } of edges) {
    if (stepCount >= stepsMax) break;
    if (path.steps.at(-1)!.lines.length === 0) continue;
    for (const sequence of sequencesOf(target)) {
      const steps = [...path.steps];
      for (const position of sequence) {
        const move = possibleMoves(search.model, steps.at(-1)!, search.events)[position];
        const step = move && tryMove(steps.at(-1)!, move);
        if (step === undefined) break;
        steps.push(step);
      }
      paths.push({ initial: path.initial, steps });
      stepCount += steps.length;
    }
  }
  return paths;
}

/** Returns a function that finds the separating sequences of a state, given its key. */
function sequenceFinder(graph: Graph): (key: string) => readonly Sequence[] {
  const values = new Map<string, string>();
  const moveNames = new Map<Edge, string>();
  for (const edge of [...graph.values()].flat()) {
    const { snapshot, event } = edge.path.steps.at(-1)!;
    values.set(edge.target, `${snapshot.status} ${JSON.stringify(snapshot.value)}`);
    moveNames.set(edge, jsonText(event));
  }

  function separate(first: string, second: string): Sequence | undefined {
    const queue = [{ own: first, other: second, sequence: [] as Sequence }];
    const visited = new Set<string>();
    for (const { own, other, sequence } of queue) {
      const otherEdges = new Map(graph.get(other)?.map((edge) => [moveNames.get(edge), edge]));
      for (const [position, edge] of (graph.get(own) ?? []).entries()) {
        const rival = otherEdges.get(moveNames.get(edge))?.target;
        if (rival === undefined || rival === edge.target) continue;
        if (values.get(rival) !== values.get(edge.target)) return [...sequence, position];
        const pair = `${edge.target}\n${rival}`;
        if (visited.has(pair) || visited.size === visitedPairsMax) continue;
        visited.add(pair);
        queue.push({ own: edge.target, other: rival, sequence: [...sequence, position] });
      }
    }
    return undefined;
  }

  const found = new Map<string, readonly Sequence[]>();
  return (key) => {
    if (!found.has(key)) {
      const alike = [...graph.keys()].filter((other) => values.get(other) === values.get(key));
      const from = Math.max(0, alike.indexOf(key) - rivalsMax / 2);
      const rivals = alike.slice(from, from + rivalsMax + 1).filter((other) => other !== key);
      const sequences = rivals.map((rival) => separate(key, rival));
      found.set(key, withoutPrefixes(sequences.filter((sequence) => sequence !== undefined)));
    }
    return found.get(key)!;
  };
}

/** Drops each sequence that a longer one begins with, and those that the paths for pairs cover. */
function withoutPrefixes(sequences: readonly Sequence[]): readonly Sequence[] {
  const kept: Sequence[] = [];
  for (const sequence of sequences.toSorted((a, b) => b.length - a.length)) {
    const isPrefix = kept.some((longer) => sequence.every((move, i) => move === longer[i]));
    if (sequence.length > 1 && !isPrefix) kept.push(sequence);
  }
  return kept;
}
