/** Builds the text that all formats share: properties of states and labels of transitions. */
import type { Chart, ChartState, ChartTransition } from './chart.js';

/** A property of a state: its label, such as `entry`, and its values. */
export interface StateProperty {
  readonly label: string;
  readonly texts: readonly string[];
  /** Whether the values are names of actions or actors. */
  readonly isAction: boolean;
}

/** Returns the description, history, tags, meta, actions, invocations and output of a state. */
export function propertiesOf(state: ChartState): readonly StateProperty[] {
  const { description, tags, meta, output, history, entry, exit, invokes } = state;
  const textProperty = (label: string, text: string | undefined): StateProperty[] =>
    text === undefined ? [] : [{ label, texts: [text], isAction: false }];
  const actionProperty = (label: string, texts: readonly string[]): StateProperty[] =>
    texts.length === 0 ? [] : [{ label, texts, isAction: true }];
  return [
    ...textProperty('about', description),
    ...textProperty('history', history),
    ...textProperty('tags', tags.length === 0 ? undefined : tags.join(', ')),
    ...textProperty('meta', meta),
    ...actionProperty('entry', entry),
    ...actionProperty('exit', exit),
    ...actionProperty(
      'invoke',
      invokes.map(({ name }) => name),
    ),
    ...textProperty('output', output),
  ];
}

/**
 * Whether the root state is drawn as a box around its children. That is the case if the root has
 * properties or transitions of its own, or if it is not a compound state.
 */
export function hasFrame(chart: Chart): boolean {
  return chart.type !== 'compound' || propertiesOf(chart).length + chart.transitions.length > 0;
}

/** Formats the properties and internal transitions of a state, one per line. */
export function stateLines(state: ChartState): readonly string[] {
  const internalTransitions = state.transitions.filter(({ isInternal }) => isInternal);
  return [
    ...propertiesOf(state).map(({ label, texts }) => `${label} / ${texts.join(', ')}`),
    ...internalTransitions.flatMap((transition) => transitionTexts([transition])),
  ];
}

/** Formats `event [guard] / actions (notes)`. Transitions that differ only by event are merged. */
export function transitionTexts(transitions: readonly ChartTransition[]): readonly string[] {
  const eventsBySuffix = new Map<string, string[]>();
  for (const transition of transitions) {
    const { event, guard, rules, taken } = transition;
    const notes = [...notesOf(transition), ...(taken === undefined ? [] : [longTakenText(taken)])];
    const suffix = [
      guard === undefined ? '' : ` [${guard}]`,
      rules.length === 0 ? '' : ` / ${rules.join(', ')}`,
      notes.length === 0 ? '' : ` (${notes.join('; ')})`,
    ].join('');
    eventsBySuffix.set(suffix, [...(eventsBySuffix.get(suffix) ?? []), event]);
  }
  return [...eventsBySuffix].map(([suffix, names]) => names.join(', ') + suffix);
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

/** Formats how often a transition was taken, in at most {@link takenLengthMax} characters. */
export function takenText(taken: number | true): string {
  if (taken === true) return 'taken';
  if (taken === 0) return 'never';
  const units = ['', 'k', 'M', 'G', 'T'];
  const unitIndex = units.findLastIndex((_, i) => i === 0 || taken >= 10 * 1e3 ** i);
  return `${Math.round(taken / 1e3 ** unitIndex)}${units[unitIndex]}`;
}

/** The maximum length of the text that {@link takenText} returns. */
export const takenLengthMax = 6;

function longTakenText(taken: number | true): string {
  if (taken === true) return 'taken';
  return taken === 0 ? 'never taken' : `taken ${taken} times`;
}
