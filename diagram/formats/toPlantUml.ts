/**
 * Writes a statechart as PlantUML text. A change of state is an arrow, and internal transitions are
 * listed in the state's box. PlantUML cannot draw an arrow into or out of a region of a parallel
 * state, so those are listed too.
 */
import { type Chart, type ChartState, statesOf } from '../chart.js';
import { edgesOf, historyDefaults } from '../drawing/edges.js';
import { hasFrame, stateLines, transitionTexts } from '../words.js';
import { plainNames, withoutControls } from './plainNames.js';

/** PlantUML's keywords, which cannot be state ids. */
const reserved = [
  ['state', 'note', 'end', 'hide', 'skinparam', 'title', 'left', 'right', 'scale'],
  ['remove', 'restore'],
].flat();

/** A labelled arrow between two state ids. */
interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly text: string;
}

/** Lookup tables for writing one chart. */
interface Writing {
  readonly names: ReadonlyMap<string, string>;
  readonly texts: ReadonlyMap<string, string>;
  readonly arrows: readonly Arrow[];
  /** The innermost region that contains each state, if any. */
  readonly regions: ReadonlyMap<string, string | undefined>;
}

/** Returns the PlantUML text of a chart, with a final newline. */
export function toPlantUml(chart: Chart): string {
  const writing: Writing = {
    names: plainNames(chart, reserved),
    texts: new Map(statesOf(chart).map(({ id, name }) => [id, name])),
    arrows: arrowsOf(chart),
    regions: new Map(regionsOf(chart, undefined)),
  };
  return [
    '@startuml',
    'hide empty description',
    ...(hasFrame(chart) ? linesOf(chart, writing) : insideLines(chart, writing)),
    ...arrowLines(undefined, writing),
    '@enduml',
    '',
  ].join('\n');
}

function arrowsOf(chart: Chart): readonly Arrow[] {
  const edges = edgesOf(chart).flatMap(({ from, to, transitions }) =>
    transitionTexts(transitions).map((text) => ({ from, to, text })),
  );
  return [...historyDefaults(chart).map(([from, to]) => ({ from, to, text: '' })), ...edges];
}

/** Pairs each state id with its innermost region. A history state belongs to the first region. */
function regionsOf(state: ChartState, region: string | undefined): [string, string | undefined][] {
  const first = state.states.find(({ type }) => type !== 'history')?.id;
  const inside = state.states.flatMap((child) => {
    if (state.type !== 'parallel') return regionsOf(child, region);
    return regionsOf(child, child.type === 'history' ? first : child.id);
  });
  return [[state.id, region], ...inside];
}

function linesOf(state: ChartState, writing: Writing): readonly string[] {
  const id = writing.names.get(state.id)!;
  const texts = [...stateLines(state), ...textsOfArrows(state, writing)].map(escaped);
  const end = state.type === 'final' ? [`${id} --> [*]`] : [];
  const named = `state "${escaped(state.name)}" as ${id}${lookOf(state)}`;
  if (state.states.length > 0) {
    // PlantUML accepts a region's arrows only inside the region's braces.
    const inside = [...insideLines(state, writing), ...arrowLines(state.id, writing)];
    return [
      `${named} {`,
      ...inside.map((line) => `  ${line}`),
      '}',
      ...texts.map((text) => `${id} : ${text}`),
    ];
  }
  // The circle of a history state cannot hold text.
  const isHistory = state.type === 'history';
  return [
    named,
    ...texts.map((text) => (isHistory ? `note right of ${id} : ${text}` : `${id} : ${text}`)),
    ...end,
  ];
}

function insideLines(state: ChartState, writing: Writing): readonly string[] {
  if (state.type === 'parallel') {
    const histories = state.states.filter(({ type }) => type === 'history');
    const regions = state.states.filter(({ type }) => type !== 'history');
    return regions.flatMap((region, i) => [
      ...(i === 0 ? histories.flatMap((history) => linesOf(history, writing)) : ['--']),
      ...linesOf(region, writing),
      ...(region.states.length === 0 ? arrowLines(region.id, writing) : []),
    ]);
  }
  const rules = state.initial?.rules.join(', ') ?? '';
  const label = rules === '' ? '' : ` : ${escaped(rules)}`;
  const targets = state.initial?.targets ?? [];
  return [
    ...targets.map((to) => `[*] --> ${writing.names.get(to)}${label}`),
    ...state.states.flatMap((child) => linesOf(child, writing)),
  ];
}

/** Returns the arrows within a region, or outside all regions if `region` is undefined. */
function arrowLines(region: string | undefined, writing: Writing): readonly string[] {
  const { arrows, names, regions } = writing;
  return arrows
    .filter((arrow) => isDrawn(arrow, writing) && regions.get(arrow.from) === region)
    .map(({ from, to, text }) => {
      const label = text === '' ? '' : ` : ${escaped(text)}`;
      return `${names.get(from)} --> ${names.get(to)}${label}`;
    });
}

/** Describes as text the arrows that cross a region's border. */
function textsOfArrows(state: ChartState, writing: Writing): readonly string[] {
  return writing.arrows
    .filter((arrow) => arrow.from === state.id && !isDrawn(arrow, writing))
    .map(({ to, text }) => [text, '\u2192', writing.texts.get(to)].join(' ').trim());
}

function isDrawn({ from, to }: Arrow, { regions }: Writing): boolean {
  return regions.get(from) === regions.get(to);
}

function lookOf({ history, isActive }: ChartState): string {
  const stereotypes = { shallow: ' <<history>>', deep: ' <<history*>>' };
  const stereotype = history === undefined ? '' : stereotypes[history];
  return stereotype + (isActive === true ? ' #fff3c4' : '');
}

/** Escapes the characters that are syntax in PlantUML as code points. */
function escaped(text: string): string {
  return withoutControls(text).replace(/[\\"<>~|#{}*&]|([_/-])(?=\1)/g, (character) => {
    return `<U+${character.codePointAt(0)!.toString(16).padStart(4, '0')}>`;
  });
}
