/** Builds the text that all formats share: properties of states and labels of transitions. */
import type { Chart, ChartState, ChartTransition } from './chart.js';
import { withoutControlChars } from './escaping.js';
import { computedPlaceholder } from './names.js';

/** A property of a state: its label, such as `entry`, and its values. */
export interface StateProperty {
  readonly label: string;
  readonly texts: readonly string[];
  /** Whether the values are names of actions or actors. */
  readonly isAction: boolean;
}

/** The standard symbols of history states. */
export const historySymbols = { shallow: 'Ⓗ', deep: 'Ⓗ*' } as const;

/** Returns a state's name, with a marker if it is a history state or an invoked machine. */
export function titleOf({ name, history, isInvoked }: ChartState): string {
  if (history !== undefined) return `${historySymbols[history]} ${name}`;
  return isInvoked === true ? `${name} (invoked)` : name;
}

/** Returns the labels that follow a state's name in a picture: `invoked` and `parallel`. */
export function typeLabelsOf({ type, isInvoked }: ChartState): readonly string[] {
  return [...(isInvoked === true ? ['invoked'] : []), ...(type === 'parallel' ? ['parallel'] : [])];
}

/** Splits a description into its lines, without the indentation that a template literal has. */
export function descriptionLines(description: string | undefined): readonly string[] {
  const text = description?.trim() ?? '';
  return text === ''
    ? []
    : text.split(/\r\n|[\n\r\p{Zl}\p{Zp}]/u).map((line) => withoutControlChars(line.trim()));
}

/** Returns a state's properties: hidden child count, tags, meta, actions, invocations, output. */
export function propertiesOf(state: ChartState): readonly StateProperty[] {
  const { hiddenStates, tags, meta, output, entry, exit, invokes } = state;
  const textProperty = (label: string, text: string | undefined): StateProperty[] =>
    text === undefined ? [] : [{ label, texts: [text], isAction: false }];
  const actionProperty = (label: string, texts: readonly string[]): StateProperty[] =>
    texts.length === 0 ? [] : [{ label, texts, isAction: true }];
  return [
    ...textProperty('inside', hiddenStates === undefined ? undefined : statesText(hiddenStates)),
    ...textProperty('tags', tags.length === 0 ? undefined : tags.join(', ')),
    ...textProperty('meta', meta),
    ...actionProperty('entry', entry),
    ...actionProperty('exit', exit),
    ...actionProperty(
      'invoke',
      invokes.map(({ name }) => name),
    ),
    ...textProperty('output', output === computedPlaceholder ? undefined : output),
  ];
}

/**
 * Whether the root state is drawn as a box around its children. That is the case if the root has
 * properties or transitions of its own, or if it is not a compound state.
 */
export function hasFrame(chart: Chart): boolean {
  const { type, description, transitions } = chart;
  const contents = [descriptionLines(description), propertiesOf(chart), transitions];
  return type !== 'compound' || contents.some(({ length }) => length > 0);
}

function statesText(count: number): string {
  return count === 1 ? '1 state' : `${count} states`;
}

/** Formats a state's description, properties and internal transitions, as single lines. */
export function stateLines(state: ChartState): readonly string[] {
  const internalTransitions = state.transitions.filter(({ isInternal }) => isInternal);
  return [
    ...descriptionLines(state.description),
    ...(state.instances === undefined ? [] : [`instances / ${state.instances}`]),
    ...propertiesOf(state).map(({ label, texts }) =>
      withoutControlChars(`${label} / ${texts.join(', ')}`),
    ),
    ...internalTransitions.flatMap((transition) => transitionTexts([transition])[0]!.split('\n')),
  ];
}

/**
 * Formats transitions as `event [guard] / actions (notes)`. Transitions that differ only by event
 * are merged. Each text is one line, unless the transition has a multi-line description.
 */
export function transitionTexts(transitions: readonly ChartTransition[]): readonly string[] {
  const eventsBySuffix = new Map<string, string[]>();
  for (const transition of transitions) {
    const { event, rules, taken } = transition;
    const guard = guardTextOf(transition);
    const notes = [
      ...notesOf(transition),
      ...(taken === undefined ? [] : [longTakenCountText(taken)]),
    ];
    const suffix = [
      guard === undefined ? '' : withoutControlChars(` [${guard}]`),
      rules.length === 0 ? '' : withoutControlChars(` / ${rules.join(', ')}`),
      notes.length === 0 ? '' : ` (${notes.join('; ')})`,
    ].join('');
    eventsBySuffix.set(suffix, [...(eventsBySuffix.get(suffix) ?? []), event]);
  }
  return [...eventsBySuffix].map(
    ([suffix, names]) => withoutControlChars(names.join(', ')) + suffix,
  );
}

/** Returns the text between a transition's brackets: its guard, or `else` for a fallback. */
export function guardTextOf({ guard, isFallback }: ChartTransition): string | undefined {
  return isFallback === true ? 'else' : guard;
}

/**
 * Maps each state id to a name that identifies the state in its chart. A name that several states
 * share gets as many ancestors as it needs, as in `upload.idle`.
 */
export function uniqueNames(chart: Chart): ReadonlyMap<string, string> {
  const suffixesById = new Map<string, readonly string[]>();
  const uses = new Map<string, number>();
  const visit = ({ id, name, states }: ChartState, parentSuffixes: readonly string[]): void => {
    const suffixes = [name, ...parentSuffixes.map((suffix) => `${suffix}.${name}`)];
    suffixesById.set(id, suffixes);
    for (const suffix of suffixes) uses.set(suffix, (uses.get(suffix) ?? 0) + 1);
    for (const child of states) visit(child, suffixes);
  };
  visit(chart, []);
  return new Map(
    [...suffixesById].map(([id, suffixes]) => [
      id,
      suffixes.find((suffix) => uses.get(suffix) === 1) ?? suffixes.at(-1)!,
    ]),
  );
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
    ...(description === undefined ? [] : [descriptionLines(description).join('\n')]),
    ...(meta === undefined ? [] : [`meta ${meta}`]),
  ];
}

/** Formats how often a transition was taken, in at most six characters. */
export function takenCountText(taken: number | true): string {
  if (taken === true) return 'taken';
  if (taken === 0) return 'never';
  const units = ['', 'k', 'M', 'G', 'T'];
  const unitIndex = units.findLastIndex((_, i) => i === 0 || taken >= 10 * 1e3 ** i);
  return `${Math.round(taken / 1e3 ** unitIndex)}${units[unitIndex]}`;
}

export const takenTextLengthMax = 6;

function longTakenCountText(taken: number | true): string {
  if (taken === true) return 'taken';
  return taken === 0 ? 'never taken' : `taken ${taken} times`;
}
