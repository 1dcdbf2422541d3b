/** Computes the positions of a timeline's parts in CSS pixels, for drawing and hit testing. */
import type { Size } from './parts.js';
import type { Arrow, Interval, TimelineModel, TimelineView } from './timelineTypes.js';

export const axisHeight = 24;
export const overviewHeight = 26;
export const failureRatesHeight = 14;
/** A lane of at least this height, in px, has space for term labels and a chart of the log. */
export const tallLaneHeight = 60;

export type Segment = readonly [x1: number, y1: number, x2: number, y2: number];

export class TimelineLayout {
  /** The edges of the area that contains the servers' lanes and the clients' rows. */
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
  readonly laneHeight: number;
  readonly clientHeight: number;
  readonly #laneCount: number;
  readonly #range: Interval;

  constructor({ width, height }: Size, model: TimelineModel, view: TimelineView) {
    const { isCompact, cursorMs, range } = view;
    this.#laneCount = model.lanes.length;
    this.#range = range;
    [this.left, this.right] = isCompact ? [6, width - 6] : [model.namesWidth ?? 56, width - 18];
    this.top = isCompact ? 4 : axisHeight;
    const footerHeight = overviewHeight + (model.failureRates ? failureRatesHeight : 0);
    this.bottom = height - (isCompact ? 10 : cursorMs === undefined ? 4 : footerHeight);
    const clientCount = isCompact ? 0 : (model.clients?.length ?? 0);
    const total = this.bottom - this.top - (clientCount > 0 ? 10 : 0);
    const clientsHeightMax = Math.max(total * 0.4, total - this.#laneCount * tallLaneHeight);
    this.clientHeight = Math.min(22, clientsHeightMax / Math.max(1, clientCount));
    this.laneHeight = (total - clientCount * this.clientHeight) / Math.max(1, this.#laneCount);
  }

  /** Returns the x coordinate of a time. The range defaults to the visible time range. */
  x(ms: number, { fromMs, toMs } = this.#range): number {
    return this.left + ((ms - fromMs) / (toMs - fromMs || 1)) * (this.right - this.left);
  }

  /** The inverse of {@link x}. */
  msAt(x: number, { fromMs, toMs } = this.#range): number {
    return fromMs + ((x - this.left) / (this.right - this.left)) * (toMs - fromMs);
  }

  laneY(lane: number): number {
    return this.top + (lane + 0.5) * this.laneHeight;
  }

  /** Returns the number of the lane at `y`, which may be out of range. */
  laneAt(y: number): number {
    return Math.floor((y - this.top) / this.laneHeight);
  }

  clientY(row: number): number {
    return this.laneY(this.#laneCount - 0.5) + 8 + (row + 0.5) * this.clientHeight;
  }

  /** Returns the number of the client's row at `y`, which may be out of range. */
  clientAt(y: number): number {
    return Math.round((y - this.clientY(0)) / this.clientHeight);
  }

  /** Returns the line segment of a message's arrow. It ends early if the message was lost. */
  segmentOf({ from, to, fromMs, toMs, lostAfter = 1 }: Arrow): Segment {
    const direction = Math.sign(to - from);
    const [x1, y1] = [this.x(fromMs), this.laneY(from) + direction * 3];
    const [x2, y2] = [this.x(toMs), this.laneY(to) - direction * 5];
    return [x1, y1, x1 + (x2 - x1) * lostAfter, y1 + (y2 - y1) * lostAfter];
  }
}
