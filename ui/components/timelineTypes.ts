/** The data model of a timeline. Each page converts its own data to these types. */
import type { OutcomeType } from '../../machines/state/outcome.js';

export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

/** An interval during which a server kept its role and term. */
export interface Span extends Interval {
  readonly role: string;
  readonly term: number;
  /** The state of a node that is not a Raft server. If it is set, `term` only selects a colour. */
  readonly label?: string | undefined;
  /** Why the server was inactive during this interval, such as `down`. */
  readonly absence?: string | undefined;
}

/** A log's last index and commit index, from the time `atMs` until the next `LogPoint`. */
export interface LogPoint {
  readonly atMs: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

export interface Lane {
  readonly name: string;
  readonly spans: readonly Span[];
  /** The times of heartbeats that are drawn as tick marks instead of arrows. */
  readonly ticks?: readonly number[];
  readonly faults?: readonly (Interval & { readonly label: string })[];
  /** The growth of the server's log, in order of time. It is drawn under the lane. */
  readonly log?: readonly LogPoint[];
  /** The server's steps, in order of time. They are drawn as dots if few of them are visible. */
  readonly steps?: readonly { readonly atMs: number; readonly isMinor: boolean }[];
}

export interface Arrow extends Interval {
  /** `from` and `to` are the lane numbers of the sender and the receiver. */
  readonly from: number;
  readonly to: number;
  readonly term: number;
  /** Faint arrows are left out where the diagram is crowded. */
  readonly style: 'solid' | 'thick' | 'dashed' | 'faint';
  /** The fraction of the distance, from 0 to 1, that the message travelled before it was lost. */
  readonly lostAfter?: number | undefined;
}

export interface OperationBar extends Interval {
  readonly label: string;
  readonly outcome: OutcomeType;
  /** The linearization point. */
  readonly pointMs?: number | undefined;
  /** Whether this operation's result is impossible in every sequential order of the operations. */
  readonly isUnexplained?: boolean | undefined;
}

export interface TimelineModel {
  /** The time span of the whole run, which the overview shows. */
  readonly extent: Interval;
  readonly lanes: readonly Lane[];
  /** The width of the column of lane names, in px. Default 56. */
  readonly namesWidth?: number | undefined;
  readonly arrows?: readonly Arrow[];
  readonly clients?: readonly { readonly name: string; readonly bars: readonly OperationBar[] }[];
  readonly violations?: readonly {
    readonly atMs: number;
    readonly label: string;
    readonly lane?: number | undefined;
  }[];
  /** For each interval, the fraction of the runs forked there that fail. Drawn in the overview. */
  readonly failureRates?: readonly (Interval & { readonly rate: number })[] | undefined;
}

/** A selected event and its causes. The selected event's point comes first. */
export interface CauseChain {
  readonly points: readonly { readonly atMs: number; readonly lane: number }[];
  readonly arrows: readonly Arrow[];
}

export interface TimelineView {
  /** The visible time span. */
  readonly range: Interval;
  /** The cursor's time. Later events are drawn paler, unless `causeChain` is set. */
  readonly cursorMs?: number | undefined;
  readonly causeChain?: CauseChain | undefined;
  /** Times that the overview marks, such as the matches of a search. */
  readonly marksMs?: readonly number[] | undefined;
  /** Nothing after this time is drawn. */
  readonly horizonMs?: number | undefined;
  /** Draws only thin lanes. */
  readonly isCompact?: boolean | undefined;
  /** Labels the time axis. Default: seconds. */
  readonly formatTime?: ((ms: number) => string) | undefined;
}
