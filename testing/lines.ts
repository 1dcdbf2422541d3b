/** Names the transitions of a chart. */
import type { AnyStateMachine, AnyTransitionDefinition } from 'xstate';

type StateNode = AnyStateMachine['root'];

/**
 * Returns every transition of a machine with its name, in chart order. The name consists of state,
 * event and position, as in `open: pay line 1`; diagrams use the same names. If two states share a
 * key, the state's id is used, as in `order.open: pay line 1`.
 */
export function transitionNames(
  machine: AnyStateMachine,
): ReadonlyMap<AnyTransitionDefinition, string> {
  const states = statesIn(machine.root);
  const nameOf = ({ key, id }: StateNode) =>
    states.filter((other) => other.key === key).length > 1 ? id : key;
  return new Map(states.flatMap((state) => namedTransitionsIn(state, nameOf(state))));
}

function statesIn(state: StateNode): readonly StateNode[] {
  return [state, ...Object.values(state.states as Record<string, StateNode>).flatMap(statesIn)];
}

function namedTransitionsIn({ transitions, always = [] }: StateNode, name: string) {
  return [...transitions, ['always', always] as const].flatMap(([event, candidates]) =>
    candidates.map(
      (transition, index) => [transition, `${name}: ${event} line ${index + 1}`] as const,
    ),
  );
}
