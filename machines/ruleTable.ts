/**
 * The lines of a state, read off the chart once: by event, in the order in which they are tried,
 * with the functions that their names stand for. XState looks all that up for each event anew.
 */
import type { AnyStateNode } from 'xstate';
import type { ServerContext, ServerEvent } from './context.js';
import type { RuleAction } from './rule.js';
import { implementationsOf, type Line, linesByEvent, type Made } from './xstateInternals.js';

export interface RuleLine {
  readonly line: Line;
  readonly guard: ((about: { context: ServerContext; event: ServerEvent }) => boolean) | undefined;
  /** Undefined where there is more to a line than one rule: from here on it is left to XState. */
  readonly rule: RuleAction['rule'] | undefined;
}

export type RuleTable = ReadonlyMap<string, readonly RuleLine[]>;

/** A machine may ask to be told of the lines that are taken without XState. */
export interface LineListener {
  readonly lineTaken?: (line: Line) => void;
}

const tables = new WeakMap<AnyStateNode, RuleTable | undefined>();

/**
 * The lines of a state, and then those of the states around it. Undefined where some are for no
 * event, or for several.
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

/** Whether a guard can be called: `and`, `or`, `not` and `stateIn` are for XState to work out. */
function isPlain(guard: unknown): boolean {
  if (typeof guard !== 'function') return false;
  const { guards, stateValue } = guard as Made;
  return guards === undefined && stateValue === undefined;
}
