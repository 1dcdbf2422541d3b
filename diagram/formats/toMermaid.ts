/**
 * Writes a statechart as Mermaid text (`stateDiagram-v2`), which GitHub and many editors render. A
 * change of state is an arrow. Internal transitions are listed in the state's box, or in a note if
 * the state has children. Mermaid has no history states, so each one becomes an ordinary state with
 * the symbol Ⓗ.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { hasFrame, stateLines, titleOf, transitionTexts } from '../descriptions.js';
import { edgesOf, historyDefaults } from '../drawing/edges.js';
import { safeIdentifiers, withoutControlChars } from '../escaping.js';

/** Mermaid's keywords, which cannot be state ids. */
const reservedWords = [
  ['accDescr', 'accTitle', 'as', 'class', 'classDef', 'click', 'default', 'direction', 'end'],
  ['href', 'note', 'scale', 'state', 'stateDiagram', 'style'],
].flat();

/** Returns the Mermaid text of a chart, with a final newline. */
export function toMermaid(chart: Chart): string {
  const names = safeIdentifiers(chart, reservedWords);
  const body = hasFrame(chart) ? linesOf(chart, names) : childLines(chart, names);
  const edges = edgesOf(chart).flatMap(({ from, to, transitions }) =>
    transitionTexts(transitions).map(
      (label) => `${names.get(from)} --> ${names.get(to)} : ${labelText(label)}`,
    ),
  );
  const historyArrows = historyDefaults(chart).map(
    ([from, to]) => `${names.get(from)} --> ${names.get(to)}`,
  );
  const lines = [...body, ...historyArrows, ...edges, ...activeLines(chart, names)];
  return ['stateDiagram-v2', ...lines.map(indented), ''].join('\n');
}

/** Mermaid's default limits. Beyond them, it shows an error instead of the diagram. */
const mermaidLimits = { characters: 50_000, arrows: 500 } as const;
/** With more states than this, Mermaid's picture is too small to read on a page. */
const readableStatesMax = 50;

/** Returns why a chart's Mermaid text is too large, or undefined if it is not. */
export function mermaidSizeProblem(chart: Chart, text: string): string | undefined {
  const sizes = { characters: text.length, arrows: text.split(' --> ').length - 1 };
  for (const unit of ['characters', 'arrows'] as const) {
    const limit = mermaidLimits[unit];
    if (sizes[unit] > limit)
      return `it has ${sizes[unit]} ${unit}, and Mermaid draws at most ${limit}`;
  }
  const count = statesOf(chart).length - 1;
  return count > readableStatesMax ? `its ${count} states will be hard to read` : undefined;
}

function linesOf(state: ChartState, names: ReadonlyMap<string, string>): readonly string[] {
  const id = names.get(state.id)!;
  const declaration = `state "${escapeText(titleOf(state))}" as ${id}`;
  const lines = stateLines(state).map((line) => escapeText(line) || '#160;');
  const finalArrow = state.type === 'final' ? [`${id} --> [*]`] : [];
  if (state.states.length === 0) {
    return [declaration, ...lines.map((line) => `${id} : ${line}`), ...finalArrow];
  }
  const note = [`note right of ${id}`, ...lines.map(indented), 'end note'];
  const nestedLines = childLines(state, names).map(indented);
  return [`${declaration} {`, ...nestedLines, '}', ...(lines.length > 0 ? note : [])];
}

function childLines(state: ChartState, names: ReadonlyMap<string, string>): readonly string[] {
  const linesIn = (states: readonly ChartState[]) => states.map((child) => linesOf(child, names));
  if (state.type === 'parallel') {
    const historyStates = state.states.filter(({ type }) => type === 'history');
    const regions = linesIn(state.states.filter(({ type }) => type !== 'history'));
    return [
      ...linesIn(historyStates).flat(),
      ...regions.map((region, i) => (i === 0 ? region : ['--', ...region])).flat(),
    ];
  }
  const rules = state.initial?.rules.join(', ') ?? '';
  const label = rules === '' ? '' : ` : ${escapeText(rules)}`;
  const targets = state.initial?.targets ?? [];
  const initialArrows = targets.map((to) => `[*] --> ${names.get(to)}${label}`);
  return [...initialArrows, ...linesIn(state.states).flat()];
}

/** Highlights the active leaf states. Mermaid cannot colour a state with children. */
function activeLines(chart: Chart, names: ReadonlyMap<string, string>): readonly string[] {
  const activeLeaves = statesOf(chart).filter(
    ({ isActive, states }) => isActive && states.length === 0,
  );
  if (activeLeaves.length === 0) return [];
  return [
    'classDef active fill:#fff3c4,stroke:#4338ca,stroke-width:3px,color:#1e2633',
    ...activeLeaves.map(({ id }) => `class ${names.get(id)} active`),
  ];
}

function labelText(label: string): string {
  return label.split('\n').map(escapeText).join('<br/>');
}

function indented(line: string): string {
  return `  ${line}`;
}

function escapeText(text: string): string {
  // Mermaid treats `end note` and `direction LR` as syntax even mid-line, so escape their spaces.
  const syntax = /[#&:;"<>{}\\%]|(?<=end|direction) (?= *(?:note|TB|BT|RL|LR))/giu;
  return withoutControlChars(text).replace(syntax, (character) => {
    return `#${character.codePointAt(0)};`;
  });
}
