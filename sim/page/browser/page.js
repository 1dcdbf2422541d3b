/**
 * The entry point of the run page: draws the visible part of the run, and handles keys, pointers
 * and links. All data is embedded in the page.
 */

import { drawMap, mapHeight } from './drawMap.js';
import { drawRun } from './drawRun.js';
import { button, copy, element } from './elements.js';
import { keys } from './keys.js';
import { moment, showPanel } from './panel.js';
import { pointers } from './pointers.js';
import { Search } from './search.js';
import { Sight } from './sight.js';
import { colours, font, Stage } from './stage.js';
import { Story } from './story.js';

export class Page {
  cursor = 0;
  isDue = false;
  colour = colours();

  constructor() {
    this.story = new Story(JSON.parse(element('run').textContent ?? ''));
    this.sight = new Sight(this.story.run.endMs);
    this.stage = new Stage(this.story, 0);
    /** The offset of the lanes from the top of the page, in px. Set by `measure`. */
    this.lanesTop = 0;
    /** @type {HTMLCanvasElement} */
    this.lanes = element('lanes');
    /** @type {HTMLCanvasElement} */
    this.map = element('map');
    this.search = new Search(
      this.story,
      () => this.cursor,
      (place) => this.go(place),
    );
  }

  /** Moves the cursor to an event, and scrolls it into view. */
  /** @param {number} place */
  go(place) {
    const { events } = this.story.run;
    this.cursor = Math.min(Math.max(place, 0), events.length - 1);
    const event = events[this.cursor];
    if (event === undefined) return;
    this.sight.reach(event.at);
    this.lanes.setAttribute('aria-valuenow', String(this.cursor + 1));
    const where = this.story.run.lanes[event.lane]?.id ?? '';
    const said = [moment(event.at), where, event.title, event.says ?? ''].filter(Boolean);
    this.lanes.setAttribute('aria-valuetext', said.join(', '));
    showPanel(this.story, this.cursor, (other) => this.go(other));
    this.draw();
  }

  /** Schedules one redraw for the next animation frame. */
  draw() {
    if (this.isDue) return;
    this.isDue = true;
    requestAnimationFrame(() => {
      this.isDue = false;
      this.drawNow();
    });
  }

  drawNow() {
    const { story, sight, stage, colour, cursor } = this;
    const canvas = this.lanes.getContext('2d');
    const map = this.map.getContext('2d');
    if (canvas === null || map === null) return;
    const drawing = { canvas, story, sight, stage, colour, cursor };
    canvas.font = font;
    drawRun(drawing);
    drawMap(drawing, map, this.search.found);
  }

  /**
   * Measures the space that the window leaves for the lanes. Called only on window resizes, so that
   * the lanes do not shrink when the schedule is expanded.
   */
  measure() {
    const { top } = element('stage').getBoundingClientRect();
    this.lanesTop = top + scrollY + mapHeight + 16;
    this.fit();
  }

  /** Sizes the canvases to their container and the device pixel ratio. */
  fit() {
    const width = this.lanes.parentElement?.clientWidth ?? 600;
    const dots = devicePixelRatio || 1;
    this.sight.left = 64;
    this.sight.right = width - 14;
    // On a narrow screen the panel is below the lanes, so keep the lanes short.
    const isBeside = element('panel').offsetLeft > 0;
    this.stage = new Stage(this.story, isBeside ? innerHeight - this.lanesTop : 0);
    /** @type {[HTMLCanvasElement, number][]} */
    const sizes = [
      [this.lanes, this.stage.height],
      [this.map, mapHeight + 2],
    ];
    for (const [canvas, height] of sizes) {
      canvas.width = Math.round(width * dots);
      canvas.height = Math.round(height * dots);
      canvas.style.height = `${height}px`;
      canvas.getContext('2d')?.scale(dots, dots);
    }
    this.draw();
  }

  /** Goes to the event in the URL fragment, or else to the violation, or else to the start. */
  open() {
    const { run } = this.story;
    const asked = new URLSearchParams(location.hash.slice(1));
    const at = Number(asked.get('t') ?? Number.NaN);
    if (Number.isFinite(at)) {
      const number = Number(asked.get('event') ?? Number.NaN);
      const place = run.events[number - 1]?.at === at ? number - 1 : this.story.placeAt(at);
      const [from, to] = this.story.around(place, 150);
      this.sight.show(from, to);
      return this.go(place);
    }
    const place = this.story.brokenPlace;
    if (place !== undefined) {
      const first = run.bands[0]?.from ?? 0;
      const from = Math.max(first - (run.endMs - first) / 8, this.story.around(place, 600)[0]);
      // Leave space on the right for the labels of the last events.
      const pxPerMs = (this.sight.right - this.sight.left - 60) / (run.endMs - from);
      this.sight.show(from, run.endMs + 60 / pxPerMs);
    }
    this.go(place ?? 0);
  }

  showAll() {
    this.sight.show(0, this.story.run.endMs);
    this.draw();
  }

  /** Switches between the light and the dark theme. */
  turnTheme() {
    const { dataset } = document.documentElement;
    const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
    const shown = dataset['theme'] ?? (isDark ? 'dark' : 'light');
    dataset['theme'] = shown === 'dark' ? 'light' : 'dark';
    this.recolour();
  }

  recolour() {
    this.colour = colours();
    this.draw();
  }
}

function begin() {
  const page = new Page();
  for (const pressed of document.querySelectorAll('button[data-copies]')) {
    const one = /** @type {HTMLButtonElement} */ (pressed);
    const source = element(one.dataset['copies'] ?? '');
    one.addEventListener('click', () => void copy(one, source.textContent ?? ''));
  }
  const broken = page.story.brokenPlace;
  if (broken !== undefined) element('where').append(button('Go there', () => page.go(broken)));
  element('theme').addEventListener('click', () => page.turnTheme());
  const dialog = /** @type {HTMLDialogElement} */ (element('keys'));
  element('help').addEventListener('click', () => dialog.showModal());
  keys(page);
  pointers(page);
  addEventListener('hashchange', () => page.open());
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => page.recolour());
  new ResizeObserver(() => page.fit()).observe(element('stage'));
  addEventListener('resize', () => page.measure());
  page.measure();
  page.open();
}

begin();
