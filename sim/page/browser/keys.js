/** Keyboard shortcuts. */
import { elementById } from './elements.js';

/** @typedef {import('./page.js').Page} Page */

/** @param {Page} page */
export function bindKeys(page) {
  const actions = actionsOf(page);
  addEventListener('keydown', (keyEvent) => {
    const { target, key, ctrlKey, metaKey, altKey, shiftKey } = keyEvent;
    if (ctrlKey || metaKey || altKey) return;
    const dialog = /** @type {HTMLDialogElement} */ (elementById('keys'));
    if (target instanceof HTMLInputElement || dialog.open) return;
    // Inside the side panel or the schedule, the browser needs these keys for scrolling.
    const isInScrollArea = target instanceof HTMLElement && target.closest('aside, pre') !== null;
    if (isInScrollArea && /^(?:Arrow|Home|End)/u.test(key)) return;
    const action = actions.get(shiftKey && key.startsWith('Arrow') ? `Shift ${key}` : key);
    if (action === undefined) return;
    keyEvent.preventDefault();
    action();
  });
}

/** @param {Page} page @returns {Map<string, () => void>} */
function actionsOf(page) {
  const { model, viewport } = page;
  const { events } = model.run;
  const cursorX = () => viewport.x(events[page.cursor]?.at ?? 0);
  const zoom = (/** @type {number} */ factor) => () => {
    viewport.zoom(factor, cursorX());
    page.draw();
  };
  const goToMilestone = (/** @type {number} */ direction) => () => {
    const { milestones } = model;
    const at = page.cursor;
    const later = milestones.find((index) => index > at) ?? events.length - 1;
    const earlier = milestones.findLast((index) => index < at) ?? 0;
    page.goTo(direction > 0 ? later : earlier);
  };
  return new Map([
    ['ArrowLeft', () => page.goTo(page.cursor - 1)],
    ['ArrowRight', () => page.goTo(page.cursor + 1)],
    ['ArrowUp', () => page.goTo(neighbourInLane(page, -1))],
    ['ArrowDown', () => page.goTo(neighbourInLane(page, 1))],
    ['Shift ArrowLeft', goToMilestone(-1)],
    ['Shift ArrowRight', goToMilestone(1)],
    ['Home', () => page.goTo(0)],
    ['End', () => page.goTo(events.length - 1)],
    ['c', () => page.goTo(model.causes(page.cursor, 2).at(-1) ?? page.cursor)],
    ['b', () => page.goTo(model.violationIndex ?? page.cursor)],
    ['n', () => page.search.next(1)],
    ['N', () => page.search.next(-1)],
    ['+', zoom(1.5)],
    ['=', zoom(1.5)],
    ['-', zoom(1 / 1.5)],
    ['0', () => page.showAll()],
    ['t', () => page.toggleTheme()],
    ['/', () => page.search.field.focus()],
    ['?', () => elementById('help').click()],
  ]);
}

/** Returns the index of the next or previous event in the same lane. */
/** @param {Page} page @param {1 | -1} direction */
function neighbourInLane({ model, cursor }, direction) {
  const { events } = model.run;
  const lane = events[cursor]?.lane;
  for (let index = cursor + direction; index >= 0 && index < events.length; index += direction) {
    if (events[index]?.lane === lane) return index;
  }
  return cursor;
}
