/**
 * Defines a drawing: a chart with positions for everything. A layout produces the drawing, and the
 * SVG writer renders it. Units are pixels at natural size. x grows to the right, and y grows
 * downwards.
 */
import type { Change, ChartState } from '../chart.js';
import { maxLineWidth, type TextLine } from './textLayout.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Box extends Point, Size {}

/** A positioned line of text. `y` is its baseline, and `x` its start or middle (see `anchor`). */
export interface PlacedLine extends Point {
  readonly line: TextLine;
  readonly fontSize: number;
  readonly anchor: 'start' | 'middle';
}

/** The content of a state's box, relative to the box's top left corner. */
export interface Card extends Size {
  readonly texts: readonly PlacedLine[];
  /** The y offsets of the horizontal separator lines. */
  readonly rulers: readonly number[];
  readonly rows: readonly PlacedRow[];
}

/** The band that one transition takes in a state's table. */
export interface PlacedRow {
  readonly top: number;
  readonly height: number;
  /** The ids of the states to which the transition leads. */
  readonly targets: readonly string[];
  /** True if there is coverage data and the transition was not taken. */
  readonly isNeverTaken: boolean;
  /** In a chart of differences: how the transition differs from the old version. */
  readonly change: Change | undefined;
}

export interface PlacedState {
  readonly state: ChartState;
  /**
   * The CSS class of the box:
   * - `step`: a state in an overview
   * - `state`: a leaf state
   * - `around`: a state with children
   * - `end`: a final or history state
   * - `connector`: a small box that represents the enclosing state, or a state of another picture
   */
  readonly kind: 'step' | 'state' | 'around' | 'end' | 'connector';
  /** Whether the state is a region, which means a child of a parallel state. */
  readonly isRegion?: boolean;
  readonly box: Box;
  readonly card: Card;
}

/** An arrow between two states, or from the dot that marks a compound state's initial child. */
export interface PlacedEdge {
  /** The ids of the source and target states. An initial dot has an id of its own. */
  readonly from: string;
  readonly to: string;
  /** The points of the polyline, at least two. */
  readonly route: readonly Point[];
  readonly label: Box;
  readonly lines: readonly TextLine[];
  /** The indexes of the lines at which a further transition starts, below a dividing line. */
  readonly dividers?: readonly number[];
  /** Whether the edge leads to the next sibling. Layouts keep such edges straight. */
  readonly isMain: boolean;
  /** True if there is coverage data and none of the edge's transitions was taken. */
  readonly isNeverTaken: boolean;
  /** In a chart of differences: how the edge differs from the old version. */
  readonly change?: Change | undefined;
}

/** How the children of a state are placed: in layers that follow a direction, or in rows. */
export type Arrangement = 'down' | 'right' | 'rows';

export interface Drawing extends Size {
  /** The positioned states, with parents before their children. */
  readonly states: readonly PlacedState[];
  /** The centres of the dots that mark initial states. */
  readonly dots: readonly Point[];
  readonly edges: readonly PlacedEdge[];
  /** A line of text below the drawing, which its size does not include. */
  readonly caption?: string;
  /** The arrangement of each state that has children, by id. */
  readonly arrangements?: ReadonlyMap<string, Arrangement>;
  /** Whether the compact layout made the drawing. */
  readonly isCompact?: boolean;
}

/** The font sizes of state names and of other text, and the height of a line. */
export const nameFontSize = 16;
export const textFontSize = 11.5;
export const lineHeight = 17;

/** The distance of a history state's circle from the left and top of its box. */
export const historyCircleOffset = 16;

/** The number of characters at which an edge label wraps. */
export const labelLengthMax = 46;

/** The screen on which a picture should fit. */
export const screen: Size = { width: 1920, height: 1080 };
/** The smallest scale at which text is readable: about 10 pixels high. */
export const readableScaleMin = 0.85;

/** Returns the largest scale at which a drawing fits on the screen. */
export function screenScale({ width, height }: Size): number {
  return Math.min(screen.width / width, screen.height / height);
}

export function labelSize(lines: readonly TextLine[] = []): Size {
  return { width: maxLineWidth(lines, textFontSize), height: lines.length * lineHeight };
}

/** The text of an arrow: the lines of each transition that the arrow stands for. */
export type LabelSections = readonly (readonly TextLine[])[];

export type LabelText = Pick<PlacedEdge, 'lines' | 'dividers'>;

/** Stacks the sections of a label, with a divider between them. */
export function dividedLabel(sections: LabelSections): LabelText {
  let lineCount = 0;
  const ends = sections
    .filter(({ length }) => length > 0)
    .map(({ length }) => (lineCount += length));
  return { lines: sections.flat(), dividers: ends.slice(0, -1) };
}
