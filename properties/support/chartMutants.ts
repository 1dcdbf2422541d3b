/**
 * Generates mutants of a statechart that each lack one part: a transition, a guard, an action, a
 * target, or an entry or exit action. A good test suite fails for each of them.
 */
import { dropStale, updateTerm } from '../../machines/raft.js';

/** The configuration of one transition. */
export interface Line {
  readonly guard?: string;
  readonly target?: string;
  readonly reenter?: boolean;
  readonly actions?: string | readonly string[];
}

/** The subset of XState's state configuration that the role charts use. */
export interface State {
  readonly entry?: string;
  readonly exit?: string;
  readonly always?: string | Line | readonly Line[];
  readonly on?: Readonly<Record<string, string | Line | readonly Line[]>>;
  readonly initial?: string;
  readonly states?: Readonly<Record<string, State>>;
}

/** A chart, or a part of one, with one element removed. */
export interface Mutant<T> {
  /** A description of the removed element. */
  readonly lacks: string;
  readonly rest: T;
}

/** Yields every variant of a chart that lacks one part. */
export function* withoutOnePart(state: State, path = ''): Generator<Mutant<State>> {
  const { entry, exit, always = [], on = {}, states = {} } = state;
  if (entry !== undefined) {
    yield { lacks: `${path}entry ${entry}`, rest: { ...state, entry: undefined } };
  }
  if (exit !== undefined) {
    yield { lacks: `${path}exit ${exit}`, rest: { ...state, exit: undefined } };
  }
  for (const { lacks, rest } of withoutOneLine(linesOf(always))) {
    yield { lacks: `${path}always ${lacks}`, rest: { ...state, always: rest } };
  }
  for (const [event, lines] of Object.entries(on)) {
    for (const { lacks, rest } of withoutOneLine(linesOf(lines))) {
      yield { lacks: `${path}${event} ${lacks}`, rest: { ...state, on: { ...on, [event]: rest } } };
    }
  }
  for (const [name, child] of Object.entries(states)) {
    for (const { lacks, rest } of withoutOnePart(child, `${path}${name}: `)) {
      yield { lacks, rest: { ...state, states: { ...states, [name]: rest } } };
    }
  }
}

function* withoutOneLine(lines: readonly Line[]): Generator<Mutant<readonly Line[]>> {
  for (const [i, line] of lines.entries()) {
    const number = `line ${i + 1}`;
    yield { lacks: `${number} (${summary(line)})`, rest: lines.toSpliced(i, 1) };
    for (const { lacks, rest } of withoutOneWord(line)) {
      // The target and actions of a shared transition are tested once, for all roles together.
      if (isShared(line) && rest.guard === line.guard) continue;
      yield { lacks: `${number}, ${lacks}`, rest: lines.toSpliced(i, 1, rest) };
    }
  }
}

/**
 * Yields every variant of a transition that lacks its guard, its target, `reenter` or an action.
 */
export function* withoutOneWord(line: Line): Generator<Mutant<Line>> {
  const actions = [line.actions ?? []].flat() as string[];
  if (line.guard !== undefined) {
    yield { lacks: `guard ${line.guard}`, rest: { ...line, guard: undefined } };
  }
  if (line.target !== undefined) {
    yield { lacks: `target ${line.target}`, rest: { ...line, target: undefined } };
  }
  if (line.reenter !== undefined) {
    yield { lacks: 'reenter', rest: { ...line, reenter: undefined } };
  }
  for (const [i, action] of actions.entries()) {
    if (action === 'ignore') continue; // Removing `ignore` changes nothing.
    yield { lacks: `action ${action}`, rest: { ...line, actions: actions.toSpliced(i, 1) } };
  }
}

function isShared(line: unknown): boolean {
  return line === updateTerm || line === dropStale;
}

/** Normalizes the transitions for one event to an array. */
export function linesOf(lines: string | Line | readonly Line[]): readonly Line[] {
  if (typeof lines === 'string') return [{ target: lines }];
  return [lines].flat() as Line[];
}

function summary({ guard, target, actions }: Line): string {
  return [guard ?? 'else', target && `to ${target}`, actions].flat().filter(Boolean).join(' ');
}
