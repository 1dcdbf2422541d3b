/** Connects the controls of a chart's page to its picture. */
import { Folding } from './folding.js';
import { PanZoom } from './panZoom.js';
import { Stepper } from './stepper.js';

/** @typedef {import('./stepper.js').State} State */

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const svg = /** @type {SVGSVGElement} */ (document.querySelector('svg'));
const stepper = new Stepper(JSON.parse(byId('chart').textContent));
const folding = new Folding(svg);
const panZoom = new PanZoom(byId('view'), svg);
/** The boxes of the states. `data-state` is a state's position in the chart. */
const frames = [.../** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.frame'))];
const headers = [.../** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.glass'))];
const states = [...stepper.byId.values()];
const stateOf = (/** @type {SVGElement} */ { dataset }) =>
  /** @type {State} */ (states[Number(dataset['state'])]);

// ---- collapsing

let size = folding.apply();
const fit = () => panZoom.show(new DOMRect(0, 0, size.width, size.height));

function refold() {
  size = folding.apply();
  for (const header of headers)
    header.ariaExpanded = String(!folding.collapsed.has(header.dataset['state'] ?? ''));
}

for (const header of headers) {
  const toggle = () => {
    const [key, before] = [header.dataset['state'] ?? '', header.getBoundingClientRect()];
    if (!folding.collapsed.delete(key)) folding.collapsed.add(key);
    refold();
    const after = header.getBoundingClientRect();
    panZoom.pan(before.x - after.x, before.y - after.y);
  };
  Object.assign(header, { role: 'button', tabIndex: 0, ariaLabel: stateOf(header).name });
  header.addEventListener('click', () => panZoom.wasDragged || toggle());
  header.addEventListener('keydown', ({ key }) => ['Enter', ' '].includes(key) && toggle());
}

/** @param {SVGRectElement[]} collapsed */
function collapseOnly(collapsed) {
  folding.collapsed = new Set(collapsed.map(({ dataset }) => dataset['state'] ?? ''));
  refold();
  fit();
}

// ---- search

/** @type {SVGRectElement[]} */
let matches = [];
let matchIndex = 0;

function search() {
  const query = /** @type {HTMLInputElement} */ (byId('search')).value.trim().toLowerCase();
  const has = (/** @type {unknown} */ value) => textsIn(value).some((t) => t.includes(query));
  const hits = query === '' ? [] : frames.filter((frame) => has(searchedParts(stateOf(frame))));
  const isNamed = (/** @type {SVGRectElement} */ frame) => Number(has(stateOf(frame).name));
  matches = hits.sort((a, b) => isNamed(b) - isNamed(a));
  byId('found').textContent = query === '' ? '' : 'no match';
  showMatch(0);
}

/** @param {any} state */
function searchedParts({ name, description, tags, entry, exit, invokes, transitions }) {
  const rows = transitions.map((/** @type {any} */ t) => [
    t.event,
    t.guard,
    t.rules,
    t.description,
  ]);
  return [
    name,
    description,
    tags,
    entry,
    exit,
    invokes.map((/** @type {any} */ i) => i.name),
    rows,
  ];
}

/** @param {unknown} value @returns {string[]} */
function textsIn(value) {
  if (Array.isArray(value)) return value.flatMap(textsIn);
  return typeof value === 'string' ? [value.toLowerCase()] : [];
}

/** @param {number} index */
function showMatch(index) {
  matchIndex = (index + matches.length) % matches.length;
  const frame = matches[matchIndex];
  highlight(matches);
  if (frame === undefined) return;
  reveal(frame);
  byId('found').textContent = `${matchIndex + 1} of ${matches.length}`;
}

/** @param {SVGRectElement[]} chosen */
function highlight(chosen) {
  for (const frame of frames) frame.classList.toggle('match', chosen.includes(frame));
}

/** Expands the states around a box, and moves it to the centre. @param {SVGRectElement} frame */
function reveal(frame) {
  for (const ancestor of stepper.pathOf(stateOf(frame)).slice(1))
    folding.collapsed.delete(String(states.indexOf(ancestor)));
  refold();
  panZoom.show(frame.getBBox());
}

// ---- rows that lead to their targets

for (const link of /** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.link'))) {
  const indexes = (link.dataset['targets'] ?? '').split(' ');
  const targets = frames.filter(({ dataset }) => indexes.includes(dataset['state'] ?? ''));
  const follow = () => {
    highlight(targets);
    for (const frame of targets.toReversed()) reveal(frame);
    // A root without a frame has no box.
    if (targets.length === 0) fit();
  };
  const names = indexes.map((index) => states[Number(index)]?.name).join(', ');
  Object.assign(link, { role: 'link', tabIndex: 0, ariaLabel: `to ${names}` });
  link.addEventListener('click', () => panZoom.wasDragged || follow());
  link.addEventListener('keydown', ({ key }) => key === 'Enter' && follow());
}

// ---- events

const configurations = [stepper.start()];

/** Adds the parent's name, since regions often reuse names. @param {State} state */
function nameInParent(state) {
  const [, parent] = stepper.pathOf(state);
  return parent === undefined || parent === states[0] ? state.name : `${parent.name}.${state.name}`;
}

function showConfiguration() {
  const configuration = configurations.at(-1) ?? stepper.start();
  for (const frame of frames)
    frame.classList.toggle('active', configuration.active.has(stateOf(frame)));
  byId('active').textContent = stepper.leaves(configuration).map(nameInParent).join(', ');
  /** @type {Map<string, HTMLButtonElement>} */
  const buttons = new Map();
  for (const choice of stepper.choices(configuration)) {
    const { event, type, guard, isFallback } = choice.transition;
    // Guards with equal labels may differ, so each guarded transition has its own button.
    const position = guard && [
      choice.source.id,
      choice.source.transitions.indexOf(choice.transition),
    ];
    const key = JSON.stringify([type, position]);
    if (buttons.has(key)) continue;
    const button = document.createElement('button');
    const condition = isFallback ? 'else' : guard;
    button.textContent = condition === undefined ? event : `${event} [${condition}]`;
    button.title = `in ${choice.source.name}`;
    button.addEventListener('click', () => {
      configurations.push(stepper.step(configuration, choice));
      showConfiguration();
      /** @type {HTMLElement | null} */ (byId('events').firstElementChild)?.focus();
    });
    buttons.set(key, button);
  }
  byId('events').replaceChildren(buttons.size === 0 ? 'None' : '');
  for (const button of buttons.values()) byId('events').append(button);
  /** @type {HTMLButtonElement} */ (byId('undo')).disabled = configurations.length === 1;
}

/** @param {number} length */
function keepConfigurations(length) {
  configurations.length = length;
  showConfiguration();
}

const actions = {
  zoomIn: () => panZoom.zoom(1.25),
  zoomOut: () => panZoom.zoom(0.8),
  fit,
  collapseAll: () => collapseOnly(headers.filter((header) => stateOf(header) !== states[0])),
  expandAll: () => collapseOnly([]),
  undo: () => keepConfigurations(configurations.length - 1),
  restart: () => keepConfigurations(1),
};
for (const [id, action] of Object.entries(actions)) byId(id).addEventListener('click', action);
byId('search').addEventListener('input', search);
byId('search').addEventListener('keydown', ({ key, shiftKey }) => {
  if (key === 'Enter') showMatch(matchIndex + (shiftKey ? -1 : 1));
});
svg.role = 'group';
collapseOnly([]);
showConfiguration();
