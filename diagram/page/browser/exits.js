/**
 * Draws the rows that a state shows while it is collapsed. Its descendants may lead to a shared
 * target by rows instead of arrows, and collapsing hides those rows.
 */

/** @typedef {import('./stepper.js').State} State */
/** @typedef {import('./stepper.js').Transition} Transition */

/** These sizes match the tables of the picture, in pixels. */
const [fontSize, lineHeight, padding] = [11.5, 17, 14];

/** Returns a state and its descendants, in source order. @param {State} state @returns {State[]} */
export function statesOf(state) {
  return [state, ...state.states.flatMap(statesOf)];
}

/** Returns a state's transitions to a target that have no arrow. @param {State} source */
export function rowsTo(source, /** @type {State} */ target) {
  return source.transitions.filter(({ rowTargets }) => rowTargets?.includes(target.id));
}

/**
 * Adds one row for each state outside `state` to which its descendants lead by rows. The rows lie
 * below the header, where the children are, and continue in another column if that space is low.
 * @param {SVGRectElement} frame @param {State} state @param {State[]} states all, in source order
 * @param {ReadonlyMap<string, string>} names the names that rows show, by id
 */
export function drawExits(frame, state, states, names) {
  const inside = statesOf(state);
  const targetIds = new Set(
    inside.slice(1).flatMap(({ transitions }) => transitions.flatMap((t) => t.rowTargets ?? [])),
  );
  const targets = states.filter((other) => targetIds.has(other.id) && !inside.includes(other));
  if (targets.length === 0) return;
  const group = append(frame.ownerSVGElement, 'g', { 'data-exits-of': states.indexOf(state) });
  const box = frame.getBBox();
  const top = box.y + Number(frame.dataset['header']) + 6;
  const rowsMax = Math.max(1, Math.floor((box.y + box.height - top - 6) / lineHeight));
  const widthMax = (box.width - padding) / Math.ceil(targets.length / rowsMax);
  for (const [i, target] of targets.entries()) {
    const sources = inside.slice(1).filter((source) => rowsTo(source, target).length > 0);
    const x = box.x + padding / 2 + widthMax * Math.floor(i / rowsMax);
    const y = top + lineHeight * (i % rowsMax);
    const marks = marksOf(sources.flatMap((source) => rowsTo(source, target)));
    const band = append(group, 'rect', { class: marks, x, y, height: lineHeight });
    const position = { x: x + padding / 2, y: y + 13, 'font-size': fontSize };
    const text = /** @type {SVGTextElement} */ (append(group, 'text', position));
    const guard = append(text, 'tspan', { class: 'guard' });
    append(text, 'tspan', { class: 'target' }).textContent = ` → ${names.get(target.id)}`;
    const source = sources.length > 1 ? `${sources.length} states` : sources[0]?.name;
    guard.textContent = `[in ${source}]`;
    if (text.getComputedTextLength() + padding > widthMax) guard.textContent = '[…]';
    const width = Math.min(widthMax, text.getComputedTextLength() + padding);
    band.setAttribute('width', String(width));
    const link = { class: 'link', 'data-targets': states.indexOf(target) };
    append(group, 'rect', { ...link, x, y, width, height: lineHeight });
  }
}

/** Returns the classes that colour a row as coverage or a difference. @param {Transition[]} rows */
function marksOf(rows) {
  const changes = new Set(rows.map(({ change }) => change));
  const change = changes.size > 1 ? 'changed' : rows[0]?.change;
  if (change !== undefined) return `gap ${change}`;
  return rows.every(({ taken }) => taken === 0) ? 'gap' : 'exit';
}

/**
 * @param {Element | null} parent @param {string} tag
 * @param {Record<string, string | number>} attributes
 */
function append(parent, tag, attributes) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  parent?.append(element);
  return element;
}
