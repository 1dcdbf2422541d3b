/** Draws the lane of each server: its role, its term, and its log underneath. */

import { passingX } from './drawArrows.js';
import { firstAfter } from './story.js';

/** @typedef {import('./drawRun.js').Drawing} Drawing */
/** @typedef {import('../lanes.js').Lane} Lane */

/** The thickness of a lane for each role, in px. */
const thickness = new Map([
  ['follower', 5],
  ['preCandidate', 7],
  ['candidate', 9],
  ['leader', 13],
]);

/** @param {Drawing} drawing */
export function drawLanes(drawing) {
  const { canvas, story, stage, sight, colour } = drawing;
  const level = levelOf(drawing);
  for (const [number, lane] of story.run.lanes.entries()) {
    const y = stage.laneY(number);
    canvas.fillStyle = colour('grid');
    canvas.fillRect(sight.left, y, sight.right - sight.left, 1);
    const bottom = y + 12 + stage.logHeight;
    drawLog(drawing, lane.log, { bottom, level, of: 'lastIndex', name: 'log' });
    drawLog(drawing, lane.log, { bottom, level, of: 'commitIndex', name: 'committed' });
    drawSpans(drawing, lane, y);
  }
}

/** @param {Drawing} drawing @param {Lane} lane @param {number} y */
function drawSpans({ canvas, sight, colour }, { spans }, y) {
  for (const span of spans) {
    if (span.to < sight.from || span.from > sight.to) continue;
    const x = Math.max(sight.x(span.from), sight.left);
    const width = Math.max(Math.min(sight.x(span.to), sight.right) - x, 1.5);
    const thick = thickness.get(span.role) ?? 5;
    canvas.fillStyle = colour(span.role);
    canvas.fillRect(x, y - thick / 2, width, thick);
  }
}

/** Labels each term at its start or the left edge, clear of messages and with a halo. */
/** @param {Drawing} drawing */
export function drawTerms(drawing) {
  const { canvas, story, stage, sight, colour } = drawing;
  const passing = passingX(drawing);
  canvas.fillStyle = colour('ink');
  canvas.strokeStyle = colour('paper');
  canvas.lineWidth = 4;
  canvas.lineJoin = 'round';
  for (const [number, { spans }] of story.run.lanes.entries()) {
    let last = 0;
    let labelledTo = 0;
    for (const { from, to, term } of spans) {
      if (to < sight.from || from > sight.to || term === last) continue;
      const said = `term ${term}`;
      const { width } = canvas.measureText(said);
      const begin = Math.max(sight.x(from), sight.left) + 2;
      const x = Math.min(roomFor(passing[number] ?? [], begin, width), sight.right - width - 2);
      if (x < labelledTo) continue;
      last = term;
      labelledTo = x + width + 6;
      canvas.strokeText(said, x, stage.laneY(number) - 14);
      canvas.fillText(said, x, stage.laneY(number) - 14);
    }
  }
}

/** The maximum shift of a term label, in px. */
const farthest = 90;

/** Returns the first x at which no message crosses a label, or `preferredX` if that is too far. */
/** @param {readonly number[]} passing @param {number} wanted @param {number} width */
function roomFor(passing, wanted, width) {
  let free = wanted;
  for (const x of passing) if (x - 5 < free + width && x + 5 > free) free = x + 5;
  return free - wanted > farthest ? wanted : free;
}

/**
 * Returns a function that maps a log index to a height. The visible range of indexes fills the
 * available height, above a small base.
 * @param {Drawing} drawing
 */
function levelOf({ story, sight, stage: { logHeight } }) {
  const logs = story.run.lanes.map(({ log }) => log);
  const first = logs.map((log) => log[firstAfter(log, sight.from) - 1]?.commitIndex ?? 0);
  const last = logs.map((log) => log[firstAfter(log, sight.to) - 1]?.lastIndex ?? 0);
  const [least, most] = [Math.min(...first), Math.max(...last, 1)];
  const foot = Math.max(0, least - Math.max(1, (most - least) / 4));
  return (/** @type {number} */ index) => {
    return index === 0 ? 0 : Math.max((logHeight * (index - foot)) / (most - foot), 1);
  };
}

/**
 * Draws one index of a log over time, as a filled area.
 * @param {Drawing} drawing @param {Lane['log']} log
 * @param {{ bottom: number, level: (index: number) => number,
 *   of: 'lastIndex' | 'commitIndex', name: string }} options
 */
function drawLog({ canvas, story, sight, colour }, log, { bottom, level, of, name }) {
  let height = 0;
  canvas.beginPath();
  canvas.moveTo(sight.left, bottom);
  for (const point of log) {
    if (point.at > sight.to) break;
    const x = Math.max(sight.x(point.at), sight.left);
    canvas.lineTo(x, bottom - height);
    height = level(point[of]);
    canvas.lineTo(x, bottom - height);
  }
  const end = Math.min(sight.x(story.run.endMs), sight.right);
  canvas.lineTo(end, bottom - height);
  canvas.lineTo(end, bottom);
  canvas.fillStyle = colour(name);
  canvas.fill();
}
