/**
 * Writes a statechart as Mermaid text (`stateDiagram-v2`), which GitHub and many editors render. A
 * change of state is an arrow. Internal transitions are listed in the state's box, or in a note if
 * the state has children. Mermaid has no history states, so each one becomes an ordinary state with
 * the symbol Ⓗ.
 *
 * The text avoids what Mermaid 11 draws wrongly. Regions have no `--` between them, because its
 * layout can throw on that; their parent is labelled `(parallel)`. Two states have one arrow for
 * each direction, because Mermaid drops all but one self-transition of a state. An arrow
 * between a state and its descendant would have no length, so it starts or ends at a connector: a
 * box inside the state, labelled `in <state>`.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { hasFrame, stateLines, titleOf, transitionTexts } from '../descriptions.js';
import { edgesOf, historyDefaults } from '../drawing/edges.js';
import { safeIdentifiers, withoutControlChars } from '../escaping.js';

/** Mermaid's keywords, which cannot be state ids. */
const reservedWords = [
  ['accDescr', 'accTitle', 'as', 'class', 'classDef', 'click', 'default', 'direction', 'end'],
  ['href', 'note', 'root', 'scale', 'state', 'stateDiagram', 'style'],
].flat();

interface WriteContext {
  readonly names: ReadonlyMap<string, string>;
  /** The identifiers of the connectors that arrows use, by the id of the state around them. */
  readonly connectors: ReadonlyMap<string, string>;
}

/** Returns the Mermaid text of a chart, with a final newline. */
export function toMermaid(chart: Chart): string {
  // Mermaid calls the `[*]` inside a state `<id>_start` or `<id>_end`, and the top level `root`.
  const parents = ['root', ...safeIdentifiers(chart, reservedWords).values()];
  const generatedIds = parents.flatMap((id) => [`${id}_start`, `${id}_end`, `${id}_border`]);
  const names = safeIdentifiers(chart, [...reservedWords, ...generatedIds]);
  const statesById = new Map(statesOf(chart).map((state) => [state.id, state]));
  const connectors = new Map<string, string>();
  const endOf = (id: string, otherEnd: string): string => {
    const state = statesById.get(id)!;
    if (state.states.length === 0 || !statesOf(state).includes(statesById.get(otherEnd)!))
      return names.get(id)!;
    connectors.set(id, `${names.get(id)}_border`);
    return connectors.get(id)!;
  };
  const edges = edgesOf(chart).map(({ from, to, transitions }) => {
    const label = labelText(transitionTexts(transitions).join('\n'));
    return `${endOf(from, to)} --> ${endOf(to, from)} : ${label}`;
  });
  const historyArrows = historyDefaults(chart).map(
    ([from, to]) => `${names.get(from)} --> ${endOf(to, from)}`,
  );
  const context = { names, connectors };
  const isFramed = hasFrame(chart) || connectors.has(chart.id);
  const body = isFramed ? linesOf(chart, context) : childLines(chart, context);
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

function linesOf(state: ChartState, context: WriteContext): readonly string[] {
  const id = context.names.get(state.id)!;
  const title = titleOf(state) + (state.type === 'parallel' ? ' (parallel)' : '');
  const declaration = `state "${escapeText(title)}" as ${id}`;
  const lines = stateLines(state).map((line) => escapeText(line) || '#160;');
  const finalArrow = state.type === 'final' && !state.isOutside ? [`${id} --> [*]`] : [];
  if (state.states.length === 0) {
    return [declaration, ...lines.map((line) => `${id} : ${line}`), ...finalArrow];
  }
  const note = [`note right of ${id}`, ...lines.map(indented), 'end note'];
  const nestedLines = childLines(state, context).map(indented);
  return [`${declaration} {`, ...nestedLines, '}', ...(lines.length > 0 ? note : [])];
}

function childLines(state: ChartState, context: WriteContext): readonly string[] {
  const { names, connectors } = context;
  const connector = connectors.get(state.id);
  const connectorLines =
    connector === undefined ? [] : [`state "in ${escapeText(state.name)}" as ${connector}`];
  const rules = state.initial?.rules.join(', ') ?? '';
  const label = rules === '' ? '' : ` : ${escapeText(rules)}`;
  const targets = state.initial?.targets ?? [];
  const initialArrows = targets.map((to) => `[*] --> ${names.get(to)}${label}`);
  return [
    ...initialArrows,
    ...connectorLines,
    ...state.states.flatMap((child) => linesOf(child, context)),
  ];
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

const syntax = new RegExp(
  [
    /[#&:;"<>{}\\%]/u,
    // Labels are Markdown, with formulas between `$$`.
    /[*`$~]|(?<![^\W_])_|_(?![^\W_])|^[-+=]|(?<=^\d+)[.)]|(?<=\])\(|\[(?=\[)/u,
    // Mermaid treats `end note` and `direction LR` as syntax even mid-line, so escape their spaces.
    /(?<=end|direction) (?= *(?:note|TB|BT|RL|LR))/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'giu',
);

function escapeText(text: string): string {
  return withoutControlChars(text).replace(syntax, (character) => {
    return `#${character.codePointAt(0)};`;
  });
}
