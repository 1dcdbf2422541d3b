/** The side panel: the event at the cursor, its changes and its causes. */
import { createButton, createElement, elementById } from './elements.js';

/** @typedef {import('./runModel.js').RunModel} RunModel */
/** @typedef {import('../runViewModel.js').PageEvent} PageEvent */
/** @typedef {import('../runViewModel.js').ChartNode} ChartNode */

/** Maximum length of the listed chain of causes. */
const listedCausesMax = 12;

/** @param {number} at */
export function formatTime(at) {
  return `${Math.round(at * 10_000) / 10_000} ms`;
}

/** @param {RunModel} model @param {number} index @param {(index: number) => void} goTo */
export function showPanel(model, index, goTo) {
  const event = model.run.events[index];
  if (event === undefined) return;
  const scroll = elementById('panel').scrollTop;
  elementById('panel').replaceChildren(
    headingSection(model, event, index),
    ...changeSections(event),
    ...operationSections(model, event),
    ...chartSections(model, event),
    serversSection(model, index),
    causesSection(model, index, goTo),
    ...guardSections(event),
    ...forkSections(model, event),
  );
  elementById('panel').scrollTop = scroll;
}

/** @param {RunModel} model @param {PageEvent} event @param {number} index */
function headingSection({ run }, event, index) {
  const serverId = run.lanes[event.lane]?.id;
  const link = /** @type {HTMLAnchorElement} */ (createElement('a', 'link', 'link to this event'));
  link.href = `#t=${event.at}&event=${index + 1}`;
  const when = `event ${index + 1} of ${run.events.length}, ${formatTime(event.at)}`;
  return createElement(
    'section',
    'event',
    createElement('p', 'when', when, ' · ', link),
    createElement('h2', '', serverId === undefined ? event.title : `${serverId}: ${event.title}`),
    ...(event.summary === undefined ? [] : [createElement('p', 'says', event.summary)]),
  );
}

/** @param {PageEvent} event */
function changeSections({ changes, type }) {
  if (type !== 'step') return [];
  if (changes === undefined) return [createElement('p', 'quiet', 'No state changed.')];
  const rows = changes.map(([name, before, after]) =>
    createElement(
      'tr',
      '',
      createElement('th', '', name),
      createElement('td', 'before', before === '' ? '–' : before),
      createElement('td', 'after', after === '' ? '–' : after),
    ),
  );
  const titles = ['', 'before', 'after'].map((label) => createElement('th', '', label));
  return [panelSection('Changes', panelTable(createElement('tr', '', ...titles), rows))];
}

/** @param {RunModel} model @param {PageEvent} event */
function operationSections({ run }, { operation: number }) {
  const bar = number === undefined ? undefined : run.bars[number];
  if (bar === undefined) return [];
  const { client, title, output, from, to, outcome, moment: linearizedAt, isStuck } = bar;
  const lines = [
    `client ${client} requested ${title} at ${formatTime(from)}`,
    to === undefined ? 'still pending' : `outcome ${outcome} at ${formatTime(to)}`,
    ...(output === undefined ? [] : [`result: ${output}`]),
    ...(linearizedAt === undefined ? [] : [`linearized at ${formatTime(linearizedAt)}`]),
    ...(isStuck ? ['no linearization explains this result'] : []),
  ];
  return [panelSection('Client operation', ...lines.map((line) => createElement('p', '', line)))];
}

/** @param {RunModel} model @param {PageEvent} event */
function chartSections({ run }, { state, lane }) {
  if (state === undefined) return [];
  const title = `Statechart of ${run.lanes[lane]?.id}`;
  return [
    panelSection(
      title,
      createElement('div', 'chart', ...run.chart.map((node) => stateBox(node, '', state))),
    ),
  ];
}

/** @param {ChartNode} node @param {string} parent @param {string} state @returns {HTMLElement} */
function stateBox({ name, inner }, parent, state) {
  const path = parent === '' ? name : `${parent}.${name}`;
  const isActive = state === path || state.startsWith(`${path}.`);
  const node = createElement(
    'div',
    `state${isActive ? ' active' : ''}`,
    createElement('span', '', name),
    ...inner.map((child) => stateBox(child, path, state)),
  );
  node.style.setProperty('--tone', `var(--${parent === '' ? name : parent.split('.')[0]})`);
  if (isActive) node.setAttribute('aria-current', 'true');
  return node;
}

/** @param {RunModel} model @param {number} index */
function serversSection(model, index) {
  const at = model.run.events[index]?.at ?? 0;
  const rows = model.run.lanes.map(({ id, spans }, lane) => {
    const last = model.run.events[model.lastStep(lane, index) ?? -1];
    const isUp = spans.some(({ from, to }) => from <= at && at <= to);
    const cells = isUp && last ? [last.state, last.term, last.lastIndex, last.commitIndex] : [];
    const shown = cells.length === 0 ? ['down', '', '', ''] : cells;
    return createElement(
      'tr',
      last?.role === 'leader' && isUp ? 'leads' : '',
      createElement('th', '', id),
      ...shown.map((cell) => createElement('td', '', String(cell))),
    );
  });
  const titles = ['', 'state', 'term', 'log', 'committed'].map((label) =>
    createElement('th', '', label),
  );
  return panelSection('Servers at this time', panelTable(createElement('tr', '', ...titles), rows));
}

/** @param {PageEvent} event */
function guardSections({ guards: results = [] }) {
  if (results.length === 0) return [];
  const lines = results.map(({ guard, holds }) =>
    createElement('li', '', `${guard}: ${holds ? 'yes' : 'no'}`),
  );
  return [panelSection('Guards', createElement('ul', '', ...lines))];
}

/** @param {RunModel} model @param {PageEvent} event */
function forkSections({ run }, { at }) {
  const last = run.futures?.moments.findLast((point) => point.at <= at);
  if (run.futures === undefined || last === undefined) return [];
  const label = `${last.broken} of ${run.futures.of} forks at ${formatTime(last.at)} fail.`;
  return [panelSection('Forks', createElement('p', '', label))];
}

/** @param {RunModel} model @param {number} index @param {(index: number) => void} goTo */
function causesSection(model, index, goTo) {
  const chain = model.causes(index, listedCausesMax).slice(1);
  if (chain.length === 0)
    return panelSection('Causes', createElement('p', 'quiet', 'None: this is a root event.'));
  const lines = chain.map((cause) => {
    const event = model.run.events[cause];
    const serverId = model.run.lanes[event?.lane ?? -1]?.id;
    const label = `${serverId === undefined ? '' : `${serverId}: `}${event?.title}`;
    const causeButton = createButton(label, () => {
      goTo(cause);
      // Rebuilding the panel has removed this button, so move the focus to the lanes.
      elementById('lanes').focus();
    });
    return createElement('li', '', causeButton, ` ${formatTime(event?.at ?? 0)}`);
  });
  return panelSection('Causes', createElement('ol', 'causes', ...lines));
}

/** @param {string} title @param {(Node | string)[]} inner */
function panelSection(title, ...inner) {
  return createElement('section', '', createElement('h3', '', title), ...inner);
}

/** @param {Node} headingSection @param {Node[]} rows */
function panelTable(headingSection, rows) {
  return createElement(
    'table',
    '',
    createElement('thead', '', headingSection),
    createElement('tbody', '', ...rows),
  );
}
