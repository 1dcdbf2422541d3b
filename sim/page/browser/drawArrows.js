/** Draws messages, steps, and the cursor with its chain of causes. */
import { firstAfter } from './story.js';

/** @typedef {import('./drawRun.js').Drawing} Drawing */
/** @typedef {import('../arrows.js').Arrow} Arrow */

/** The number of causes of the selected event that are highlighted. */
export const causesMax = 40;
/** With fewer visible messages than this, all are drawn. */
const fewArrows = 700;
/** Steps are drawn only if at most this many events are visible. */
const stepsMax = 1_500;

/**
 * Draws the visible messages. Those that arrive in the same pixel are drawn once, and heartbeats
 * that changed nothing only if few messages are visible.
 */
/** @param {Drawing} drawing */
export function drawArrows(drawing) {
  const { canvas, sight, colour } = drawing;
  /** @type {Record<string, Path2D>} */
  const lines = {};
  const drawn = new Set();
  const inSight = arrowsInSight(drawing);
  const areFew = inSight.length < fewArrows;
  for (const arrow of inSight) {
    const { event, from, to, about, isLost } = arrow;
    const isTold = areFew || drawing.story.run.events[event]?.says !== undefined;
    if (!isTold && !isLost && about === 'entries') continue;
    const name = isLost ? 'lost' : about;
    const key = `${Math.round(sight.x(arrow.at))} ${from} ${to} ${name}`;
    if (drawn.has(key)) continue;
    drawn.add(key);
    trace((lines[name] ??= new Path2D()), drawing, arrow, sight.pxPerMs > 0.3);
  }
  canvas.lineWidth = 1;
  for (const name of ['entries', 'snapshot', 'election', 'lost']) {
    const path = lines[name];
    if (path === undefined) continue;
    canvas.strokeStyle = colour(name);
    canvas.globalAlpha = areFew || name === 'election' ? 1 : 0.4;
    canvas.stroke(path);
  }
  canvas.globalAlpha = 1;
}

/** @param {Pick<Drawing, 'story' | 'sight'>} drawing */
export function arrowsInSight({ story, sight }) {
  const { arrows } = story.run;
  const first = firstAfter(arrows, sight.from - 1e-6);
  const last = firstAfter(arrows, sight.to + story.longestFlight);
  return arrows.slice(first, last).filter(({ sentAt }) => sentAt <= sight.to);
}

/**
 * Returns, for each lane, the sorted x positions at which messages cross its term labels. Returns
 * none if many messages are visible, since there would be no gaps between them.
 * @param {Drawing} drawing
 */
export function passingX(drawing) {
  const { story, stage } = drawing;
  const arrows = arrowsInSight(drawing);
  const lines = arrows.length < fewArrows ? arrows.map((arrow) => lineOf(drawing, arrow)) : [];
  return story.run.lanes.map((_, lane) => {
    const y = stage.laneY(lane) - 18;
    const crossing = lines.filter(({ y1, y2 }) => Math.min(y1, y2) < y && Math.max(y1, y2) > y);
    return crossing
      .map(({ x1, y1, x2, y2 }) => x1 + ((y - y1) / (y2 - y1)) * (x2 - x1))
      .sort((one, other) => one - other);
  });
}

/** @param {Drawing} drawing @param {Arrow} arrow */
function lineOf({ sight, stage }, { from, to, sentAt, at, isLost }) {
  const down = to > from ? 1 : -1;
  const y1 = stage.laneY(from) + 7 * down;
  // A lost message is a short stub that reaches no lane.
  const y2 = isLost ? y1 + stage.laneHeight * 0.34 * down : stage.laneY(to) - 7 * down;
  return { x1: sight.x(sentAt), y1, x2: sight.x(at), y2 };
}

/** @param {Path2D} path @param {Drawing} drawing @param {Arrow} arrow @param {boolean} hasHead */
function trace(path, drawing, arrow, hasHead) {
  const { x1, y1, x2, y2 } = lineOf(drawing, arrow);
  path.moveTo(x1, y1);
  path.lineTo(x2, y2);
  if (arrow.isLost) {
    path.moveTo(x2 - 4, y2 - 4);
    path.lineTo(x2 + 4, y2 + 4);
    path.moveTo(x2 + 4, y2 - 4);
    path.lineTo(x2 - 4, y2 + 4);
  } else if (hasHead) {
    const long = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [(x2 - x1) / long, (y2 - y1) / long];
    path.moveTo(x2 - 7 * dx - 3 * dy, y2 - 7 * dy + 3 * dx);
    path.lineTo(x2, y2);
    path.lineTo(x2 - 7 * dx + 3 * dy, y2 - 7 * dy - 3 * dx);
  }
}

/** Draws a dot for each visible step, unless there are too many. */
/** @param {Drawing} drawing */
export function drawSteps({ canvas, story, sight, stage, colour }) {
  const { events } = story.run;
  const first = firstAfter(events, sight.from);
  const last = firstAfter(events, sight.to);
  if (last - first > stepsMax) return;
  for (let place = first; place < last; place++) {
    const event = events[place];
    if (event?.type !== 'step') continue;
    const hasChanged = event.says !== undefined;
    canvas.fillStyle = colour(hasChanged ? 'ink' : 'muted');
    const size = hasChanged ? 5 : 2;
    canvas.fillRect(sight.x(event.at) - size / 2, stage.laneY(event.lane) - size / 2, size, size);
  }
}

/** Draws the cursor, and highlights the events and messages that caused its event. */
/** @param {Drawing} drawing */
export function drawChain(drawing) {
  const { canvas, story, sight, stage, colour, cursor } = drawing;
  const event = story.run.events[cursor];
  if (event === undefined) return;
  const x = sight.x(event.at);
  canvas.strokeStyle = colour('ink');
  canvas.fillStyle = colour('ink');
  canvas.lineWidth = 1;
  canvas.setLineDash([4, 3]);
  canvas.beginPath();
  canvas.moveTo(x, stage.lanesTop);
  canvas.lineTo(x, stage.height);
  canvas.stroke();
  canvas.setLineDash([]);
  canvas.lineWidth = 2.2;
  const path = new Path2D();
  for (const place of story.causes(cursor, causesMax)) {
    const arrow = story.arrowAt.get(place);
    if (arrow !== undefined) trace(path, drawing, arrow, true);
    dot(drawing, place, place === cursor ? 5.5 : 3.5);
  }
  canvas.stroke(path);
}

/** @param {Drawing} drawing @param {number} place @param {number} radius */
function dot({ canvas, story, sight, stage }, place, radius) {
  const event = story.run.events[place];
  if (event === undefined || event.lane < 0) return;
  canvas.beginPath();
  canvas.arc(sight.x(event.at), stage.laneY(event.lane), radius, 0, 2 * Math.PI);
  canvas.fill();
}
