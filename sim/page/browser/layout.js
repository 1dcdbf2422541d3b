/** The vertical layout of the canvas, and its colours and font. */

/** @typedef {import('./runModel.js').RunModel} RunModel */
/** @typedef {import('./viewport.js').Viewport} Viewport */

/** The minimum and maximum height of a lane, in px. */
const laneHeights = [78, 170];

/** The positions and heights of the parts of the canvas, in px from its top. */
export class Layout {
  /** The lanes grow to fill `availablePx`, within their limits. */
  /** @param {RunModel} model @param {number} availablePx */
  constructor(model, availablePx) {
    const bandRows = model.bandRows.reduce((rowCount, row) => Math.max(rowCount, row + 1), 0);
    this.axisHeight = 24;
    this.bandHeight = 18;
    this.bandsTop = this.axisHeight + 4;
    this.lanesTop = this.bandsTop + bandRows * this.bandHeight + 4;
    this.barHeight = model.barRows > 16 ? 9 : 16;
    const barsHeight = 10 + model.barRows * this.barHeight + 12;
    const lanes = model.run.lanes.length;
    const [minHeight = 0, maxHeight = 0] = laneHeights;
    const fittingHeight = Math.floor((availablePx - this.lanesTop - barsHeight) / lanes);
    this.laneHeight = Math.min(Math.max(fittingHeight, minHeight), maxHeight);
    /** The height of the log chart under each lane. */
    this.logHeight = Math.round(this.laneHeight / 5);
    this.height = this.lanesTop + lanes * this.laneHeight + barsHeight;
    this.barsTop = this.height - barsHeight + 10;
  }

  /** Returns the y of a lane's centre line. */
  /** @param {number} lane */
  laneY(lane) {
    return this.lanesTop + lane * this.laneHeight + this.laneHeight * 0.44;
  }

  /** Returns the lane at `y`, which may be out of range. */
  /** @param {number} y */
  laneAt(y) {
    return Math.floor((y - this.lanesTop) / this.laneHeight);
  }
}

/** Returns a lookup of the current theme's colours, by name. */
export function themeColours() {
  const style = getComputedStyle(document.documentElement);
  return (/** @type {string} */ name) => style.getPropertyValue(`--${name}`);
}

/** The font of the canvas. */
export const canvasFont =
  "12px -apple-system, 'Segoe UI', Helvetica, Arial, 'DejaVu Sans', sans-serif";
