/**
 * The lint rule `spawn-at-end`. XState stops the children of a machine that ends before it starts
 * the new ones, so a promise that the last step spawns never runs.
 */
import { linkDefinitionOf } from '../../machines/xstate/replicatedParts.js';
import { builtInActionTypes, isPromiseLogic } from '../../machines/xstate/xstateInternals.js';
import type { ChartState, ChartTransition } from '../chart.js';
import type { LintContext, Use } from './lintContext.js';

const remedy = 'invoke it in an earlier state, or spawn an instance() of raftchart that invokes it';

export function checkSpawns(context: LintContext): void {
  const { graph } = context;
  const isEnd = (id: string): boolean => {
    const [state, parent, grandparent] = graph.lineageOf(id);
    return state!.type === 'final' && parent?.type === 'compound' && grandparent === undefined;
  };
  const ends = ({ targets }: ChartTransition): boolean => targets.some(isEnd);
  const lastStates = graph.states.filter(({ transitions }) => transitions.some(ends));
  const isInside = (inner: ChartState, outer: ChartState): boolean =>
    graph.lineageOf(inner.id).includes(outer);
  const isInLastStep = ({ state, keys, transition }: Use): boolean => {
    if (transition !== undefined) return ends(transition);
    if (isEnd(state.id)) return true;
    return (
      keys![0] === 'exit' && lastStates.some((it) => isInside(it, state) || isInside(state, it))
    );
  };
  for (const state of graph.states) {
    for (const use of context.actionsOf(state).filter(isInLastStep)) {
      const { type, src } = context.resolve('actions', use.value) ?? {};
      const logic = type === builtInActionTypes.spawnChild && context.resolve('actors', src);
      if (isPromiseLogic(logic) && linkDefinitionOf(logic) === undefined)
        context.report('spawn-at-end', use, `the machine ends before this actor starts; ${remedy}`);
    }
  }
}
