/**
 * Writes a statechart as DOT, the language of Graphviz. A state with children is a cluster, and
 * arrows end at its border. Internal transitions are listed in the state's box.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { stateLines, titleOf, transitionTexts } from '../descriptions.js';
import { edgesOf, isNeverTaken } from '../drawing/edges.js';
import { entityStart, withoutControlChars } from '../escaping.js';

const font = 'fontname="Helvetica,Arial,sans-serif"';
const activeFill = 'fillcolor="#fff3c4", penwidth=2.6';

/** Returns the DOT text of a chart, with a final newline. */
export function toDot(chart: Chart): string {
  const statesById = new Map(statesOf(chart).map((state) => [state.id, state]));
  const edges = edgesOf(chart);
  return [
    `digraph ${quoted(chart.id)} {`,
    `  graph [compound=true, newrank=true, ${font}, fontsize=12, style=rounded, color="#8592a6"]`,
    `  node [shape=box, style="rounded,filled", fillcolor="#ffffff", ${font}, fontsize=11]`,
    `  edge [${font}, fontsize=10, color="#8592a6"]`,
    ...declarationLines(chart).map((line) => `  ${line}`),
    ...statesOf(chart).flatMap((state) => initialEdgesOf(state, statesById)),
    ...edges.flatMap((edge) => {
      const style = isNeverTaken(edge) ? ['color="#c2410c", style=dashed'] : [];
      const label = transitionTexts(edge.transitions).flatMap((text) => text.split('\n'));
      return arrowLines(statesById.get(edge.from)!, statesById.get(edge.to)!, label, style);
    }),
    '}',
    '',
  ].join('\n');
}

function shapeOf({ type, isOutside }: ChartState): readonly string[] {
  if (type === 'history' || isOutside) return ['style="rounded,dotted"'];
  return type === 'final' ? ['peripheries=2'] : [];
}

function declarationLines(state: ChartState): readonly string[] {
  const name = [titleOf(state), ...(state.type === 'parallel' ? ['(parallel)'] : [])].join(' ');
  const label = `label=${formatLabel([name, ...stateLines(state)])}`;
  const isActive = state.isActive === true;
  if (state.states.length === 0) {
    const style = [label, ...shapeOf(state), ...(isActive ? [activeFill] : [])];
    return [`${quoted(state.id)} ${formatAttributes(style)}`];
  }
  // A parallel state has no initial child to mark with a dot. Its arrows still need a node to
  // attach to, so the state gets an invisible dot.
  const colour = state.type === 'parallel' ? 'style=invis' : 'fillcolor="#8592a6"';
  const dot = `${quoted(anchorOf(state))} [shape=point, width=0.1, label="", ${colour}]`;
  const dashedStyle = state.type === 'parallel' ? ['style="rounded,dashed"'] : [];
  return [
    `subgraph ${clusterName(state)} {`,
    ...[label, 'labeljust=l', ...dashedStyle].map((line) => `  ${line}`),
    ...(isActive ? ['  penwidth=2.6', '  color="#4338ca"'] : []),
    `  ${dot}`,
    ...state.states.flatMap(declarationLines).map((line) => `  ${line}`),
    '}',
  ];
}

/** Returns the edges from an initial dot, or from a history state to its default target. */
function initialEdgesOf(
  state: ChartState,
  statesById: ReadonlyMap<string, ChartState>,
): readonly string[] {
  const { initial, type } = state;
  return (initial?.targets ?? []).flatMap((to) => {
    const target = statesById.get(to)!;
    if (type === 'history') return arrowLines(state, target, initial!.rules, ['style=dotted']);
    const label = initial!.rules.length > 0 ? [`label=${formatLabel(initial!.rules)}`] : [];
    const style = formatAttributes([...label, ...headAttributes(target)]);
    return `  ${quoted(anchorOf(state))} -> ${quoted(anchorOf(target))} ${style}`;
  });
}

function arrowLines(
  from: ChartState,
  to: ChartState,
  label: readonly string[],
  style: readonly string[],
): readonly string[] {
  const tail =
    from.states.length > 0 && !statesOf(from).includes(to) ? [`ltail=${clusterName(from)}`] : [];
  const head = statesOf(to).includes(from) ? [] : headAttributes(to);
  const items = [
    ...(label.length > 0 ? [`label=${formatLabel(label)}`] : []),
    ...tail,
    ...head,
    ...style,
  ];
  return [`  ${quoted(anchorOf(from))} -> ${quoted(anchorOf(to))} ${formatAttributes(items)}`];
}

function formatAttributes(items: readonly string[]): string {
  return items.length === 0 ? '' : `[${items.join(', ')}]`;
}

/** Names a state's subgraph. Graphviz draws a box only if the name starts with `cluster`. */
function clusterName({ id }: ChartState): string {
  return quoted(`cluster ${id}`);
}

function headAttributes(state: ChartState): readonly string[] {
  return state.states.length > 0 ? [`lhead=${clusterName(state)}`] : [];
}

/** Returns the node that a state's arrows attach to: for a compound state, its initial dot. */
function anchorOf({ id, states }: ChartState): string {
  return states.length > 0 ? `start of ${id}` : id;
}

/** Formats a multi-line label: the first line centred, the others left-aligned. */
function formatLabel([first = '', ...lines]: readonly string[]): string {
  if (lines.length === 0) return `"${escapeLabel(first)}"`;
  const rest = lines.map((line) => `${escapeLabel(line)}\\l`).join('');
  return `"${escapeLabel(first)}\\n${rest}"`;
}

/** Escapes a label, in which Graphviz would otherwise decode HTML entities. */
function escapeLabel(line: string): string {
  return escapeString(line).replace(entityStart, '&amp;');
}

function quoted(name: string): string {
  return `"${escapeString(name)}"`;
}

/** Escapes a quoted DOT string, in which only quotes and backslashes are special. */
function escapeString(line: string): string {
  return withoutControlChars(line).replace(/["\\]/g, '\\$&');
}
