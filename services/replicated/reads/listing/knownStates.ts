/** Refuses a filter with a state that no chart has, since it would select nothing in silence. */
import { matchesState, type StateValue } from 'xstate';
import { nearestName } from '../../../../machines/basics/nearestName.js';
import type {
  ChartOutline,
  OutlineState,
} from '../../../platform/operations/admin/chartOutline.js';
import type { InstanceFilter } from './listFilter.js';

type Chart = Pick<ChartOutline, 'states'>;

/** Returns the first state of a valid filter that none of the charts has. */
export function findUnknownState(
  filter: InstanceFilter['state'],
  charts: readonly Chart[],
): StateValue | undefined {
  if (filter === undefined) return undefined;
  const values = charts.map(({ states }) => valueWithAll(states, 0));
  return [filter]
    .flat()
    .find((state) => !isComplete(state) || !values.some((it) => matchesState(state, it)));
}

export function assertKnownStates(
  { machine, state }: Pick<InstanceFilter, 'machine' | 'state'>,
  charts: readonly Chart[],
): void {
  const unknown = findUnknownState(state, charts);
  if (unknown === undefined) return;
  const paths = [...new Set(charts.flatMap(({ states }) => pathsOf(states)))];
  const nearest =
    typeof unknown === 'string' ? nearestName(unknown.slice(0, 100), paths) : undefined;
  const advice =
    nearest === undefined ? `known states: ${paths.join(', ')}` : `did you mean ${nearest}?`;
  const subject = machine === undefined ? 'no machine has the' : `${machine} has no`;
  throw new RangeError(`${subject} state ${JSON.stringify(unknown)}; ${advice}`);
}

/** Returns a state value in which all states are active at once. */
function valueWithAll(states: readonly OutlineState[], prefixLength: number): StateValue {
  const value = Object.create(null) as Record<string, StateValue>;
  for (const { path, states: children } of states)
    value[path.slice(prefixLength)] = valueWithAll(children, path.length + 1);
  return value;
}

function isComplete(state: unknown): boolean {
  if (typeof state === 'string') return true;
  return typeof state === 'object' && state !== null && Object.values(state).every(isComplete);
}

function pathsOf(states: readonly OutlineState[]): string[] {
  return states.flatMap(({ path, states: children }) => [path, ...pathsOf(children)]);
}
