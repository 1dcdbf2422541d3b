/** Lays out a state's card: the name, properties and transition table inside its box. */

import { maxOf } from '../../machines/basics/arrays.js';
import type { ChartState, ChartTransition } from '../chart.js';
import {
  descriptionLines,
  guardTextOf,
  notesOf,
  propertiesOf,
  takenCountText,
  takenTextLengthMax,
  typeLabelsOf,
} from '../descriptions.js';
import {
  type Card,
  historyCircleOffset,
  lineHeight,
  nameFontSize,
  type PlacedLine,
  type PlacedRow,
  textFontSize,
} from './drawing.js';
import type { DrawnState } from './edges.js';
import {
  charactersWidth,
  maxLineWidth,
  type TextLine,
  type TextSpan,
  type Tone,
  widthOf,
  wrap,
} from './textLayout.js';

const padding = 14;
const headerHeight = 32;
const columnGap = 16;
const groupGap = 6;
const plainFontSize = 10.5;
const plainPadding = 11;
const widthMin = 96;
const cellLengthMax = 40;
/** The width of the table column that shows how often each transition was taken. */
const countColumnWidth = charactersWidth(takenTextLengthMax, textFontSize);

interface TransitionRow extends Omit<PlacedRow, 'top' | 'height'> {
  /** The row's cells: coverage count, event, guard, actions and target. A cell may wrap. */
  readonly cells: readonly (readonly TextLine[])[];
  readonly isFirstOfEvent: boolean;
}

export interface CardOptions {
  /** The number of characters at which a property wraps. */
  readonly lengthMax?: number;
  /** Lines that follow the state's properties. */
  readonly lines?: readonly TextLine[];
}

/** Lays out a state's name, properties and transitions. `nameOf` maps a state id to its name. */
export function cardOf(
  state: ChartState,
  nameOf: (id: string) => string,
  options: CardOptions = {},
): Card {
  const typeLabel = typeLabelsOf(state).map((text): TextSpan => ({ text, tone: 'hint' }));
  const name: TextLine = [{ text: shownName(state), tone: 'name' }, ...typeLabel];
  const properties = propertyLines(state, options);
  const rows = rowsOf(state, nameOf);
  const columns = columnsOf(rows);
  const width = Math.max(
    widthMin,
    widthOf(name, nameFontSize) + 2 * padding,
    maxLineWidth(properties, textFontSize) + 2 * padding,
    columns.end,
  );
  if (state.history !== undefined) return historyCardOf(state, state.history === 'deep');
  if (properties.length + rows.length + state.states.length === 0) {
    const texts = [centred(name, width / 2, 21, nameFontSize)];
    return { width, height: headerHeight, texts, rulers: [], rows: [] };
  }
  const header = [
    leftAligned(name, padding, 21, nameFontSize),
    ...properties.map((line, i) => leftAligned(line, padding, headerHeight + 11 + i * lineHeight)),
  ];
  const headerEnd = headerHeight + properties.length * lineHeight + (properties.length > 0 ? 5 : 0);
  const { end: height, texts, rulers, placedRows } = tableOf(rows, columns.starts, headerEnd);
  // A horizontal line separates the card from the child states below it.
  const bottomRuler = state.states.length > 0 ? [height] : [];
  const allTexts = [...header, ...texts];
  return { width, height, texts: allTexts, rulers: [...rulers, ...bottomRuler], rows: placedRows };
}

function shownName({ name, isOutside }: ChartState): string {
  return isOutside ? `→ ${name}` : name;
}

/** Lays out a history state: the letter H, around which a circle is drawn later, and the name. */
function historyCardOf(state: ChartState, isDeep: boolean): Card {
  const lines: readonly TextLine[] = [
    [{ text: state.name, tone: 'hint' }],
    ...propertyLines(state),
  ];
  const symbol = centred(
    [{ text: isDeep ? 'H*' : 'H', tone: 'name' }],
    historyCircleOffset,
    20.5,
    13,
  );
  const left = 2 * historyCircleOffset + 2;
  const texts = [symbol, ...lines.map((line, i) => leftAligned(line, left, 20 + i * lineHeight))];
  const width = left + maxLineWidth(lines, textFontSize) + padding;
  return {
    width,
    height: headerHeight + (lines.length - 1) * lineHeight,
    texts,
    rulers: [],
    rows: [],
  };
}

/** Places the table rows from `top` downwards. Adds a separator above each event, and padding. */
function tableOf(rows: readonly TransitionRow[], columnStarts: readonly number[], top: number) {
  const texts: PlacedLine[] = [];
  const rulers: number[] = [];
  const placedRows: PlacedRow[] = [];
  let y = top;
  for (const { cells, isFirstOfEvent, ...row } of rows) {
    if (isFirstOfEvent) {
      if (rulers.length > 0) y += groupGap;
      rulers.push(y);
      y += groupGap;
    }
    cells.forEach((lines, column) => {
      lines.forEach((line, i) => {
        texts.push(leftAligned(line, columnStarts[column]!, y + 11 + i * lineHeight));
      });
    });
    const height = lineHeight * maxOf(cells.map((lines) => lines.length));
    placedRows.push({ ...row, top: y - 2, height });
    y += height;
  }
  return { texts, rulers, placedRows, end: rows.length > 0 ? y + groupGap : y };
}

