/**
 * Writes a statechart as PlantUML text. A change of state is an arrow, and internal transitions are
 * listed in the state's box. PlantUML cannot draw an arrow into or out of a region (a child of a
 * parallel state). Such transitions are therefore listed in the box too.
 */
import { type Chart, type ChartState } from '../chart.js';
import { hasFrame, stateLines, titleOf, transitionTexts, uniqueNames } from '../descriptions.js';
import { edgesOf, historyDefaults } from '../drawing/edges.js';
import { safeIdentifiers, withoutControlChars } from '../escaping.js';

/** PlantUML's keywords, which cannot be state ids. */
const reservedWords = [
  ['state', 'note', 'end', 'hide', 'skinparam', 'title', 'left', 'right', 'scale'],
  ['remove', 'restore'],
].flat();

interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly text: string;
}

interface WriteContext {
  readonly names: ReadonlyMap<string, string>;
  readonly displayNames: ReadonlyMap<string, string>;
  readonly arrows: readonly Arrow[];
  /** Maps each state id to the innermost parallel region that contains the state, if any. */
  readonly regions: ReadonlyMap<string, string | undefined>;
}

/** Returns the PlantUML text of a chart, with a final newline. */
export function toPlantUml(chart: Chart): string {
  const context: WriteContext = {
    names: safeIdentifiers(chart, reservedWords),
    displayNames: uniqueNames(chart),
    arrows: arrowsOf(chart),
    regions: new Map(regionsOf(chart, undefined)),
  };
  return [
    '@startuml',
    'hide empty description',
    ...(hasFrame(chart) ? declarationLines(chart, context) : childLines(chart, context)),
    ...arrowLines(undefined, context),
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

/**
 * Pairs each state id with the innermost region (child of a parallel state) that contains it. A
 * history state of a parallel state counts as part of the first region.
 */
function regionsOf(state: ChartState, region: string | undefined): [string, string | undefined][] {
  const firstRegionId = state.states.find(({ type }) => type !== 'history')?.id;
  const nestedItems = state.states.flatMap((child) => {
    if (state.type !== 'parallel') return regionsOf(child, region);
    return regionsOf(child, child.type === 'history' ? firstRegionId : child.id);
  });
  return [[state.id, region], ...nestedItems];
}

function declarationLines(state: ChartState, context: WriteContext): readonly string[] {
  const id = context.names.get(state.id)!;
  const texts = [...stateLines(state), ...undrawnArrowTexts(state, context)]
    .flatMap((text) => text.split('\n'))
    .map((line) => escapeText(line) || '<U+00a0>');
  const finalArrow = state.type === 'final' && !state.isOutside ? [`${id} --> [*]`] : [];
  // PlantUML draws the symbol of a history state itself.
  const title = state.history === undefined ? titleOf(state) : state.name;
  const declaration = `state "${escapeText(title)}" as ${id}${styleOf(state)}`;
  if (state.states.length > 0) {
    // PlantUML accepts a region's arrows only inside the region's braces.
    const nestedItems = [...childLines(state, context), ...arrowLines(state.id, context)];
    return [
      `${declaration} {`,
      ...nestedItems.map((line) => `  ${line}`),
      '}',
      ...texts.map((text) => `${id} : ${text}`),
    ];
  }
  // The circle of a history state cannot hold text.
  const isHistory = state.type === 'history';
  return [
    declaration,
    ...texts.map((text) => (isHistory ? `note right of ${id} : ${text}` : `${id} : ${text}`)),
    ...finalArrow,
  ];
}

function childLines(state: ChartState, context: WriteContext): readonly string[] {
  if (state.type === 'parallel') {
    const historyStates = state.states.filter(({ type }) => type === 'history');
    const regions = state.states.filter(({ type }) => type !== 'history');
    return regions.flatMap((region, i) => [
      ...(i === 0
        ? historyStates.flatMap((history) => declarationLines(history, context))
        : ['--']),
      ...declarationLines(region, context),
      ...(region.states.length === 0 ? arrowLines(region.id, context) : []),
    ]);
  }
  const rules = state.initial?.rules.join(', ') ?? '';
  const label = rules === '' ? '' : ` : ${escapeText(rules)}`;
  const targets = state.initial?.targets ?? [];
  return [
    ...targets.map((to) => `[*] --> ${context.names.get(to)}${label}`),
    ...state.states.flatMap((child) => declarationLines(child, context)),
  ];
}

/** Returns the arrows within a region, or outside all regions if `region` is undefined. */
function arrowLines(region: string | undefined, context: WriteContext): readonly string[] {
  const { arrows, names, regions } = context;
  return arrows
    .filter((arrow) => isDrawn(arrow, context) && regions.get(arrow.from) === region)
    .map(({ from, to, text }) => {
      const label = text === '' ? '' : ` : ${text.split('\n').map(escapeText).join('\\n')}`;
      return `${names.get(from)} --> ${names.get(to)}${label}`;
    });
}

/** Lists as text the arrows that PlantUML cannot draw, because they cross a region's border. */
function undrawnArrowTexts(state: ChartState, context: WriteContext): readonly string[] {
  return context.arrows
    .filter((arrow) => arrow.from === state.id && !isDrawn(arrow, context))
    .map(({ to, text }) => [text, '\u2192', context.displayNames.get(to)].join(' ').trim());
}

function isDrawn({ from, to }: Arrow, { regions }: WriteContext): boolean {
  return regions.get(from) === regions.get(to);
}

function styleOf({ history, isActive }: ChartState): string {
  const stereotypes = { shallow: ' <<history>>', deep: ' <<history*>>' };
  const stereotype = history === undefined ? '' : stereotypes[history];
  return stereotype + (isActive === true ? ' #fff3c4' : '');
}

/** Replaces the characters that are syntax in PlantUML with their code points. */
function escapeText(text: string): string {
  return withoutControlChars(text).replace(
    /[\\"<>~|#{}*&%]|^[=-]|([_/.[-])(?=\1)/g,
    (character) => {
      return `<U+${character.codePointAt(0)!.toString(16).padStart(4, '0')}>`;
    },
  );
}
