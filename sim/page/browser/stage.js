/** The vertical layout of the canvas, and its colours and font. */

/** @typedef {import('./story.js').Story} Story */
/** @typedef {import('./sight.js').Sight} Sight */

/** The minimum and maximum height of a lane, in px. */
const laneHeights = [78, 170];

/** The positions and heights of the parts of the canvas, in px from its top. */
export class Stage {
  /** The lanes grow to fill `availablePx`, within their limits. */
  /** @param {Story} story @param {number} room */
  constructor(story, room) {
    const bandRows = story.bandRows.reduce((most, row) => Math.max(most, row + 1), 0);
    this.axisHeight = 24;
    this.bandHeight = 18;
    this.bandsTop = this.axisHeight + 4;
    this.lanesTop = this.bandsTop + bandRows * this.bandHeight + 4;
    this.barHeight = story.barRows > 16 ? 9 : 16;
    const below = 10 + story.barRows * this.barHeight + 12;
    const lanes = story.run.lanes.length;
    const [least = 0, most = 0] = laneHeights;
    const fitting = Math.floor((room - this.lanesTop - below) / lanes);
    this.laneHeight = Math.min(Math.max(fitting, least), most);
    /** The height of a log. */
    this.logHeight = Math.round(this.laneHeight / 5);
    this.height = this.lanesTop + lanes * this.laneHeight + below;
    this.barsTop = this.height - below + 10;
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
export function colours() {
  const style = getComputedStyle(document.documentElement);
  return (/** @type {string} */ name) => style.getPropertyValue(`--${name}`);
}

/** The font of the canvas. */
export const font = "12px -apple-system, 'Segoe UI', Helvetica, Arial, 'DejaVu Sans', sans-serif";