/** Lays out a box at least `width` wide, with only the centred name and entry actions. */
export function plainCardOf({ name, entry }: ChartState, width = 0): Card {
  const nameLine: TextLine = [{ text: name, tone: 'name' }];
  const actionLines = entry.flatMap((text) => wrap([{ text, tone: 'rule' }], cellLengthMax));
  const textWidth = Math.max(
    widthOf(nameLine, nameFontSize),
    maxLineWidth(actionLines, plainFontSize),
  );
  const cardWidth = Math.max(width, textWidth + 2 * plainPadding);
  const middle = cardWidth / 2;
  const texts = [
    centred(nameLine, middle, 28, nameFontSize),
    ...actionLines.map((line, i) => centred(line, middle, 48 + i * lineHeight, plainFontSize)),
  ];
  const height = 44 + actionLines.length * lineHeight;
  return { width: cardWidth, height, texts, rulers: [], rows: [] };
}

function leftAligned(line: TextLine, x: number, y: number, fontSize = textFontSize): PlacedLine {
  return { line, x, y, fontSize, anchor: 'start' };
}

function centred(line: TextLine, x: number, y: number, fontSize: number): PlacedLine {
  return { line, x, y, fontSize, anchor: 'middle' };
}

function propertyLines(
  state: DrawnState,
  { lengthMax = 2 * cellLengthMax, lines: moreLines = [] }: CardOptions = {},
): readonly TextLine[] {
  const sources = rowSourceText(state);
  const lines: readonly TextLine[] = [
    ...(sources === undefined ? [] : [[{ text: sources, tone: 'target' } as const]]),
    ...descriptionLines(state.description).map((text): TextLine => [{ text, tone: 'hint' }]),
    ...propertiesOf(state).map(
      ({ label, texts, isAction }): TextLine => [
        { text: label, tone: 'hint' },
        ...commaSeparated(texts, isAction ? 'rule' : 'hint'),
      ],
    ),
    ...moreLines,
  ];
  // `wrap` returns no lines for a blank line of a description, so keep that line explicitly.
  return lines.flatMap((line) => (line[0]!.text === '' ? [[]] : wrap(line, lengthMax)));
}

/** Says how many states lead to a shared target without an arrow. */
export function rowSourceText({ rowSourceCount: count = 0 }: DrawnState): string | undefined {
  return count === 0 ? undefined : `also from ${count} ${count === 1 ? 'state' : 'states'}`;
}

function rowsOf(
  { transitions }: ChartState,
  nameOf: (id: string) => string,
): readonly TransitionRow[] {
  return transitions.map((transition, index): TransitionRow => {
    const { event, taken, change, isInternal } = transition;
    const guard = guardTextOf(transition);
    const isFirstOfEvent = transitions[index - 1]?.event !== event;
    const cells = [
      taken === undefined
        ? []
        : wrapCell([{ text: takenCountText(taken), tone: taken === 0 ? 'never' : 'hint' }]),
      isFirstOfEvent ? wrapCell([{ text: event, tone: 'event' }]) : [],
      guard === undefined ? [] : wrapCell([{ text: `[${guard}]`, tone: 'guard' }]),
      splitAtLineBreaks(actionSpans(transition)).flatMap(wrapCell),
      wrapCell(targetSpans(transition, nameOf)),
    ];
    const targets = isInternal ? [] : transition.targets;
    return { cells, isFirstOfEvent, targets, isNeverTaken: taken === 0, change };
  });
}

/** Returns the actions of a transition, followed by its annotations. */
function actionSpans(transition: ChartTransition): readonly TextSpan[] {
  const notes = notesOf(transition).map((note): TextSpan => {
    return { text: transition.rules.length === 0 ? note : `(${note})`, tone: 'hint' };
  });
  return [...commaSeparated(transition.rules, 'rule'), ...notes];
}

function targetSpans(
  { isInternal, targets }: ChartTransition,
  nameOf: (id: string) => string,
): readonly TextSpan[] {
  if (isInternal) return [];
  return [{ text: '→', tone: 'target' }, ...commaSeparated(targets.map(nameOf), 'target')];
}

function splitAtLineBreaks(spans: TextLine): readonly TextLine[] {
  const lines: TextSpan[][] = [[]];
  for (const { text, tone } of spans) {
    for (const [i, part] of (tone === 'hint' ? text.split('\n') : [text]).entries()) {
      if (i > 0) lines.push([]);
      lines.at(-1)!.push({ text: part, tone });
    }
  }
  return lines;
}

function wrapCell(line: TextLine): readonly TextLine[] {
  return wrap(line, cellLengthMax);
}

export function commaSeparated(names: readonly string[], tone: Tone): readonly TextSpan[] {
  return names.map((name, i) => ({ text: i < names.length - 1 ? `${name},` : name, tone }));
}

/** Returns the x offset of each column, and the total width including padding. */
function columnsOf(rows: readonly TransitionRow[]): { starts: readonly number[]; end: number } {
  const starts: number[] = [];
  let x = padding;
  for (const column of [0, 1, 2, 3, 4]) {
    starts.push(x);
    const lines = rows.flatMap(({ cells }) => cells[column]!);
    // The coverage column has a fixed width, so that the layout does not depend on the counts.
    const width =
      column === 0 && lines.length > 0 ? countColumnWidth : maxLineWidth(lines, textFontSize);
    if (width > 0) x += width + columnGap;
  }
  return { starts, end: x - columnGap + padding };
}
