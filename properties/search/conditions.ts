/**
 * Evaluates the conditions that a user gives to a testing function, such as invariants and goals.
 * A condition that returns no boolean, or that asks for a state which no chart has, could never
 * fail, so both are errors.
 */
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  isMachineSnapshot,
  type StateValue,
} from 'xstate';
import { statesIn } from '../../machines/xstate/stateNodes.js';
import { suggestion } from './doubts.js';

/** Returns the result of a condition, and throws unless it is `true` or `false`. */
export function holds<T>(name: string, condition: (subject: T) => unknown, subject: T): boolean {
  const result = condition(subject);
  if (typeof result === 'boolean') return result;
  const text = typeof result === 'object' && result !== null ? 'an object' : String(result) || "''";
  const problem = result instanceof Promise ? 'it is async' : `it returned ${text}`;
  throw new TypeError(`${name} must return true or false, but ${problem}`);
}

/** Throws unless each of the options is absent, or is a table of functions by name. */
export function assertConditions(options: Readonly<Record<string, unknown>>): void {
  for (const [option, table = {}] of Object.entries(options))
    if (
      typeof table !== 'object' ||
      table === null ||
      Object.values(table).some((condition) => typeof condition !== 'function')
    )
      throw new TypeError(`${option} must name its conditions, as in { ${option}: { Name: … } }`);
}

/**
 * Returns a snapshot as a condition sees it: its `matches` throws for a state that none of `charts`
 * has. A condition on several machines may ask each of them for the states of the others.
 */
export function forConditions<S extends AnyMachineSnapshot>(
  snapshot: S,
  charts: readonly AnyStateMachine[] = [snapshot.machine],
): S {
  const matches = (value: StateValue): boolean => {
    for (const name of isMachineSnapshot(value) ? [] : namesIn(value))
      if (!charts.some((chart) => hasState(chart, name))) {
        const hint = suggestion(name, charts.flatMap(stateNamesOf));
        throw new TypeError(`there is no state ${name}${hint}`);
      }
    return snapshot.matches(value);
  };
  return { ...snapshot, matches };
}

const namesByChart = new WeakMap<AnyStateMachine, readonly string[]>();

/** Returns the names of a chart's states, as in `cart.empty`. */
export function stateNamesOf(chart: AnyStateMachine): readonly string[] {
  if (!namesByChart.has(chart))
    namesByChart.set(
      chart,
      statesIn(chart.root).map(({ path }) => path.join('.')),
    );
  return namesByChart.get(chart)!;
}

export function hasState(chart: AnyStateMachine, name: string): boolean {
  return stateNamesOf(chart).includes(name.replaceAll('\\.', '.'));
}

/** Returns the names of the states in a state value. */
function namesIn(value: StateValue | undefined): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const names = namesIn(inner);
    return names.length === 0 ? [key] : names.map((name) => `${key}.${name}`);
  });
}
