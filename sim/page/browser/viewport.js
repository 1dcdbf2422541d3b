/** The viewport: the visible time range, and its mapping to x coordinates. */

/** The shortest visible range, in ms. */
const visibleMinMs = 0.05;
/** The margin that may be shown before and after the run, as a fraction of its length. */
const marginFraction = 0.08;

export class Viewport {
  /** @param {number} endMs The duration of the run. */
  constructor(endMs) {
    this.endMs = Math.max(endMs, visibleMinMs);
    this.from = 0;
    this.to = this.endMs;
    /** The x range of the timeline, in px. */
    this.left = 0;
    this.right = 1;
  }

  get pxPerMs() {
    return (this.right - this.left) / (this.to - this.from);
  }

  /** @param {number} ms */
  x(ms) {
    return this.left + (ms - this.from) * this.pxPerMs;
  }

  /** @param {number} x */
  msAt(x) {
    return this.from + (x - this.left) / this.pxPerMs;
  }

  /** @param {number} from @param {number} to */
  show(from, to) {
    const span = Math.min(Math.max(to - from, visibleMinMs), this.endMs * (1 + 2 * marginFraction));
    const marginMs = this.endMs * marginFraction;
    this.from = Math.min(Math.max(from, -marginMs), this.endMs + marginMs - span);
    this.to = this.from + span;
  }

  /** Zooms in by `factor` around x, or out if it is below 1. */
  /** @param {number} factor @param {number} x */
  zoom(factor, x) {
    const anchorMs = this.msAt(x);
    const [before, after] = [(anchorMs - this.from) / factor, (this.to - anchorMs) / factor];
    this.show(anchorMs - before, anchorMs + after);
  }

  /** @param {number} px */
  pan(px) {
    const ms = px / this.pxPerMs;
    this.show(this.from + ms, this.to + ms);
  }

  /** Scrolls a time into view, with some context, if it is not visible. */
  /** @param {number} ms */
  scrollTo(ms) {
    const span = this.to - this.from;
    if (ms < this.from) this.show(ms - span * 0.3, ms + span * 0.7);
    else if (ms > this.to) this.show(ms - span * 0.7, ms + span * 0.3);
  }

  /** Returns round times that are at least 100 px apart. */
  ticks() {
    const stepMinMs = 100 / this.pxPerMs;
    let unit = 0.001;
    while (unit * 10 < stepMinMs) unit *= 10;
    const step = unit * ([1, 2, 5].find((factor) => unit * factor >= stepMinMs) ?? 10);
    const ticks = [];
    for (let at = Math.ceil(this.from / step) * step; at <= this.to; at += step) ticks.push(at);
    return ticks;
  }
}
