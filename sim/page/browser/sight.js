/** The viewport: the visible time range, and its mapping to x coordinates. */

/** The shortest visible range, in ms. */
const leastMs = 0.05;
/** The margin that may be shown before and after the run, as a fraction of its length. */
const beyond = 0.08;

export class Sight {
  /** @param {number} endMs The duration of the run. */
  constructor(endMs) {
    this.endMs = Math.max(endMs, leastMs);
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
    const span = Math.min(Math.max(to - from, leastMs), this.endMs * (1 + 2 * beyond));
    const room = this.endMs * beyond;
    this.from = Math.min(Math.max(from, -room), this.endMs + room - span);
    this.to = this.from + span;
  }

  /** Zooms in by `factor` around x, or out if it is below 1. */
  /** @param {number} factor @param {number} x */
  zoom(factor, x) {
    const fixed = this.msAt(x);
    const [before, after] = [(fixed - this.from) / factor, (this.to - fixed) / factor];
    this.show(fixed - before, fixed + after);
  }

  /** @param {number} px */
  pan(px) {
    const ms = px / this.pxPerMs;
    this.show(this.from + ms, this.to + ms);
  }

  /** Scrolls a time into view, with some context, if it is not visible. */
  /** @param {number} ms */
  reach(ms) {
    const span = this.to - this.from;
    if (ms < this.from) this.show(ms - span * 0.3, ms + span * 0.7);
    else if (ms > this.to) this.show(ms - span * 0.7, ms + span * 0.3);
  }

  /** Returns round times that are at least 100 px apart. */
  ticks() {
    const least = 100 / this.pxPerMs;
    let unit = 0.001;
    while (unit * 10 < least) unit *= 10;
    const step = unit * ([1, 2, 5].find((times) => unit * times >= least) ?? 10);
    const ticks = [];
    for (let at = Math.ceil(this.from / step) * step; at <= this.to; at += step) ticks.push(at);
    return ticks;
  }
}
