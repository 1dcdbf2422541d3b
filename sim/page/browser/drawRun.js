/** Draws the visible part of the run: faults, lanes, messages, the cursor and client operations. */
import { drawArrows, drawCauseChain, drawSteps } from './drawArrows.js';
import { drawLanes, drawTerms } from './drawLanes.js';

/** @typedef {import('./runModel.js').RunModel} RunModel */
/** @typedef {import('./viewport.js').Viewport} Viewport */
/** @typedef {import('./layout.js').Layout} Layout */

/**
 * @typedef {object} Drawing The context that all draw functions share.
 * @property {CanvasRenderingContext2D} canvas
 * @property {RunModel} model
 * @property {Viewport} viewport
 * @property {Layout} layout
 * @property {(name: string) => string} colour
 * @property {number} cursor The index of the selected event.
 */

/** @param {Drawing} drawing */
export function drawRun(drawing) {
  const { canvas, viewport, layout } = drawing;
  canvas.clearRect(0, 0, viewport.right + 40, layout.height);
  drawAxis(drawing);
  canvas.save();
  canvas.beginPath();
  canvas.rect(viewport.left, 0, viewport.right - viewport.left, layout.height);
  canvas.clip();
  drawBands(drawing);
  drawLanes(drawing);
  drawArrows(drawing);
  drawSteps(drawing);
  drawBars(drawing);
  drawViolation(drawing);
  drawCauseChain(drawing);
  drawTerms(drawing);
  canvas.restore();
  drawNames(drawing);
}

/** @param {Drawing} drawing */
function drawAxis({ canvas, viewport, layout, colour }) {
  canvas.textAlign = 'center';
  for (const at of viewport.ticks()) {
    const x = Math.round(viewport.x(at)) + 0.5;
    if (x < viewport.left || x > viewport.right) continue;
    canvas.fillStyle = colour('grid');
    canvas.fillRect(x, layout.axisHeight - 4, 1, layout.height);
    canvas.fillStyle = colour('muted');
    canvas.fillText(`${Math.round(at * 1_000) / 1_000} ms`, x, 14);
  }
  canvas.textAlign = 'left';
}

/** @param {Drawing} drawing */
function drawBands({ canvas, model, viewport, layout, colour }) {
  const { bands } = model.run;
  const labelEndByRow = new Map();
  for (const [index, { from, to, lanes, name }] of bands.entries()) {
    if (to < viewport.from || from > viewport.to) continue;
    const x = Math.max(viewport.x(from), viewport.left);
    const width = Math.max(Math.min(viewport.x(to), viewport.right) - x, 1.5);
    const y = layout.bandsTop + (model.bandRows[index] ?? 0) * layout.bandHeight;
    canvas.fillStyle = colour('fault');
    canvas.globalAlpha = 0.12;
    for (const lane of lanes) {
      const top = layout.lanesTop + lane * layout.laneHeight;
      canvas.fillRect(x, top + 4, width, layout.laneHeight - 8);
    }
    canvas.globalAlpha = 1;
    canvas.fillRect(x, y + 14, width, 2);
    const nameWidth = canvas.measureText(name).width;
    const nameX = Math.max(Math.min(x, viewport.right - nameWidth), viewport.left);
    if (nameX < (labelEndByRow.get(y) ?? 0)) continue;
    canvas.fillText(name, nameX, y + 11);
    labelEndByRow.set(y, nameX + nameWidth + 8);
  }
}

/** @param {Drawing} drawing */
function drawBars({ canvas, model, viewport, layout, colour }) {
  const { bars, endMs } = model.run;
  const height = layout.barHeight - 5;
  for (const [index, bar] of bars.entries()) {
    const { row, from, to = endMs, outcome, moment: linearizedAt, title, output, isStuck } = bar;
    if (to < viewport.from || from > viewport.to) continue;
    const y = layout.barsTop + row * layout.barHeight;
    const [x1, x2] = [viewport.x(from), viewport.x(to)];
    canvas.fillStyle = colour(outcome);
    canvas.fillRect(x1, y, Math.max(x2 - x1, 2), height);
    if (isStuck) {
      canvas.strokeStyle = colour('broken');
      canvas.lineWidth = 2;
      canvas.strokeRect(x1 - 1, y - 1, Math.max(x2 - x1, 2) + 2, height + 2);
    }
    if (linearizedAt !== undefined)
      drawLinearizationPoint(canvas, viewport.x(linearizedAt), y + height / 2, colour);
    const label = output === undefined ? title : `${title} → ${output}`;
    const availablePx =
      Math.min(viewport.x(model.nextBarStartMs[index] ?? endMs), viewport.right) - x2 - 12;
    if (layout.barHeight < 12 || availablePx < canvas.measureText(label).width) continue;
    canvas.fillStyle = colour('ink');
    canvas.fillText(label, Math.max(x2, x1 + 2) + 5, y + 10);
  }
}

/**
 * Draws the linearization point of an operation.
 * @param {CanvasRenderingContext2D} canvas @param {number} x @param {number} y
 * @param {Drawing['colour']} colour
 */
function drawLinearizationPoint(canvas, x, y, colour) {
  canvas.beginPath();
  canvas.arc(x, y, 3, 0, 2 * Math.PI);
  canvas.fillStyle = colour('ink');
  canvas.fill();
}

/** @param {Drawing} drawing */
function drawViolation({ canvas, model, viewport, layout, colour }) {
  const { violation, lanes } = model.run;
  if (violation === undefined) return;
  const x = viewport.x(violation.at);
  const lane = lanes.findIndex(({ id }) => id === violation.server);
  canvas.strokeStyle = colour('broken');
  canvas.lineWidth = 1.5;
  canvas.beginPath();
  canvas.moveTo(x, layout.lanesTop);
  canvas.lineTo(x, layout.height);
  canvas.stroke();
  if (lane < 0) return;
  canvas.lineWidth = 2.5;
  canvas.beginPath();
  canvas.arc(x, layout.laneY(lane), 12, 0, 2 * Math.PI);
  canvas.stroke();
}

/** Labels the lanes with their servers, and the rows with their clients. */
/** @param {Drawing} drawing */
function drawNames({ canvas, model, layout, colour }) {
  canvas.fillStyle = colour('ink');
  canvas.font = `700 ${canvas.font.replace('700 ', '').replace('12px', '14px')}`;
  for (const [lane, { id }] of model.run.lanes.entries()) {
    canvas.fillText(id, 14, layout.laneY(lane) + 5);
  }
  canvas.font = canvas.font.replace(/^(?:700|bold) /u, '').replace('14px', '12px');
  canvas.fillStyle = colour('muted');
  let lastClient = -1;
  for (const { client, row } of [...model.run.bars].sort((a, b) => a.row - b.row)) {
    if (client === lastClient) continue;
    lastClient = client;
    canvas.fillText(`client ${client}`, 6, layout.barsTop + row * layout.barHeight + 9);
  }
}
