/** The search field. It steps through the events that contain every word of the query. */
import { elementById } from './elements.js';

/** @typedef {import('./runModel.js').RunModel} RunModel */

export class Search {
  /** @type {readonly number[]} */
  matches = [];

  /** @param {RunModel} model @param {() => number} cursor @param {(index: number) => void} goTo */
  constructor(model, cursor, goTo) {
    this.model = model;
    this.cursor = cursor;
    this.goTo = goTo;
    /** @type {HTMLInputElement} */
    this.field = elementById('search');
    this.field.addEventListener('input', () => this.update());
    this.field.addEventListener('keydown', (keyEvent) => this.onKeyDown(keyEvent));
  }

  update() {
    this.matches = this.model.find(this.field.value);
    this.showCount();
    if (this.matches.length > 0 && !this.matches.includes(this.cursor())) this.next(1);
    else this.goTo(this.cursor());
  }

  /** @param {KeyboardEvent} keyEvent */
  onKeyDown(keyEvent) {
    if (keyEvent.key === 'Escape') {
      this.field.value = '';
      this.update();
      elementById('lanes').focus();
    } else if (keyEvent.key === 'Enter') this.next(keyEvent.shiftKey ? -1 : 1);
    else return;
    keyEvent.preventDefault();
  }

  /** Goes to the next or previous match, wrapping around at the ends. */
  /** @param {1 | -1} direction */
  next(direction) {
    const { matches } = this;
    if (matches.length === 0) return;
    const cursor = this.cursor();
    const later = matches.find((index) => index > cursor) ?? matches[0];
    const earlier = matches.findLast((index) => index < cursor) ?? matches.at(-1);
    this.goTo(/** @type {number} */ (direction > 0 ? later : earlier));
    this.showCount();
  }

  showCount() {
    const { matches, field } = this;
    const position = matches.indexOf(this.cursor()) + 1;
    const label = position > 0 ? `${position} of ${matches.length}` : `${matches.length} found`;
    elementById('found').textContent = field.value.trim() === '' ? '' : label;
  }
}
