/** Draws the lane of each server: its role, its term, and its log underneath. */

import { labelCrossings } from './drawArrows.js';
import { firstAfter } from './runModel.js';

/** @typedef {import('./drawRun.js').Drawing} Drawing */
/** @typedef {import('../runViewModel.js').Lane} Lane */

/** The thickness of a lane for each role, in px. */
const roleThickness = new Map([
  ['follower', 5],
  ['preCandidate', 7],
  ['candidate', 9],
  ['leader', 13],
]);

/** @param {Drawing} drawing */
export function drawLanes(drawing) {
  const { canvas, model, layout, viewport, colour } = drawing;
  const heightOf = logScaleOf(drawing);
  for (const [laneIndex, lane] of model.run.lanes.entries()) {
    const y = layout.laneY(laneIndex);
    canvas.fillStyle = colour('grid');
    canvas.fillRect(viewport.left, y, viewport.right - viewport.left, 1);
    const bottom = y + 12 + layout.logHeight;
    drawLog(drawing, lane.log, { bottom, level: heightOf, of: 'lastIndex', name: 'log' });
    drawLog(drawing, lane.log, { bottom, level: heightOf, of: 'commitIndex', name: 'committed' });
    drawSpans(drawing, lane, y);
  }
}

/** @param {Drawing} drawing @param {Lane} lane @param {number} y */
function drawSpans({ canvas, viewport, colour }, { spans }, y) {
  for (const span of spans) {
    if (span.to < viewport.from || span.from > viewport.to) continue;
    const x = Math.max(viewport.x(span.from), viewport.left);
    const width = Math.max(Math.min(viewport.x(span.to), viewport.right) - x, 1.5);
    const thicknessPx = roleThickness.get(span.role) ?? 5;
    canvas.fillStyle = colour(span.role);
    canvas.fillRect(x, y - thicknessPx / 2, width, thicknessPx);
  }
}

/**
 * Labels each term at its start, or at the left edge if the start is out of view. Labels are
 * outlined for legibility, and moved clear of message arrows.
 */
/** @param {Drawing} drawing */
export function drawTerms(drawing) {
  const { canvas, model, layout, viewport, colour } = drawing;
  const crossings = labelCrossings(drawing);
  canvas.fillStyle = colour('ink');
  canvas.strokeStyle = colour('paper');
  canvas.lineWidth = 4;
  canvas.lineJoin = 'round';
  for (const [laneIndex, { spans }] of model.run.lanes.entries()) {
    let lastTerm = 0;
    let labelledTo = 0;
    for (const { from, to, term } of spans) {
      if (to < viewport.from || from > viewport.to || term === lastTerm) continue;
      const label = `term ${term}`;
      const { width } = canvas.measureText(label);
      const startX = Math.max(viewport.x(from), viewport.left) + 2;
      const x = Math.min(
        freeLabelX(crossings[laneIndex] ?? [], startX, width),
        viewport.right - width - 2,
      );
      if (x < labelledTo) continue;
      lastTerm = term;
      labelledTo = x + width + 6;
      canvas.strokeText(label, x, layout.laneY(laneIndex) - 14);
      canvas.fillText(label, x, layout.laneY(laneIndex) - 14);
    }
  }
}

/** How far a term label may be moved to avoid message arrows, in px. */
const labelShiftMaxPx = 90;

/** Returns the first x at which no message crosses a label, or `preferredX` if that is too far. */
/** @param {readonly number[]} crossings @param {number} preferredX @param {number} width */
function freeLabelX(crossings, preferredX, width) {
  let freeX = preferredX;
  for (const x of crossings) if (x - 5 < freeX + width && x + 5 > freeX) freeX = x + 5;
  return freeX - preferredX > labelShiftMaxPx ? preferredX : freeX;
}

/**
 * Returns a function that maps a log index to a height. The visible range of indexes fills the
 * available height, above a small base.
 * @param {Drawing} drawing
 */
function logScaleOf({ model, viewport, layout: { logHeight } }) {
  const logs = model.run.lanes.map(({ log }) => log);
  const first = logs.map((log) => log[firstAfter(log, viewport.from) - 1]?.commitIndex ?? 0);
  const last = logs.map((log) => log[firstAfter(log, viewport.to) - 1]?.lastIndex ?? 0);
  const lowest = first.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  const highest = last.reduce((a, b) => Math.max(a, b), 1);
  const baseIndex = Math.max(0, lowest - Math.max(1, (highest - lowest) / 4));
  return (/** @type {number} */ index) => {
    return index === 0 ? 0 : Math.max((logHeight * (index - baseIndex)) / (highest - baseIndex), 1);
  };
}

/**
 * Draws one index of a log over time, as a filled area.
 * @param {Drawing} drawing @param {Lane['log']} log
 * @param {{ bottom: number, level: (index: number) => number,
 *   of: 'lastIndex' | 'commitIndex', name: string }} options
 */
function drawLog({ canvas, model, viewport, colour }, log, { bottom, level: heightOf, of, name }) {
  let height = 0;
  canvas.beginPath();
  canvas.moveTo(viewport.left, bottom);
  for (const point of log) {
    if (point.at > viewport.to) break;
    const x = Math.max(viewport.x(point.at), viewport.left);
    canvas.lineTo(x, bottom - height);
    height = heightOf(point[of]);
    canvas.lineTo(x, bottom - height);
  }
  const end = Math.min(viewport.x(model.run.endMs), viewport.right);
  canvas.lineTo(end, bottom - height);
  canvas.lineTo(end, bottom);
  canvas.fillStyle = colour(name);
  canvas.fill();
}
