/** Keyboard shortcuts. */
import { element } from './elements.js';

/** @typedef {import('./page.js').Page} Page */

/** @param {Page} page */
export function keys(page) {
  const actions = actionsOf(page);
  addEventListener('keydown', (pressed) => {
    const { target, key, ctrlKey, metaKey, altKey, shiftKey } = pressed;
    if (ctrlKey || metaKey || altKey) return;
    const dialog = /** @type {HTMLDialogElement} */ (element('keys'));
    if (target instanceof HTMLInputElement || dialog.open) return;
    // In the panel and the schedule, these keys scroll.
    const isReading = target instanceof HTMLElement && target.closest('aside, pre') !== null;
    if (isReading && /^(?:Arrow|Home|End)/u.test(key)) return;
    const act = actions.get(shiftKey && key.startsWith('Arrow') ? `Shift ${key}` : key);
    if (act === undefined) return;
    pressed.preventDefault();
    act();
  });
}

/** @param {Page} page @returns {Map<string, () => void>} */
function actionsOf(page) {
  const { story, sight } = page;
  const { events } = story.run;
  const middle = () => sight.x(events[page.cursor]?.at ?? 0);
  const zoom = (/** @type {number} */ factor) => () => {
    sight.zoom(factor, middle());
    page.draw();
  };
  const turn = (/** @type {number} */ way) => () => {
    const { turns } = story;
    const at = page.cursor;
    const later = turns.find((place) => place > at) ?? events.length - 1;
    const earlier = turns.findLast((place) => place < at) ?? 0;
    page.go(way > 0 ? later : earlier);
  };
  return new Map([
    ['ArrowLeft', () => page.go(page.cursor - 1)],
    ['ArrowRight', () => page.go(page.cursor + 1)],
    ['ArrowUp', () => page.go(beside(page, -1))],
    ['ArrowDown', () => page.go(beside(page, 1))],
    ['Shift ArrowLeft', turn(-1)],
    ['Shift ArrowRight', turn(1)],
    ['Home', () => page.go(0)],
    ['End', () => page.go(events.length - 1)],
    ['c', () => page.go(story.causes(page.cursor, 2).at(-1) ?? page.cursor)],
    ['b', () => page.go(story.brokenPlace ?? page.cursor)],
    ['n', () => page.search.next(1)],
    ['N', () => page.search.next(-1)],
    ['+', zoom(1.5)],
    ['=', zoom(1.5)],
    ['-', zoom(1 / 1.5)],
    ['0', () => page.showAll()],
    ['t', () => page.turnTheme()],
    ['/', () => page.search.field.focus()],
    ['?', () => element('help').click()],
  ]);
}

/** Returns the index of the next or previous event in the same lane. */
/** @param {Page} page @param {1 | -1} way */
function beside({ story, cursor }, way) {
  const { events } = story.run;
  const lane = events[cursor]?.lane;
  for (let place = cursor + way; place >= 0 && place < events.length; place += way) {
    if (events[place]?.lane === lane) return place;
  }
  return cursor;
}
