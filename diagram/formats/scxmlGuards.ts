/** Translates guards to ECMAScript conditions, in which each guard is a variable. */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import type { GuardCondition } from '../names.js';
import { scxmlId } from './scxmlEvents.js';

/** The names that ECMAScript or SCXML reserve. */
const reservedWords = [
  'await break case catch class const continue debugger default delete do else enum export',
  'extends false finally for function if implements import in instanceof interface let new null',
  'package private protected public return static super switch this throw true try typeof',
  'undefined var void while with yield In _event _sessionid _name _ioprocessors _x',
].flatMap((line) => line.split(' '));

export class ScxmlGuards {
  /** The label of the guard that each variable stands for, in order of first use. */
  readonly labelsByVariable = new Map<string, string>();
  readonly #variables = new Map<unknown, string>();
  readonly #chart: Chart;
  readonly #ids: ReadonlyMap<string, string>;
  /** Variables and states share the document's ids. */
  readonly #usedNames: Set<string>;

  /** `ids` maps each state id to its SCXML id. */
  constructor(chart: Chart, ids: ReadonlyMap<string, string>) {
    this.#chart = chart;
    this.#ids = ids;
    this.#usedNames = new Set([...reservedWords, ...ids.values()]);
  }

  /** Formats a condition. If it `isOperand` of another operator, it gets parentheses as needed. */
  expressionOf(condition: GuardCondition, isOperand: boolean): string {
    if ('name' in condition) return this.#variableOf(condition);
    if ('not' in condition) return `!${this.expressionOf(condition.not, true)}`;
    const operands = (parts: readonly GuardCondition[]) =>
      parts.map((part) => this.expressionOf(part, true));
    const [operator, texts] =
      'in' in condition
        ? ['&&', this.#stateIds(condition.in).map((id) => `In('${id}')`)]
        : 'or' in condition
          ? ['||', operands(condition.or)]
          : ['&&', operands(condition.and)];
    const text = texts.join(` ${operator} `) || String(operator === '&&');
    return isOperand && texts.length > 1 ? `(${text})` : text;
  }

  /**
   * A named guard has one variable for each list of parameters. Each use of an inline guard has its
   * own, because functions with the same label can differ.
   */
  #variableOf(guard: Extract<GuardCondition, { name: string }>): string {
    const { name, isInline = false } = guard;
    const key = isInline ? guard : name;
    const known = this.#variables.get(key);
    if (known !== undefined) return known;
    const stem = (isInline ? 'guard' : name.replace(/(?<=.)\(.*$/su, ''))
      .replace(/\W/gu, '_')
      .replace(/^(?=\d|$)/u, '_');
    let variable = stem;
    for (let n = 2; this.#usedNames.has(variable); n++) variable = `${stem}_${n}`;
    this.#usedNames.add(variable);
    this.labelsByVariable.set(variable, name);
    this.#variables.set(key, variable);
    return variable;
  }

  /** Resolves the argument of `stateIn`: `#id`, a path from the root, or a state value as JSON. */
  #stateIds(text: string): readonly string[] {
    const chart = this.#chart;
    const states = text.startsWith('#')
      ? statesOf(chart).filter(({ id }) => id === text.slice(1))
      : statesIn(chart, parseStateValue(text));
    const ids = states.map((state) => state && this.#ids.get(state.id));
    return (ids.length > 0 ? ids : [undefined]).map((id) => id ?? scxmlId(text));
  }
}

function parseStateValue(text: string): unknown {
  try {
    return text.startsWith('{') ? JSON.parse(text) : text;
  } catch {
    // The text is the key of a state.
    return text;
  }
}

/** Returns the innermost states of a state value, and undefined for each that does not exist. */
function statesIn(
  state: ChartState | undefined,
  value: unknown,
): readonly (ChartState | undefined)[] {
  const childOf = (parent: ChartState | undefined, key: string) =>
    parent?.states.find(({ name }) => name === key);
  if (typeof value === 'string') return [value.split('.').reduce(childOf, state)];
  const entries = Object.entries(value as object);
  if (entries.length === 0) return [state];
  return entries.flatMap(([key, inner]) => statesIn(childOf(state, key), inner));
}
