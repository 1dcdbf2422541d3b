/** Pointer input: panning, zooming, tooltips and selection. */

import { arrowsInSight } from './drawArrows.js';
import { element } from './elements.js';
import { firstAfter } from './story.js';

/** @typedef {import('./page.js').Page} Page */

/** A pointer that moves less than this has clicked, in px. */
const clickPx = 4;
/** The hit radius, in px. */
const nearPx = 14;

/** @param {Page} page */
export function pointers(page) {
  const { lanes, map, sight } = page;
  lanes.addEventListener(
    'wheel',
    (turned) => {
      const isSideways = Math.abs(turned.deltaX) > Math.abs(turned.deltaY) || turned.shiftKey;
      if (isSideways) sight.pan(turned.deltaX || turned.deltaY);
      else sight.zoom(1.0018 ** -turned.deltaY, turned.offsetX);
      turned.preventDefault();
      page.draw();
    },
    { passive: false },
  );
  drag(page);
  lanes.addEventListener('pointerleave', () => tell(undefined, 0, 0));
  const toPlace = (/** @type {PointerEvent} */ { offsetX }) => {
    const part = (offsetX - sight.left) / (sight.right - sight.left);
    const [at, half] = [part * sight.endMs, (sight.to - sight.from) / 2];
    sight.show(at - half, at + half);
    page.draw();
  };
  map.addEventListener('pointerdown', (pressed) => {
    map.setPointerCapture(pressed.pointerId);
    toPlace(pressed);
  });
  map.addEventListener('pointermove', (moved) => {
    if (moved.buttons > 0) toPlace(moved);
  });
}

/** Pans with one pointer, and zooms with a two-finger pinch. */
/** @param {Page} page */
function drag(page) {
  const { lanes, sight } = page;
  /** @type {Map<number, number>} */
  const fingers = new Map();
  let moved = 0;
  lanes.addEventListener('pointerdown', ({ pointerId, offsetX }) => {
    lanes.setPointerCapture(pointerId);
    fingers.set(pointerId, offsetX);
    moved = 0;
  });
  lanes.addEventListener('pointermove', ({ pointerId, offsetX, offsetY }) => {
    const before = fingers.get(pointerId);
    if (before === undefined) return tell(nearest(page, offsetX, offsetY), offsetX, offsetY, page);
    const [other] = [...fingers].filter(([id]) => id !== pointerId);
    fingers.set(pointerId, offsetX);
    moved += Math.abs(offsetX - before);
    if (other === undefined) sight.pan(before - offsetX);
    else {
      const apart = Math.max(Math.abs(before - other[1]), 1);
      sight.zoom(Math.max(Math.abs(offsetX - other[1]), 1) / apart, other[1]);
    }
    page.draw();
  });
  lanes.addEventListener('pointerup', ({ pointerId, offsetX, offsetY }) => {
    if (fingers.delete(pointerId) && moved < clickPx) {
      const place = nearest(page, offsetX, offsetY) ?? page.story.placeAt(sight.msAt(offsetX));
      page.go(place);
    }
  });
  lanes.addEventListener('pointercancel', ({ pointerId }) => fingers.delete(pointerId));
}

/** Returns the index of the event at a point: a client operation, a step or a message. */
/** @param {Page} page @param {number} x @param {number} y */
function nearest(page, x, y) {
  if (y >= page.stage.barsTop) return nearestBar(page, x, y);
  const near = [nearestStep(page, x, y), nearestArrow(page, x, y)];
  const [best] = near.filter(({ px }) => px < nearPx).sort((a, b) => a.px - b.px);
  return best?.place;
}

/** Returns the index of the event that issued the operation at a point. */
/** @param {Page} page @param {number} x @param {number} y */
function nearestBar({ story, sight, stage }, x, y) {
  const { events, bars, endMs } = story.run;
  const row = Math.floor((y - stage.barsTop) / stage.barHeight);
  const at = sight.msAt(x);
  const slack = nearPx / 2 / sight.pxPerMs;
  const number = bars.findIndex((bar) => {
    return bar.row === row && bar.from - slack <= at && at <= (bar.to ?? endMs) + slack;
  });
  const place = events.findIndex(({ operation }) => operation === number);
  return place < 0 ? undefined : place;
}

/** @param {Page} page @param {number} x @param {number} y */
function nearestStep({ story, sight, stage }, x, y) {
  const { events } = story.run;
  const best = { place: -1, px: Number.POSITIVE_INFINITY };
  const first = firstAfter(events, sight.msAt(x - nearPx));
  const last = firstAfter(events, sight.msAt(x + nearPx));
  for (let place = first; place < last; place++) {
    const event = events[place];
    if (event?.lane !== stage.laneAt(y) || event.type === 'lost') continue;
    const px = Math.hypot(sight.x(event.at) - x, (stage.laneY(event.lane) - y) / 2);
    if (px < best.px) Object.assign(best, { place, px });
  }
  return best;
}

/** @param {Page} page @param {number} x @param {number} y */
function nearestArrow(page, x, y) {
  const { sight, stage } = page;
  const best = { place: -1, px: Number.POSITIVE_INFINITY };
  for (const { event, from, to, sentAt, at } of arrowsInSight(page)) {
    const [y1, y2] = [stage.laneY(from), stage.laneY(to)];
    const part = (y - y1) / (y2 - y1);
    if (part < 0 || part > 1) continue;
    const px = Math.abs(sight.x(sentAt) + part * (sight.x(at) - sight.x(sentAt)) - x) + 1;
    if (px < best.px) Object.assign(best, { place: event, px });
  }
  return best;
}

/** Shows the tooltip for an event next to the pointer, or hides it. */
/** @type {(place: number | undefined, x: number, y: number, page?: Page) => void} */
function tell(place, x, y, page) {
  const tip = element('tip');
  const event = place === undefined ? undefined : page?.story.run.events[place];
  tip.hidden = event === undefined;
  if (event === undefined || page === undefined) return;
  const where = page.story.run.lanes[event.lane]?.id;
  const said = where === undefined ? event.title : `${where}: ${event.title}`;
  tip.textContent = event.says === undefined ? said : `${said} – ${event.says}`;
  const room = page.sight.right - x;
  tip.style.transform = `translate(${room < 280 ? x - 290 : x + 14}px, ${y + 16}px)`;
}
