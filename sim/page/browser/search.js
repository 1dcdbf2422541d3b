/** The search field: finds the events that contain all words, and steps through them. */
import { element } from './elements.js';

/** @typedef {import('./story.js').Story} Story */

export class Search {
  /** @type {readonly number[]} */
  found = [];

  /** @param {Story} story @param {() => number} cursor @param {(place: number) => void} go */
  constructor(story, cursor, go) {
    this.story = story;
    this.cursor = cursor;
    this.go = go;
    /** @type {HTMLInputElement} */
    this.field = element('search');
    this.field.addEventListener('input', () => this.look());
    this.field.addEventListener('keydown', (pressed) => this.press(pressed));
  }

  look() {
    this.found = this.story.find(this.field.value);
    this.tell();
    if (this.found.length > 0 && !this.found.includes(this.cursor())) this.next(1);
    else this.go(this.cursor());
  }

  /** @param {KeyboardEvent} pressed */
  press(pressed) {
    if (pressed.key === 'Escape') {
      this.field.value = '';
      this.look();
      element('lanes').focus();
    } else if (pressed.key === 'Enter') this.next(pressed.shiftKey ? -1 : 1);
    else return;
    pressed.preventDefault();
  }

  /** Goes to the next or previous match, wrapping around at the ends. */
  /** @param {1 | -1} way */
  next(way) {
    const { found } = this;
    if (found.length === 0) return;
    const cursor = this.cursor();
    const later = found.find((place) => place > cursor) ?? found[0];
    const earlier = found.findLast((place) => place < cursor) ?? found.at(-1);
    this.go(/** @type {number} */ (way > 0 ? later : earlier));
    this.tell();
  }

  tell() {
    const { found, field } = this;
    const at = found.indexOf(this.cursor()) + 1;
    const said = at > 0 ? `${at} of ${found.length}` : `${found.length} found`;
    element('found').textContent = field.value.trim() === '' ? '' : said;
  }
}
