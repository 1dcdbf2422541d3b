/** Draws the visible part of the run: faults, lanes, messages, the cursor and client operations. */
import { drawArrows, drawChain, drawSteps } from './drawArrows.js';
import { drawLanes, drawTerms } from './drawLanes.js';

/** @typedef {import('./story.js').Story} Story */
/** @typedef {import('./sight.js').Sight} Sight */
/** @typedef {import('./stage.js').Stage} Stage */

/**
 * @typedef {object} Drawing The context that all draw functions share.
 * @property {CanvasRenderingContext2D} canvas
 * @property {Story} story
 * @property {Sight} sight
 * @property {Stage} stage
 * @property {(name: string) => string} colour
 * @property {number} cursor The index of the selected event.
 */

/** @param {Drawing} drawing */
export function drawRun(drawing) {
  const { canvas, sight, stage } = drawing;
  canvas.clearRect(0, 0, sight.right + 40, stage.height);
  drawAxis(drawing);
  canvas.save();
  canvas.beginPath();
  canvas.rect(sight.left, 0, sight.right - sight.left, stage.height);
  canvas.clip();
  drawBands(drawing);
  drawLanes(drawing);
  drawArrows(drawing);
  drawSteps(drawing);
  drawBars(drawing);
  drawViolation(drawing);
  drawChain(drawing);
  drawTerms(drawing);
  canvas.restore();
  drawNames(drawing);
}

/** @param {Drawing} drawing */
function drawAxis({ canvas, sight, stage, colour }) {
  canvas.textAlign = 'center';
  for (const at of sight.ticks()) {
    const x = Math.round(sight.x(at)) + 0.5;
    if (x < sight.left || x > sight.right) continue;
    canvas.fillStyle = colour('grid');
    canvas.fillRect(x, stage.axisHeight - 4, 1, stage.height);
    canvas.fillStyle = colour('muted');
    canvas.fillText(`${Math.round(at * 1_000) / 1_000} ms`, x, 14);
  }
  canvas.textAlign = 'left';
}

/** @param {Drawing} drawing */
function drawBands({ canvas, story, sight, stage, colour }) {
  const { bands } = story.run;
  const labelled = new Map();
  for (const [place, { from, to, lanes, name }] of bands.entries()) {
    if (to < sight.from || from > sight.to) continue;
    const x = Math.max(sight.x(from), sight.left);
    const width = Math.max(Math.min(sight.x(to), sight.right) - x, 1.5);
    const y = stage.bandsTop + (story.bandRows[place] ?? 0) * stage.bandHeight;
    canvas.fillStyle = colour('fault');
    canvas.globalAlpha = 0.12;
    for (const lane of lanes) {
      const top = stage.lanesTop + lane * stage.laneHeight;
      canvas.fillRect(x, top + 4, width, stage.laneHeight - 8);
    }
    canvas.globalAlpha = 1;
    canvas.fillRect(x, y + 14, width, 2);
    const wide = canvas.measureText(name).width;
    const nameX = Math.max(Math.min(x, sight.right - wide), sight.left);
    if (nameX < (labelled.get(y) ?? 0)) continue;
    canvas.fillText(name, nameX, y + 11);
    labelled.set(y, nameX + wide + 8);
  }
}

/** @param {Drawing} drawing */
function drawBars({ canvas, story, sight, stage, colour }) {
  const { bars, endMs } = story.run;
  const height = stage.barHeight - 5;
  for (const [place, bar] of bars.entries()) {
    const { row, from, to = endMs, outcome, moment: effect, title, output, isStuck } = bar;
    if (to < sight.from || from > sight.to) continue;
    const y = stage.barsTop + row * stage.barHeight;
    const [x1, x2] = [sight.x(from), sight.x(to)];
    canvas.fillStyle = colour(outcome);
    canvas.fillRect(x1, y, Math.max(x2 - x1, 2), height);
    if (isStuck) {
      canvas.strokeStyle = colour('broken');
      canvas.lineWidth = 2;
      canvas.strokeRect(x1 - 1, y - 1, Math.max(x2 - x1, 2) + 2, height + 2);
    }
    if (effect !== undefined) drawEffect(canvas, sight.x(effect), y + height / 2, colour);
    const said = output === undefined ? title : `${title} → ${output}`;
    const room = Math.min(sight.x(story.barFree[place] ?? endMs), sight.right) - x2 - 12;
    if (stage.barHeight < 12 || room < canvas.measureText(said).width) continue;
    canvas.fillStyle = colour('ink');
    canvas.fillText(said, Math.max(x2, x1 + 2) + 5, y + 10);
  }
}

/**
 * Draws the linearization point of an operation.
 * @param {CanvasRenderingContext2D} canvas @param {number} x @param {number} y
 * @param {Drawing['colour']} colour
 */
function drawEffect(canvas, x, y, colour) {
  canvas.beginPath();
  canvas.arc(x, y, 3, 0, 2 * Math.PI);
  canvas.fillStyle = colour('ink');
  canvas.fill();
}

/** @param {Drawing} drawing */
function drawViolation({ canvas, story, sight, stage, colour }) {
  const { violation, lanes } = story.run;
  if (violation === undefined) return;
  const x = sight.x(violation.at);
  const lane = lanes.findIndex(({ id }) => id === violation.server);
  canvas.strokeStyle = colour('broken');
  canvas.lineWidth = 1.5;
  canvas.beginPath();
  canvas.moveTo(x, stage.lanesTop);
  canvas.lineTo(x, stage.height);
  canvas.stroke();
  if (lane < 0) return;
  canvas.lineWidth = 2.5;
  canvas.beginPath();
  canvas.arc(x, stage.laneY(lane), 12, 0, 2 * Math.PI);
  canvas.stroke();
}

/** Labels the lanes with their servers, and the rows with their clients. */
/** @param {Drawing} drawing */
function drawNames({ canvas, story, stage, colour }) {
  canvas.fillStyle = colour('ink');
  canvas.font = `700 ${canvas.font.replace('700 ', '').replace('12px', '14px')}`;
  for (const [lane, { id }] of story.run.lanes.entries()) {
    canvas.fillText(id, 14, stage.laneY(lane) + 5);
  }
  canvas.font = canvas.font.replace(/^(?:700|bold) /u, '').replace('14px', '12px');
  canvas.fillStyle = colour('muted');
  let last = -1;
  for (const { client, row } of [...story.run.bars].sort((a, b) => a.row - b.row)) {
    if (client === last) continue;
    last = client;
    canvas.fillText(`client ${client}`, 6, stage.barsTop + row * stage.barHeight + 9);
  }
}
