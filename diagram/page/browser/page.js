/** Connects the controls of a chart's page to its picture. */
import { drawExits, rowsTo, statesOf } from './exits.js';
import { Folding } from './folding.js';
import { PanZoom } from './panZoom.js';
import { Stepper } from './stepper.js';

/** @typedef {import('./stepper.js').State} State */

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const svg = /** @type {SVGSVGElement} */ (document.querySelector('svg'));
/** @type {{ chart: State, names: [id: string, name: string][] }} */
const data = JSON.parse(byId('chart').textContent);
const stepper = new Stepper(data.chart);
const panZoom = new PanZoom(byId('view'), svg);
/** The boxes of the states. `data-state` is a state's position in the chart. */
const frames = [.../** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.frame'))];
const headers = [.../** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.glass'))];
const states = [...stepper.byId.values()];
const stateOf = (/** @type {SVGElement} */ { dataset }) =>
  /** @type {State} */ (states[Number(dataset['state'])]);
const framesOf = (/** @type {State[]} */ chosen) =>
  frames.filter((frame) => chosen.includes(stateOf(frame)));

/** Returns the box around one or more elements. @param {SVGRectElement[]} elements */
function boxAround(elements) {
  return elements
    .map((element) => element.getBBox())
    .reduce((a, b) => {
      const [x, y] = [Math.min(a.x, b.x), Math.min(a.y, b.y)];
      const right = Math.max(a.x + a.width, b.x + b.width);
      return new DOMRect(x, y, right - x, Math.max(a.y + a.height, b.y + b.height) - y);
    });
}

// ---- collapsing

const names = new Map(data.names);
const parentFrames = frames.filter(({ dataset }) => dataset['header'] !== undefined);
for (const frame of parentFrames) drawExits(frame, stateOf(frame), states, names);
/** In a chart of differences: the unchanged states that hide a change when they are collapsed. */
const framesAroundChanges = parentFrames.filter((frame) => {
  const parts = statesOf(stateOf(frame))
    .slice(1)
    .flatMap((state) => [state, ...state.transitions]);
  return stateOf(frame).change === undefined && parts.some(({ change }) => change !== undefined);
});
const folding = new Folding(svg);
let size = folding.apply();
const fit = () => panZoom.show(new DOMRect(0, 0, size.width, size.height));

function refold() {
  size = folding.apply();
  for (const header of headers)
    header.ariaExpanded = String(!folding.collapsed.has(header.dataset['state'] ?? ''));
  for (const frame of framesAroundChanges)
    frame.classList.toggle('changed', folding.collapsed.has(frame.dataset['state'] ?? ''));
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
  /** Ranks the name that rows show highest, then a part of a dotted name. @param {State} state */
  const rankOf = (state) => {
    const path = stepper.pathOf(state).map(({ name }) => name);
    const [own, parent] = [path, path.slice(1)].map((parts) => parts.toReversed().join('.'));
    if (names.get(state.id)?.toLowerCase() === query) return 3;
    if (has(state.name) || (has(own) && !has(parent))) return 2;
    return Number(has(searchedParts(state)));
  };
  const ranks = new Map(frames.map((frame) => [frame, query === '' ? 0 : rankOf(stateOf(frame))]));
  matches = [3, 2, 1].flatMap((rank) => frames.filter((frame) => ranks.get(frame) === rank));
  byId('found').textContent = query === '' ? '' : 'no match';
  showMatch(0);
}

/** @param {any} state */
function searchedParts({ description, tags, entry, exit, invokes, transitions }) {
  const rows = transitions.map((/** @type {any} */ t) => [
    t.event,
    t.guard,
    t.rules,
    t.description,
  ]);
  return [description, tags, entry, exit, invokes.map((/** @type {any} */ i) => i.name), rows];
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
  reveal([frame]);
  byId('found').textContent = `${matchIndex + 1} of ${matches.length}`;
}

/** @param {SVGRectElement[]} chosen */
function highlight(chosen) {
  for (const frame of frames) frame.classList.toggle('match', chosen.includes(frame));
}

