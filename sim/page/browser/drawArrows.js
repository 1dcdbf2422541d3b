/** Draws messages, steps, and the cursor with its chain of causes. */
import { firstAfter } from './runModel.js';

/** @typedef {import('./drawRun.js').Drawing} Drawing */
/** @typedef {import('../runViewModel.js').Arrow} Arrow */

/** The maximum number of events that are highlighted as causes of the selected event. */
export const highlightedCausesMax = 40;
/** If fewer messages than this are visible, all of them are drawn. */
const drawAllArrowsBelow = 700;
/** Steps are drawn only if at most this many events are visible. */
const stepsMax = 1_500;

/**
 * Draws the visible messages. Those that arrive in the same pixel are drawn once. Heartbeats that
 * changed nothing are drawn only if few messages are visible.
 */
/** @param {Drawing} drawing */
export function drawArrows(drawing) {
  const { canvas, viewport, colour } = drawing;
  /** @type {Record<string, Path2D>} */
  const paths = {};
  const drawn = new Set();
  const visible = visibleArrows(drawing);
  const areFew = visible.length < drawAllArrowsBelow;
  for (const arrow of visible) {
    const { event, from, to, about, isLost } = arrow;
    const isSignificant = areFew || drawing.model.run.events[event]?.summary !== undefined;
    if (!isSignificant && !isLost && about === 'entries') continue;
    const name = isLost ? 'lost' : about;
    const key = `${Math.round(viewport.x(arrow.at))} ${from} ${to} ${name}`;
    if (drawn.has(key)) continue;
    drawn.add(key);
    addArrowPath((paths[name] ??= new Path2D()), drawing, arrow, viewport.pxPerMs > 0.3);
  }
  canvas.lineWidth = 1;
  for (const name of ['entries', 'snapshot', 'election', 'lost']) {
    const path = paths[name];
    if (path === undefined) continue;
    canvas.strokeStyle = colour(name);
    canvas.globalAlpha = areFew || name === 'election' ? 1 : 0.4;
    canvas.stroke(path);
  }
  canvas.globalAlpha = 1;
}

/** @param {Pick<Drawing, 'model' | 'viewport'>} drawing */
export function visibleArrows({ model, viewport }) {
  const { arrows } = model.run;
  const first = firstAfter(arrows, viewport.from - 1e-6);
  const last = firstAfter(arrows, viewport.to + model.longestFlightMs);
  return arrows.slice(first, last).filter(({ sentAt }) => sentAt <= viewport.to);
}

/**
 * Returns, for each lane, the sorted x positions at which messages cross its term labels. Returns
 * none if many messages are visible, since there would be no gaps between them.
 * @param {Drawing} drawing
 */
export function labelCrossings(drawing) {
  const { model, layout } = drawing;
  const arrows = visibleArrows(drawing);
  const lines =
    arrows.length < drawAllArrowsBelow ? arrows.map((arrow) => segmentOf(drawing, arrow)) : [];
  return model.run.lanes.map((_, lane) => {
    const y = layout.laneY(lane) - 18;
    const crossing = lines.filter(({ y1, y2 }) => Math.min(y1, y2) < y && Math.max(y1, y2) > y);
    return crossing
      .map(({ x1, y1, x2, y2 }) => x1 + ((y - y1) / (y2 - y1)) * (x2 - x1))
      .sort((a, b) => a - b);
  });
}

/** @param {Drawing} drawing @param {Arrow} arrow */
function segmentOf({ viewport, layout }, { from, to, sentAt, at, isLost }) {
  const direction = to > from ? 1 : -1;
  const y1 = layout.laneY(from) + 7 * direction;
  // A lost message is a short stub that reaches no lane.
  const y2 = isLost ? y1 + layout.laneHeight * 0.34 * direction : layout.laneY(to) - 7 * direction;
  return { x1: viewport.x(sentAt), y1, x2: viewport.x(at), y2 };
}

/** @param {Path2D} path @param {Drawing} drawing @param {Arrow} arrow @param {boolean} hasHead */
function addArrowPath(path, drawing, arrow, hasHead) {
  const { x1, y1, x2, y2 } = segmentOf(drawing, arrow);
  path.moveTo(x1, y1);
  path.lineTo(x2, y2);
  if (arrow.isLost) {
    path.moveTo(x2 - 4, y2 - 4);
    path.lineTo(x2 + 4, y2 + 4);
    path.moveTo(x2 + 4, y2 - 4);
    path.lineTo(x2 - 4, y2 + 4);
  } else if (hasHead) {
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    path.moveTo(x2 - 7 * dx - 3 * dy, y2 - 7 * dy + 3 * dx);
    path.lineTo(x2, y2);
    path.lineTo(x2 - 7 * dx + 3 * dy, y2 - 7 * dy - 3 * dx);
  }
}

/** Draws a dot for each visible step, unless there are too many. */
/** @param {Drawing} drawing */
export function drawSteps({ canvas, model, viewport, layout, colour }) {
  const { events } = model.run;
  const first = firstAfter(events, viewport.from);
  const last = firstAfter(events, viewport.to);
  if (last - first > stepsMax) return;
  for (let index = first; index < last; index++) {
    const event = events[index];
    if (event?.type !== 'step') continue;
    const hasChanged = event.summary !== undefined;
    canvas.fillStyle = colour(hasChanged ? 'ink' : 'muted');
    const size = hasChanged ? 5 : 2;
    canvas.fillRect(
      viewport.x(event.at) - size / 2,
      layout.laneY(event.lane) - size / 2,
      size,
      size,
    );
  }
}

/** Draws the cursor, and highlights the events and messages that caused its event. */
/** @param {Drawing} drawing */
export function drawCauseChain(drawing) {
  const { canvas, model, viewport, layout, colour, cursor } = drawing;
  const event = model.run.events[cursor];
  if (event === undefined) return;
  const x = viewport.x(event.at);
  canvas.strokeStyle = colour('ink');
  canvas.fillStyle = colour('ink');
  canvas.lineWidth = 1;
  canvas.setLineDash([4, 3]);
  canvas.beginPath();
  canvas.moveTo(x, layout.lanesTop);
  canvas.lineTo(x, layout.height);
  canvas.stroke();
  canvas.setLineDash([]);
  canvas.lineWidth = 2.2;
  const path = new Path2D();
  for (const index of model.causes(cursor, highlightedCausesMax)) {
    const arrow = model.arrowAt.get(index);
    if (arrow !== undefined) addArrowPath(path, drawing, arrow, true);
    drawDot(drawing, index, index === cursor ? 5.5 : 3.5);
  }
  canvas.stroke(path);
}

/** @param {Drawing} drawing @param {number} index @param {number} radius */
function drawDot({ canvas, model, viewport, layout }, index, radius) {
  const event = model.run.events[index];
  if (event === undefined || event.lane < 0) return;
  canvas.beginPath();
  canvas.arc(viewport.x(event.at), layout.laneY(event.lane), radius, 0, 2 * Math.PI);
  canvas.fill();
}
