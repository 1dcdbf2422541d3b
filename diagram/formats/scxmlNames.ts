/** Converts the names of states, events and guards to valid SCXML. */
import { ownEvent } from '../../machines/xstateInternals.js';
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import type { GuardCondition } from '../names.js';
import { safeIdentifiers } from './plainNames.js';

/** Matches characters that an XML id may not contain. */
const invalidIdCharacters = /[^\p{L}\p{N}._-]/gu;

/** Maps the id of each chart state to its SCXML id. */
export function scxmlIds(chart: Chart): ReadonlyMap<string, string> {
  return safeIdentifiers(chart, [], invalidIdCharacters);
}

/** Sanitizes the id of a timer or an invocation. */
export function scxmlId(id: string): string {
  return id.replace(invalidIdCharacters, '_').replace(/^(?=\d)/, '_');
}

/**
 * Returns the SCXML event of a transition, or undefined if it is eventless. A delay becomes an
 * event that the state sends to itself.
 */
export function scxmlEvent(
  state: ChartState,
  { trigger, type, event, delay }: ChartTransition,
  ids: ReadonlyMap<string, string>,
): string | undefined {
  const id = ids.get(state.id)!;
  switch (trigger) {
    case 'always':
      return undefined;
    case 'after':
      return `after.${String(delay).replace(invalidIdCharacters, '_')}.${id}`;
    case 'done':
      if (event === 'done') return `done.state.${id}`;
      return `done.invoke.${scxmlId(ownEvent(type)!.about)}`;
    case 'error':
      return `error.invoke.${scxmlId(ownEvent(type)!.about)}`;
    case 'snapshot':
      return `snapshot.invoke.${scxmlId(ownEvent(type)!.about)}`;
    default:
      return type.replace(/\s/g, '_');
  }
}

/** Formats a condition as an ECMAScript expression, with a variable for each named guard. */
export function scxmlCondition(condition: GuardCondition, chart: Chart): string {
  if ('name' in condition) return variableOf(condition.name);
  if ('in' in condition) return `In('${resolveStateIn(condition.in, chart)}')`;
  if ('not' in condition) return `!${scxmlOperand(condition.not, chart)}`;
  const [operator, parts] =
    'or' in condition ? (['||', condition.or] as const) : (['&&', condition.and] as const);
  return parts.map((part) => scxmlOperand(part, chart)).join(` ${operator} `);
}

/** Converts a guard's name to a variable name, dropping its parameters. */
function variableOf(name: string): string {
  const variable = name.replace(/(?<=.)\(.*$/su, '').replace(/[^\w$]/g, '_');
  return variable.replace(/^(?=\d)/, '_');
}

function scxmlOperand(part: GuardCondition, chart: Chart): string {
  const text = scxmlCondition(part, chart);
  return 'and' in part || 'or' in part ? `(${text})` : text;
}

/** Resolves the argument of `stateIn`: `#id` is absolute, anything else is relative to the root. */
function resolveStateIn(value: string, chart: Chart): string {
  const id = value.startsWith('#') ? value.slice(1) : `${chart.id}.${value}`;
  const target = statesOf(chart).find((state) => state.id === id);
  return scxmlIds(chart).get(target?.id ?? '') ?? scxmlId(value);
}
