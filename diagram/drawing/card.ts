/**
 * Lays out the card of a state: its name, its properties, and its table of transitions in source
 * order.
 */
import type { ChartState, ChartTransition } from '../chart.js';
import { notesOf, takenLengthMax, takenText, wordsOf } from '../words.js';
import { type Card, lineHeight, nameFontSize, type PlacedLine, textFontSize } from './drawing.js';
import {
  charactersWidth,
  type Line,
  type Span,
  type Tone,
  widthOf,
  widthOfAll,
  wrap,
} from './lines.js';

const padding = 14;
const headHeight = 32;
const columnGap = 16;
const groupGap = 6;
const plainFontSize = 10.5;
const plainPadding = 11;
const widthMin = 96;
const cellLengthMax = 40;
/** The width of the coverage column. */
const takenWidth = charactersWidth(takenLengthMax, textFontSize);

/** One transition in the table. */
interface Row {
  /** The coverage count, event, guard, actions and target. A cell may wrap over several lines. */
  readonly cells: readonly (readonly Line[])[];
  readonly isFirstOfEvent: boolean;
  readonly isNeverTaken: boolean;
}

/** Returns the full card of a state. `nameOf` maps a state id to its name. */
export function cardOf(state: ChartState, nameOf: (id: string) => string): Card {
  const kind: Line = state.type === 'parallel' ? [{ text: 'parallel', tone: 'hint' }] : [];
  const name: Line = [{ text: state.name, tone: 'name' }, ...kind];
  const deeds = deedsOf(state);
  const rows = rowsOf(state, nameOf);
  const columns = columnsOf(rows);
  const width = Math.max(
    widthMin,
    widthOf(name, nameFontSize) + 2 * padding,
    widthOfAll(deeds, textFontSize) + 2 * padding,
    columns.end,
  );
  if (deeds.length + rows.length + state.states.length === 0) {
    const texts = [centred(name, width / 2, 21, nameFontSize)];
    return { width, height: headHeight, texts, rulers: [], neverTaken: [] };
  }
  const head = [
    placed(name, padding, 21, nameFontSize),
    ...deeds.map((line, i) => placed(line, padding, headHeight + 11 + i * lineHeight)),
  ];
  const headEnd = headHeight + deeds.length * lineHeight + (deeds.length > 0 ? 5 : 0);
  const { end: height, texts, rulers, neverTaken } = tableOf(rows, columns.starts, headEnd);
  // A ruler separates the card from the child states below it.
  const floor = state.states.length > 0 ? [height] : [];
  const all = [...head, ...texts];
  return { width, height, texts: all, rulers: [...rulers, ...floor], neverTaken };
}

/** Places the rows from `top` down, with a ruler above each event and padding at the end. */
function tableOf(rows: readonly Row[], starts: readonly number[], top: number) {
  const texts: PlacedLine[] = [];
  const rulers: number[] = [];
  const neverTaken: [number, number][] = [];
  let y = top;
  for (const { cells, isFirstOfEvent, isNeverTaken } of rows) {
    if (isFirstOfEvent) {
      if (rulers.length > 0) y += groupGap;
      rulers.push(y);
      y += groupGap;
    }
    cells.forEach((lines, column) => {
      lines.forEach((line, i) => {
        texts.push(placed(line, starts[column]!, y + 11 + i * lineHeight));
      });
    });
    const height = lineHeight * Math.max(...cells.map((lines) => lines.length));
    if (isNeverTaken) neverTaken.push([y - 2, height]);
    y += height;
  }
  return { texts, rulers, neverTaken, end: rows.length > 0 ? y + groupGap : y };
}

/** Returns a card with only the name and the entry actions, centred, at least `width` wide. */
export function plainCardOf({ name, entry }: ChartState, width = 0): Card {
  const nameLine: Line = [{ text: name, tone: 'name' }];
  const rules = entry.flatMap((text) => wrap([{ text, tone: 'rule' }], cellLengthMax));
  const textWidth = Math.max(widthOf(nameLine, nameFontSize), widthOfAll(rules, plainFontSize));
  const widest = Math.max(width, textWidth + 2 * plainPadding);
  const middle = widest / 2;
  const texts = [
    centred(nameLine, middle, 28, nameFontSize),
    ...rules.map((line, i) => centred(line, middle, 48 + i * lineHeight, plainFontSize)),
  ];
  const height = 44 + rules.length * lineHeight;
  return { width: widest, height, texts, rulers: [], neverTaken: [] };
}

function placed(line: Line, x: number, y: number, fontSize = textFontSize): PlacedLine {
  return { line, x, y, fontSize, anchor: 'start' };
}

function centred(line: Line, x: number, y: number, fontSize: number): PlacedLine {
  return { line, x, y, fontSize, anchor: 'middle' };
}

/** Formats the properties of a state as wrapped lines. */
function deedsOf(state: ChartState): readonly Line[] {
  return wordsOf(state).flatMap(({ word, texts, isRule }) =>
    wrap(
      [{ text: word, tone: 'hint' }, ...spans(texts, isRule ? 'rule' : 'hint')],
      2 * cellLengthMax,
    ),
  );
}

function rowsOf({ transitions }: ChartState, nameOf: (id: string) => string): readonly Row[] {
  return transitions.map((transition, index): Row => {
    const { event, guard, taken } = transition;
    const isFirstOfEvent = transitions[index - 1]?.event !== event;
    const cells = [
      taken === undefined
        ? []
        : cell([{ text: takenText(taken), tone: taken === 0 ? 'never' : 'hint' }]),
      isFirstOfEvent ? cell([{ text: event, tone: 'event' }]) : [],
      guard === undefined ? [] : cell([{ text: `[${guard}]`, tone: 'guard' }]),
      cell(rulesOf(transition)),
      cell(targetOf(transition, nameOf)),
    ];
    return { cells, isFirstOfEvent, isNeverTaken: taken === 0 };
  });
}

/** Returns the actions of a transition, followed by its annotations. */
function rulesOf(transition: ChartTransition): readonly Span[] {
  const notes = notesOf(transition).map((note): Span => {
    return { text: transition.rules.length === 0 ? note : `(${note})`, tone: 'hint' };
  });
  return [...spans(transition.rules, 'rule'), ...notes];
}

function targetOf(
  { isInternal, targets }: ChartTransition,
  nameOf: (id: string) => string,
): readonly Span[] {
  if (isInternal) return [];
  return [{ text: '→', tone: 'target' }, ...spans(targets.map(nameOf), 'target')];
}

function cell(line: Line): readonly Line[] {
  return wrap(line, cellLengthMax);
}

/** Returns one span per name, separated by commas. */
function spans(names: readonly string[], tone: Tone): readonly Span[] {
  return names.map((name, i) => ({ text: i < names.length - 1 ? `${name},` : name, tone }));
}

/** Returns the x offset of each column, and the total width including padding. */
function columnsOf(rows: readonly Row[]): { starts: readonly number[]; end: number } {
  const starts: number[] = [];
  let x = padding;
  for (const column of [0, 1, 2, 3, 4]) {
    starts.push(x);
    const lines = rows.flatMap(({ cells }) => cells[column]!);
    // The coverage column has a fixed width, so that the layout does not depend on the counts.
    const width = column === 0 && lines.length > 0 ? takenWidth : widthOfAll(lines, textFontSize);
    if (width > 0) x += width + columnGap;
  }
  return { starts, end: x - columnGap + padding };
}
