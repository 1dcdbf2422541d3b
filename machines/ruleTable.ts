/**
 * A cached transition table for each state, with guard and rule names resolved to functions. It
 * saves the lookups that XState repeats for every event.
 */
import type { AnyStateNode } from 'xstate';
import type { ServerContext, ServerEvent } from './context.js';
import type { RuleAction } from './rule.js';
import { implementationsOf, type Line, linesByEvent, type Made } from './xstateInternals.js';

export interface RuleLine {
  readonly line: Line;
  readonly guard: ((about: { context: ServerContext; event: ServerEvent }) => boolean) | undefined;
  /** Undefined unless the transition is targetless with a single rule. XState runs the others. */
  readonly rule: RuleAction['rule'] | undefined;
}

export type RuleTable = ReadonlyMap<string, readonly RuleLine[]>;

/** An optional hook on a machine, called for each transition that bypasses XState. */
export interface LineListener {
  readonly lineTaken?: (line: Line) => void;
}

const tables = new WeakMap<AnyStateNode, RuleTable | undefined>();

/**
 * Returns the transitions of a state and its ancestors by event type, in priority order. Undefined
 * if any of them is eventless or uses a wildcard.
 */
export function ruleTable(state: AnyStateNode): RuleTable | undefined {
  if (!tables.has(state)) tables.set(state, tableOf(state));
  return tables.get(state);
}

function tableOf(innermost: AnyStateNode): RuleTable | undefined {
  const table = new Map<string, readonly RuleLine[]>();
  for (let state: AnyStateNode | undefined = innermost; state; state = state.parent) {
    if (state.always !== undefined && state.always.length > 0) return undefined;
    for (const [type, lines] of linesByEvent(state)) {
      if (type.includes('*')) return undefined;
      const own = lines.map((line) => ruleLine(innermost, line));
      table.set(type, [...(table.get(type) ?? []), ...own]);
    }
  }
  return table;
}

function ruleLine({ machine }: AnyStateNode, line: Line): RuleLine {
  const { guards, actions } = implementationsOf(machine);
  const guard = typeof line.guard === 'string' ? guards[line.guard] : undefined;
  if (line.guard !== undefined && !isPlain(guard))
    return { line, guard: undefined, rule: undefined };
  const [name, ...more] = line.actions;
  const stays = line.target === undefined && !line.reenter;
  const action = stays && typeof name === 'string' && more.length === 0 ? actions[name] : undefined;
  return {
    line,
    guard: guard as RuleLine['guard'],
    rule: (action as RuleAction | undefined)?.rule,
  };
}

/** Whether a guard can be called directly. XState must evaluate `and`, `or`, `not`, `stateIn`. */
function isPlain(guard: unknown): boolean {
  if (typeof guard !== 'function') return false;
  const { guards, stateValue } = guard as Made;
  return guards === undefined && stateValue === undefined;
}
