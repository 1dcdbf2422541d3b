/** The text that all formats share: the properties of a state, and the labels of transitions. */
import type { Chart, ChartState, ChartTransition } from './chart.js';

/** A property of a state: its label, such as `entry`, and its values. */
export interface Words {
  readonly word: string;
  readonly texts: readonly string[];
  /** Whether the values are names of actions or actors. */
  readonly isRule: boolean;
}

/** Returns the description, history, tags, meta, actions, invocations and output of a state. */
export function wordsOf(state: ChartState): readonly Words[] {
  const { description, tags, meta, output, history, entry, exit, invokes } = state;
  const about = (word: string, text: string | undefined): Words[] =>
    text === undefined ? [] : [{ word, texts: [text], isRule: false }];
  const rules = (word: string, texts: readonly string[]): Words[] =>
    texts.length === 0 ? [] : [{ word, texts, isRule: true }];
  return [
    ...about('about', description),
    ...about('history', history),
    ...about('tags', tags.length === 0 ? undefined : tags.join(', ')),
    ...about('meta', meta),
    ...rules('entry', entry),
    ...rules('exit', exit),
    ...rules(
      'invoke',
      invokes.map(({ name }) => name),
    ),
    ...about('output', output),
  ];
}

/**
 * Whether the root is drawn as a box around its states: only if it has properties or transitions of
 * its own, or is not a compound state.
 */
export function hasFrame(chart: Chart): boolean {
  return chart.type !== 'compound' || wordsOf(chart).length + chart.transitions.length > 0;
}

/** Formats the properties and internal transitions of a state, one per line. */
export function stateLines(state: ChartState): readonly string[] {
  const inside = state.transitions.filter(({ isInternal }) => isInternal);
  return [
    ...wordsOf(state).map(({ word, texts }) => `${word} / ${texts.join(', ')}`),
    ...inside.flatMap((line) => transitionTexts([line])),
  ];
}

/**
 * Formats transitions as `event [guard] / actions (notes)`, merging those that differ only in the
 * event.
 */
export function transitionTexts(transitions: readonly ChartTransition[]): readonly string[] {
  const events = new Map<string, string[]>();
  for (const transition of transitions) {
    const { event, guard, rules, taken } = transition;
    const notes = [...notesOf(transition), ...(taken === undefined ? [] : [countText(taken)])];
    const rest = [
      guard === undefined ? '' : ` [${guard}]`,
      rules.length === 0 ? '' : ` / ${rules.join(', ')}`,
      notes.length === 0 ? '' : ` (${notes.join('; ')})`,
    ].join('');
    events.set(rest, [...(events.get(rest) ?? []), event]);
  }
  return [...events].map(([rest, names]) => names.join(', ') + rest);
}

/** Returns the annotations of a transition: its flags, description and meta. */
export function notesOf({
  isForbidden,
  reenters,
  description,
  meta,
}: ChartTransition): readonly string[] {
  return [
    ...(isForbidden ? ['forbidden'] : []),
    ...(reenters ? ['reenter'] : []),
    ...(description === undefined ? [] : [description]),
    ...(meta === undefined ? [] : [`meta ${meta}`]),
  ];
}

/** Formats a coverage count in at most {@link takenLengthMax} characters. */
export function takenText(taken: number | true): string {
  if (taken === true) return 'taken';
  if (taken === 0) return 'never';
  const units = ['', 'k', 'M', 'G', 'T'];
  const size = units.findLastIndex((_, i) => i === 0 || taken >= 10 * 1e3 ** i);
  return `${Math.round(taken / 1e3 ** size)}${units[size]}`;
}

/** The maximum length of a formatted count. */
export const takenLengthMax = 6;

function countText(taken: number | true): string {
  if (taken === true) return 'taken';
  return taken === 0 ? 'never taken' : `taken ${taken} times`;
}
