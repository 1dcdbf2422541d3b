/** The side panel: the event at the cursor, its changes and its causes. */
import { button, element, make } from './elements.js';

/** @typedef {import('./story.js').Story} Story */
/** @typedef {import('../events.js').PageEvent} PageEvent */
/** @typedef {import('../charts.js').ChartNode} ChartNode */

/** Maximum length of the listed chain of causes. */
const listedMax = 12;

/** @param {number} at */
export function moment(at) {
  return `${Math.round(at * 10_000) / 10_000} ms`;
}

/** @param {Story} story @param {number} place @param {(place: number) => void} go */
export function showPanel(story, place, go) {
  const event = story.run.events[place];
  if (event === undefined) return;
  const scroll = element('panel').scrollTop;
  element('panel').replaceChildren(
    head(story, event, place),
    ...change(event),
    ...operation(story, event),
    ...chart(story, event),
    servers(story, place),
    causes(story, place, go),
    ...guards(event),
    ...futures(story, event),
  );
  element('panel').scrollTop = scroll;
}

/** @param {Story} story @param {PageEvent} event @param {number} place */
function head({ run }, event, place) {
  const where = run.lanes[event.lane]?.id;
  const link = /** @type {HTMLAnchorElement} */ (make('a', 'link', 'link to this event'));
  link.href = `#t=${event.at}&event=${place + 1}`;
  const when = `event ${place + 1} of ${run.events.length}, ${moment(event.at)}`;
  return make(
    'section',
    'event',
    make('p', 'when', when, ' · ', link),
    make('h2', '', where === undefined ? event.title : `${where}: ${event.title}`),
    ...(event.says === undefined ? [] : [make('p', 'says', event.says)]),
  );
}

/** @param {PageEvent} event */
function change({ changes, type }) {
  if (type !== 'step') return [];
  if (changes === undefined) return [make('p', 'quiet', 'No state changed.')];
  const rows = changes.map(([name, before, after]) =>
    make(
      'tr',
      '',
      make('th', '', name),
      make('td', 'before', before === '' ? '–' : before),
      make('td', 'after', after === '' ? '–' : after),
    ),
  );
  const titles = ['', 'before', 'after'].map((said) => make('th', '', said));
  return [section('Changes', table(make('tr', '', ...titles), rows))];
}

/** @param {Story} story @param {PageEvent} event */
function operation({ run }, { operation: number }) {
  const bar = number === undefined ? undefined : run.bars[number];
  if (bar === undefined) return [];
  const { client, title, output, from, to, outcome, moment: effect, isStuck } = bar;
  const lines = [
    `client ${client} requested ${title} at ${moment(from)}`,
    to === undefined ? 'still pending' : `outcome ${outcome} at ${moment(to)}`,
    ...(output === undefined ? [] : [`result: ${output}`]),
    ...(effect === undefined ? [] : [`linearized at ${moment(effect)}`]),
    ...(isStuck ? ['no linearization explains this result'] : []),
  ];
  return [section('Client operation', ...lines.map((line) => make('p', '', line)))];
}

/** @param {Story} story @param {PageEvent} event */
function chart({ run }, { state, lane }) {
  if (state === undefined) return [];
  const title = `Statechart of ${run.lanes[lane]?.id}`;
  return [section(title, make('div', 'chart', ...run.chart.map((node) => box(node, '', state))))];
}

/** @param {ChartNode} node @param {string} around @param {string} state @returns {HTMLElement} */
function box({ name, inner }, around, state) {
  const whole = around === '' ? name : `${around}.${name}`;
  const isActive = state === whole || state.startsWith(`${whole}.`);
  const made = make(
    'div',
    `state${isActive ? ' active' : ''}`,
    make('span', '', name),
    ...inner.map((one) => box(one, whole, state)),
  );
  made.style.setProperty('--tone', `var(--${around === '' ? name : around.split('.')[0]})`);
  if (isActive) made.setAttribute('aria-current', 'true');
  return made;
}

/** @param {Story} story @param {number} place */
function servers(story, place) {
  const at = story.run.events[place]?.at ?? 0;
  const rows = story.run.lanes.map(({ id, spans }, lane) => {
    const last = story.run.events[story.lastStep(lane, place) ?? -1];
    const isUp = spans.some(({ from, to }) => from <= at && at <= to);
    const cells = isUp && last ? [last.state, last.term, last.lastIndex, last.commitIndex] : [];
    const shown = cells.length === 0 ? ['down', '', '', ''] : cells;
    return make(
      'tr',
      last?.role === 'leader' && isUp ? 'leads' : '',
      make('th', '', id),
      ...shown.map((cell) => make('td', '', String(cell))),
    );
  });
  const titles = ['', 'state', 'term', 'log', 'committed'].map((said) => make('th', '', said));
  return section('Servers at this time', table(make('tr', '', ...titles), rows));
}

/** @param {PageEvent} event */
function guards({ guards: asked = [] }) {
  if (asked.length === 0) return [];
  const lines = asked.map(({ guard, holds }) =>
    make('li', '', `${guard}: ${holds ? 'yes' : 'no'}`),
  );
  return [section('Guards', make('ul', '', ...lines))];
}

/** @param {Story} story @param {PageEvent} event */
function futures({ run }, { at }) {
  const last = run.futures?.moments.findLast((one) => one.at <= at);
  if (run.futures === undefined || last === undefined) return [];
  const said = `${last.broken} of ${run.futures.of} forks at ${moment(last.at)} violate an invariant.`;
  return [section('Forks', make('p', '', said))];
}

/** @param {Story} story @param {number} place @param {(place: number) => void} go */
function causes(story, place, go) {
  const chain = story.causes(place, listedMax).slice(1);
  if (chain.length === 0)
    return section('Causes', make('p', 'quiet', 'None: this is a root event.'));
  const lines = chain.map((cause) => {
    const event = story.run.events[cause];
    const where = story.run.lanes[event?.lane ?? -1]?.id;
    const said = `${where === undefined ? '' : `${where}: `}${event?.title}`;
    const follow = button(said, () => {
      go(cause);
      // The panel was rebuilt, so this button is gone.
      element('lanes').focus();
    });
    return make('li', '', follow, ` ${moment(event?.at ?? 0)}`);
  });
  return section('Causes', make('ol', 'causes', ...lines));
}

/** @param {string} title @param {(Node | string)[]} inner */
function section(title, ...inner) {
  return make('section', '', make('h3', '', title), ...inner);
}

/** @param {Node} head @param {Node[]} rows */
function table(head, rows) {
  return make('table', '', make('thead', '', head), make('tbody', '', ...rows));
}
