/** Pointer input: panning, zooming, tooltips and selection. */

import { visibleArrows } from './drawArrows.js';
import { elementById } from './elements.js';
import { firstAfter } from './runModel.js';

/** @typedef {import('./page.js').Page} Page */

/** A press counts as a click if the pointer moves less than this, in px. */
const clickTolerancePx = 4;
/** How close the pointer must be to an event to select it, in px. */
const hitRadiusPx = 14;

/** @param {Page} page */
export function bindPointers(page) {
  const { lanes, map, viewport } = page;
  lanes.addEventListener(
    'wheel',
    (wheelEvent) => {
      const isSideways =
        Math.abs(wheelEvent.deltaX) > Math.abs(wheelEvent.deltaY) || wheelEvent.shiftKey;
      if (isSideways) viewport.pan(wheelEvent.deltaX || wheelEvent.deltaY);
      else viewport.zoom(1.0018 ** -wheelEvent.deltaY, wheelEvent.offsetX);
      wheelEvent.preventDefault();
      page.draw();
    },
    { passive: false },
  );
  bindDragging(page);
  lanes.addEventListener('pointerleave', () => showTooltip(undefined, 0, 0));
  const centreOnPointer = (/** @type {PointerEvent} */ { offsetX }) => {
    const fraction = (offsetX - viewport.left) / (viewport.right - viewport.left);
    const [at, half] = [fraction * viewport.endMs, (viewport.to - viewport.from) / 2];
    viewport.show(at - half, at + half);
    page.draw();
  };
  map.addEventListener('pointerdown', (downEvent) => {
    map.setPointerCapture(downEvent.pointerId);
    centreOnPointer(downEvent);
  });
  map.addEventListener('pointermove', (moveEvent) => {
    if (moveEvent.buttons > 0) centreOnPointer(moveEvent);
  });
}

/** Pans with one pointer, and zooms with a two-finger pinch. */
/** @param {Page} page */
function bindDragging(page) {
  const { lanes, viewport } = page;
  /** @type {Map<number, number>} */
  const pointerXs = new Map();
  let movedPx = 0;
  lanes.addEventListener('pointerdown', ({ pointerId, offsetX }) => {
    lanes.setPointerCapture(pointerId);
    pointerXs.set(pointerId, offsetX);
    movedPx = 0;
  });
  lanes.addEventListener('pointermove', ({ pointerId, offsetX, offsetY }) => {
    const before = pointerXs.get(pointerId);
    if (before === undefined)
      return showTooltip(eventAtPoint(page, offsetX, offsetY), offsetX, offsetY, page);
    const [other] = [...pointerXs].filter(([id]) => id !== pointerId);
    pointerXs.set(pointerId, offsetX);
    movedPx += Math.abs(offsetX - before);
    if (other === undefined) viewport.pan(before - offsetX);
    else {
      const distance = Math.max(Math.abs(before - other[1]), 1);
      viewport.zoom(Math.max(Math.abs(offsetX - other[1]), 1) / distance, other[1]);
    }
    page.draw();
  });
  lanes.addEventListener('pointerup', ({ pointerId, offsetX, offsetY }) => {
    if (pointerXs.delete(pointerId) && movedPx < clickTolerancePx) {
      const index =
        eventAtPoint(page, offsetX, offsetY) ?? page.model.indexAt(viewport.msAt(offsetX));
      page.goTo(index);
    }
  });
  lanes.addEventListener('pointercancel', ({ pointerId }) => pointerXs.delete(pointerId));
}

/** Returns the index of the event at a point: a client operation, a step or a message. */
/** @param {Page} page @param {number} x @param {number} y */
function eventAtPoint(page, x, y) {
  if (y >= page.layout.barsTop) return nearestBar(page, x, y);
  const hits = [nearestStep(page, x, y), nearestArrow(page, x, y)];
  const [best] = hits.filter(({ px }) => px < hitRadiusPx).sort((a, b) => a.px - b.px);
  return best?.index;
}

/** Returns the index of the event that issued the operation at a point. */
/** @param {Page} page @param {number} x @param {number} y */
function nearestBar({ model, viewport, layout }, x, y) {
  const { events, bars, endMs } = model.run;
  const row = Math.floor((y - layout.barsTop) / layout.barHeight);
  const at = viewport.msAt(x);
  const slack = hitRadiusPx / 2 / viewport.pxPerMs;
  const barIndex = bars.findIndex((bar) => {
    return bar.row === row && bar.from - slack <= at && at <= (bar.to ?? endMs) + slack;
  });
  const index = events.findIndex(({ operation }) => operation === barIndex);
  return index < 0 ? undefined : index;
}

/** @param {Page} page @param {number} x @param {number} y */
function nearestStep({ model, viewport, layout }, x, y) {
  const { events } = model.run;
  const best = { index: -1, px: Number.POSITIVE_INFINITY };
  const first = firstAfter(events, viewport.msAt(x - hitRadiusPx));
  const last = firstAfter(events, viewport.msAt(x + hitRadiusPx));
  for (let index = first; index < last; index++) {
    const event = events[index];
    if (event?.lane !== layout.laneAt(y) || event.type === 'lost') continue;
    const px = Math.hypot(viewport.x(event.at) - x, (layout.laneY(event.lane) - y) / 2);
    if (px < best.px) Object.assign(best, { index, px });
  }
  return best;
}

/** @param {Page} page @param {number} x @param {number} y */
function nearestArrow(page, x, y) {
  const { viewport, layout } = page;
  const best = { index: -1, px: Number.POSITIVE_INFINITY };
  for (const { event, from, to, sentAt, at } of visibleArrows(page)) {
    const [y1, y2] = [layout.laneY(from), layout.laneY(to)];
    const fraction = (y - y1) / (y2 - y1);
    if (fraction < 0 || fraction > 1) continue;
    const px =
      Math.abs(viewport.x(sentAt) + fraction * (viewport.x(at) - viewport.x(sentAt)) - x) + 1;
    if (px < best.px) Object.assign(best, { index: event, px });
  }
  return best;
}

/** Shows the tooltip for an event next to the pointer, or hides it. */
/** @type {(index: number | undefined, x: number, y: number, page?: Page) => void} */
function showTooltip(index, x, y, page) {
  const tip = elementById('tip');
  const event = index === undefined ? undefined : page?.model.run.events[index];
  tip.hidden = event === undefined;
  if (event === undefined || page === undefined) return;
  const serverId = page.model.run.lanes[event.lane]?.id;
  const label = serverId === undefined ? event.title : `${serverId}: ${event.title}`;
  tip.textContent = event.summary === undefined ? label : `${label} – ${event.summary}`;
  const availablePx = page.viewport.right - x;
  tip.style.transform = `translate(${availablePx < 280 ? x - 290 : x + 14}px, ${y + 16}px)`;
}
