/**
 * The entry point of the run page: draws the visible part of the run, and handles keys, pointers
 * and links. All data is embedded in the page.
 */

import { drawMap, mapHeight } from './drawMap.js';
import { drawRun } from './drawRun.js';
import { copyToClipboard, createButton, elementById } from './elements.js';
import { bindKeys } from './keys.js';
import { canvasFont, Layout, themeColours } from './layout.js';
import { formatTime, showPanel } from './panel.js';
import { bindPointers } from './pointers.js';
import { RunModel } from './runModel.js';
import { Search } from './search.js';
import { Viewport } from './viewport.js';

export class Page {
  cursor = 0;
  isDrawPending = false;
  colour = themeColours();

  constructor() {
    this.model = new RunModel(JSON.parse(elementById('run').textContent ?? ''));
    this.viewport = new Viewport(this.model.run.endMs);
    this.layout = new Layout(this.model, 0);
    /** The offset of the lanes from the top of the page, in px. Set by `measure`. */
    this.lanesTop = 0;
    /** @type {HTMLCanvasElement} */
    this.lanes = elementById('lanes');
    /** @type {HTMLCanvasElement} */
    this.map = elementById('map');
    this.search = new Search(
      this.model,
      () => this.cursor,
      (index) => this.goTo(index),
    );
  }

  /** Moves the cursor to an event, and scrolls it into view. */
  /** @param {number} index */
  goTo(index) {
    const { events } = this.model.run;
    this.cursor = Math.min(Math.max(index, 0), events.length - 1);
    const event = events[this.cursor];
    if (event === undefined) return;
    this.viewport.scrollTo(event.at);
    this.lanes.setAttribute('aria-valuenow', String(this.cursor + 1));
    const serverId = this.model.run.lanes[event.lane]?.id ?? '';
    const label = [formatTime(event.at), serverId, event.title, event.summary ?? ''].filter(
      Boolean,
    );
    this.lanes.setAttribute('aria-valuetext', label.join(', '));
    showPanel(this.model, this.cursor, (other) => this.goTo(other));
    this.draw();
  }

  /** Schedules one redraw for the next animation frame. */
  draw() {
    if (this.isDrawPending) return;
    this.isDrawPending = true;
    requestAnimationFrame(() => {
      this.isDrawPending = false;
      this.render();
    });
  }

  render() {
    const { model, viewport, layout, colour, cursor } = this;
    const canvas = this.lanes.getContext('2d');
    const map = this.map.getContext('2d');
    if (canvas === null || map === null) return;
    const drawing = { canvas, model, viewport, layout, colour, cursor };
    canvas.font = canvasFont;
    drawRun(drawing);
    drawMap(drawing, map, this.search.matches);
  }

  /**
   * Measures the space that the window leaves for the lanes. Called only on window resizes, so that
   * the lanes do not shrink when the schedule is expanded.
   */
  measure() {
    const { top } = elementById('stage').getBoundingClientRect();
    this.lanesTop = top + scrollY + mapHeight + 16;
    this.resizeCanvases();
  }

  /** Sizes the canvases to their container and the device pixel ratio. */
  resizeCanvases() {
    const width = this.lanes.parentElement?.clientWidth ?? 600;
    const pixelRatio = devicePixelRatio || 1;
    this.viewport.left = 64;
    this.viewport.right = width - 14;
    // On a narrow screen the panel is below the lanes, so keep the lanes short.
    const isBeside = elementById('panel').offsetLeft > 0;
    this.layout = new Layout(this.model, isBeside ? innerHeight - this.lanesTop : 0);
    /** @type {[HTMLCanvasElement, number][]} */
    const sizes = [
      [this.lanes, this.layout.height],
      [this.map, mapHeight + 2],
    ];
    for (const [canvas, height] of sizes) {
      canvas.width = Math.round(width * pixelRatio);
      canvas.height = Math.round(height * pixelRatio);
      canvas.style.height = `${height}px`;
      canvas.getContext('2d')?.scale(pixelRatio, pixelRatio);
    }
    this.draw();
  }

  /** Goes to the event in the URL fragment, or else to the violation, or else to the start. */
  openLocation() {
    const { run } = this.model;
    const parameters = new URLSearchParams(location.hash.slice(1));
    const at = Number(parameters.get('t') ?? Number.NaN);
    if (Number.isFinite(at)) {
      const number = Number(parameters.get('event') ?? Number.NaN);
      const index = run.events[number - 1]?.at === at ? number - 1 : this.model.indexAt(at);
      const [from, to] = this.model.rangeAround(index, 150);
      this.viewport.show(from, to);
      return this.goTo(index);
    }
    const index = this.model.violationIndex;
    if (index !== undefined) {
      const first = run.bands[0]?.from ?? 0;
      const from = Math.max(first - (run.endMs - first) / 8, this.model.rangeAround(index, 600)[0]);
      // Leave space on the right for the labels of the last events.
      const pxPerMs = (this.viewport.right - this.viewport.left - 60) / (run.endMs - from);
      this.viewport.show(from, run.endMs + 60 / pxPerMs);
    }
    this.goTo(index ?? 0);
  }

  showAll() {
    this.viewport.show(0, this.model.run.endMs);
    this.draw();
  }

  /** Switches between the light and the dark theme. */
  toggleTheme() {
    const { dataset } = document.documentElement;
    const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
    const current = dataset['theme'] ?? (isDark ? 'dark' : 'light');
    dataset['theme'] = current === 'dark' ? 'light' : 'dark';
    this.recolour();
  }

  recolour() {
    this.colour = themeColours();
    this.draw();
  }
}

function startPage() {
  const page = new Page();
  for (const copyElement of document.querySelectorAll('button[data-copies]')) {
    const copyButton = /** @type {HTMLButtonElement} */ (copyElement);
    const source = elementById(copyButton.dataset['copies'] ?? '');
    copyButton.addEventListener(
      'click',
      () => void copyToClipboard(copyButton, source.textContent ?? ''),
    );
  }
  const violationAt = page.model.violationIndex;
  if (violationAt !== undefined)
    elementById('where').append(createButton('Go there', () => page.goTo(violationAt)));
  elementById('theme').addEventListener('click', () => page.toggleTheme());
  const dialog = /** @type {HTMLDialogElement} */ (elementById('keys'));
  elementById('help').addEventListener('click', () => dialog.showModal());
  bindKeys(page);
  bindPointers(page);
  addEventListener('hashchange', () => page.openLocation());
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => page.recolour());
  new ResizeObserver(() => page.resizeCanvases()).observe(elementById('stage'));
  addEventListener('resize', () => page.measure());
  page.measure();
  page.openLocation();
}

startPage();
