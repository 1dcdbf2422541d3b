/** Draws the minimap of the run: faults, leaders, search matches and failure rates of forks. */

/** @typedef {import('./drawRun.js').Drawing} Drawing */

export const mapHeight = 46;
const futuresHeight = 10;

/**
 * @param {Drawing} drawing @param {CanvasRenderingContext2D} canvas
 * @param {readonly number[]} matches The indexes of the search matches.
 */
export function drawMap(drawing, canvas, matches) {
  const { model, viewport, colour } = drawing;
  const { lanes, bands, endMs, events, violation } = model.run;
  const width = viewport.right - viewport.left;
  const x = (/** @type {number} */ at) => viewport.left + (at / viewport.endMs) * width;
  canvas.clearRect(0, 0, viewport.right + 40, mapHeight + 20);
  const top = model.run.futures === undefined ? 2 : futuresHeight + 4;
  const height = (mapHeight - top) / lanes.length;
  canvas.fillStyle = colour('panel');
  canvas.fillRect(viewport.left, top, width, mapHeight - top);
  for (const { from, to } of bands) {
    canvas.globalAlpha = 0.18;
    canvas.fillStyle = colour('fault');
    canvas.fillRect(x(from), top, Math.max(x(to) - x(from), 1), mapHeight - top);
    canvas.globalAlpha = 1;
  }
  for (const [laneIndex, { spans }] of lanes.entries()) {
    for (const { from, to, role } of spans) {
      const thicknessPx = role === 'leader' ? Math.min(height - 1, 5) : 1;
      canvas.fillStyle = colour(role);
      const y = top + (laneIndex + 0.5) * height - thicknessPx / 2;
      canvas.fillRect(x(from), y, Math.max(x(to) - x(from), 0.7), thicknessPx);
    }
  }
  if (violation !== undefined) drawMapMarker(canvas, x(violation.at), colour('broken'), 2);
  for (const index of matches)
    drawMapMarker(canvas, x(events[index]?.at ?? 0), colour('election'), 1);
  drawMapMarker(canvas, x(events[drawing.cursor]?.at ?? 0), colour('ink'), 1);
  canvas.strokeStyle = colour('ink');
  canvas.lineWidth = 1.5;
  const [from, to] = [x(Math.max(viewport.from, 0)), x(Math.min(viewport.to, endMs))];
  canvas.strokeRect(from, top, Math.max(to - from, 3), mapHeight - top);
  drawFutures(drawing, canvas, x);
}

/** @type {(canvas: CanvasRenderingContext2D, x: number, colour: string, width: number) => void} */
function drawMapMarker(canvas, x, colour, width) {
  canvas.fillStyle = colour;
  canvas.fillRect(x - width / 2, 2, width, mapHeight - 2);
}

/**
 * Draws the failure rate of the forks from each point in time, as the intensity of red.
 * @param {Drawing} drawing @param {CanvasRenderingContext2D} canvas
 * @param {(at: number) => number} x
 */
function drawFutures({ model, colour }, canvas, x) {
  const { futures } = model.run;
  if (futures === undefined) return;
  for (const [index, { at, broken }] of futures.moments.entries()) {
    const until = futures.moments[index + 1]?.at ?? model.run.endMs;
    const from = Math.round(x(at));
    const width = Math.round(x(until)) - from;
    canvas.fillStyle = colour('grid');
    canvas.fillRect(from, 1, width, futuresHeight);
    canvas.globalAlpha = broken / futures.of;
    canvas.fillStyle = colour('broken');
    canvas.fillRect(from, 1, width, futuresHeight);
    canvas.globalAlpha = 1;
  }
}