/** Expands the states around boxes, and centres the boxes. @param {SVGRectElement[]} chosen */
function reveal(chosen) {
  for (const ancestor of chosen.flatMap((frame) => stepper.pathOf(stateOf(frame)).slice(1)))
    folding.collapsed.delete(String(states.indexOf(ancestor)));
  refold();
  panZoom.goTo(boxAround(chosen));
}

// ---- rows that lead to their targets, and shared targets that lead to their sources

/** Returns the states that a link leads to. @param {SVGRectElement} link */
function destinationsOf({ dataset: { targets = '', sourcesOf } }) {
  if (sourcesOf === undefined) return targets.split(' ').flatMap((i) => states[Number(i)] ?? []);
  const target = /** @type {State} */ (states[Number(sourcesOf)]);
  return states.filter((state) => rowsTo(state, target).some(({ change }) => change !== 'removed'));
}

for (const link of /** @type {NodeListOf<SVGRectElement>} */ (svg.querySelectorAll('.link'))) {
  const destinations = destinationsOf(link);
  const follow = () => {
    const boxes = framesOf(destinations);
    highlight(boxes);
    // A root without a frame has no box.
    if (boxes.length === 0) fit();
    else reveal(boxes);
  };
  const direction = 'sourcesOf' in link.dataset ? 'from' : 'to';
  const ariaLabel = `${direction} ${destinations.map(({ name }) => name).join(', ')}`;
  Object.assign(link, { role: 'link', tabIndex: 0, ariaLabel });
  link.addEventListener('click', () => panZoom.wasDragged || follow());
  link.addEventListener('keydown', ({ key }) => key === 'Enter' && follow());
}

// The view follows the keyboard's focus. Under a pointer, it must stay still until the click.
byId('view').addEventListener('focusin', ({ target }) => {
  if (target instanceof SVGRectElement && target.matches(':focus-visible'))
    panZoom.follow(target.getBBox());
});

// ---- events

const configurations = [stepper.marked()];

/** Adds the parent's name, since regions often reuse names. @param {State} state */
function nameInParent(state) {
  const [, parent] = stepper.pathOf(state);
  return parent === undefined || parent === states[0] ? state.name : `${parent.name}.${state.name}`;
}

/** Brings states into view, or the collapsed states around them. @param {State[]} chosen */
function followStates(chosen) {
  const isCollapsed = (/** @type {State} */ s) => folding.collapsed.has(String(states.indexOf(s)));
  const shown = chosen.map((state) => stepper.pathOf(state).findLast(isCollapsed) ?? state);
  const boxes = framesOf(shown).filter((frame) => !frame.matches('.connector'));
  if (boxes.length > 0) panZoom.follow(boxAround(boxes));
}

/** The active states without children, as the page shows them. @type {State[]} */
let shownLeaves = [];

function showConfiguration() {
  const configuration = configurations.at(-1) ?? stepper.start();
  const leaves = stepper.leaves(configuration);
  followStates(leaves.filter((leaf) => !shownLeaves.includes(leaf)));
  shownLeaves = leaves;
  for (const frame of frames)
    frame.classList.toggle('active', configuration.active.has(stateOf(frame)));
  byId('active').textContent = leaves.map(nameInParent).join(', ');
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

function undo() {
  configurations.pop();
  showConfiguration();
}

function restart() {
  configurations.splice(0, configurations.length, stepper.start());
  showConfiguration();
}

const actions = {
  zoomIn: () => panZoom.zoom(1.25),
  zoomOut: () => panZoom.zoom(0.8),
  fit,
  collapseAll: () => collapseOnly(headers.filter((header) => stateOf(header) !== states[0])),
  expandAll: () => collapseOnly([]),
  undo,
  restart,
};
for (const [id, action] of Object.entries(actions)) byId(id).addEventListener('click', action);
byId('search').addEventListener('input', search);
byId('search').addEventListener('keydown', ({ key, shiftKey }) => {
  if (key === 'Enter') showMatch(matchIndex + (shiftKey ? -1 : 1));
});
svg.role = 'group';
collapseOnly([]);
showConfiguration();
