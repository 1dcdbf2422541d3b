/**
 * Collapses states in the picture. The page has no layout engine, so it hides their content and
 * removes the rows and columns of pixels that have become empty. That keeps every arrow straight.
 */

/** @typedef {[start: number, end: number]} Span */

/** The space that stays around a visible element, in pixels. */
const clearance = 10;

export class Folding {
  /** The picture's elements, with their boxes and coordinates before any folding. */
  #items;
  #size;
  /** @type {Set<string>} */
  collapsed = new Set();

  /** @param {SVGSVGElement} svg */
  constructor(svg) {
    const { width, height } = svg.viewBox.baseVal;
    this.#size = { width, height };
    const selector = 'rect:not(.paper), path, text, circle';
    const elements = /** @type {NodeListOf<SVGGraphicsElement>} */ (svg.querySelectorAll(selector));
    this.#items = [...elements].map((element) => ({
      element,
      /** The state whose exits the element shows while that state is collapsed. */
      exitsOf: element.parentElement?.dataset['exitsOf'],
      box: element.getBBox(),
      attributes: Object.fromEntries([...element.attributes].map((a) => [a.name, a.value])),
    }));
  }

  /** Shows the picture with the `collapsed` states folded, and returns its new size. */
  apply() {
    const holes = this.#items.flatMap(({ element, box }) => {
      const { state = '', header } = element.dataset;
      if (header === undefined || !this.collapsed.has(state)) return [];
      return [new DOMRect(box.x, box.y + Number(header), box.width, box.height - Number(header))];
    });
    /** @type {[Span[], Span[]]} */
    const used = [[], []];
    /** The collapsed states that lie in no other. Their frames precede their exits. */
    const outermost = new Set();
    for (const { element, exitsOf, box, attributes } of this.#items) {
      const isHidden =
        exitsOf === undefined ? holes.some((hole) => isInside(box, hole)) : !outermost.has(exitsOf);
      const { state = '', header } = element.dataset;
      if (!isHidden && header !== undefined && this.collapsed.has(state)) outermost.add(state);
      element.style.display = isHidden ? 'none' : '';
      if (isHidden) continue;
      for (const part of rigidParts(element, box, attributes['d'])) {
        if (element.tagName === 'path' && holes.some((hole) => isInside(part, hole))) continue;
        used[0].push([part.x - clearance, part.x + part.width + clearance]);
        used[1].push([part.y - clearance, part.y + part.height + clearance]);
      }
    }
    const mapX = squeeze(
      holes.map((hole) => [hole.left, hole.right]),
      used[0],
    );
    const mapY = squeeze(
      holes.map((hole) => [hole.top, hole.bottom]),
      used[1],
    );
    for (const { element, attributes } of this.#items) place(element, attributes, mapX, mapY);
    return { width: mapX(this.#size.width), height: mapY(this.#size.height) };
  }
}

/** @param {DOMRect} box @param {DOMRect} hole */
function isInside({ x, y, width, height }, hole) {
  const isAcross = x > hole.left + 1.5 && x + width < hole.right - 1.5;
  return isAcross && y > hole.top - 0.5 && y + height < hole.bottom;
}

/**
 * Returns the parts of an element that must keep their size: the corners of a line or frame.
 * @param {Element} element @param {DOMRect} box @param {string | undefined} path
 */
function rigidParts(element, { x, y, width, height }, path) {
  if (path !== undefined) {
    const points = [...path.matchAll(/(-?[\d.]+) (-?[\d.]+)/gu)];
    return points.map(([, pointX, pointY]) => new DOMRect(Number(pointX), Number(pointY)));
  }
  if (!element.matches('.around, .glass, .gap, .link')) return [new DOMRect(x, y, width, height)];
  return [new DOMRect(x, y), new DOMRect(x + width, y + height)];
}

/**
 * Returns a map of one coordinate that removes the parts of the holes that nothing uses.
 * @param {Span[]} holes @param {Span[]} used
 */
function squeeze(holes, used) {
  const edges = [
    ...holes.flatMap(([start, end]) => [
      [start, 1, 0],
      [end, -1, 0],
    ]),
    ...used.flatMap(([start, end]) => [
      [start, 0, 1],
      [end, 0, -1],
    ]),
  ].sort(([a = 0], [b = 0]) => a - b);
  /** @type {Span[]} */
  const cuts = [];
  let [previous, holeDepth, usedDepth] = [0, 0, 0];
  for (const [at = 0, holeChange = 0, usedChange = 0] of edges) {
    if (holeDepth > 0 && usedDepth === 0) cuts.push([previous, at]);
    [previous, holeDepth, usedDepth] = [at, holeDepth + holeChange, usedDepth + usedChange];
  }
  return (/** @type {number} */ value) =>
    cuts.reduce((rest, [start, end]) => rest - Math.max(0, Math.min(value, end) - start), value);
}

/**
 * @param {Element} element @param {Record<string, string>} original
 * @param {(x: number) => number} mapX @param {(y: number) => number} mapY
 */
function place(element, original, mapX, mapY) {
  const set = (/** @type {string} */ name, /** @type {number | string} */ value) =>
    name in original && element.setAttribute(name, String(value));
  const [x, y] = [Number(original['x'] ?? original['cx']), Number(original['y'] ?? original['cy'])];
  for (const name of ['x', 'cx']) set(name, mapX(x));
  for (const name of ['y', 'cy']) set(name, mapY(y));
  set('width', mapX(x + Number(original['width'])) - mapX(x));
  set('height', mapY(y + Number(original['height'])) - mapY(y));
  const point = /(-?[\d.]+) (-?[\d.]+)/gu;
  set(
    'd',
    (original['d'] ?? '').replace(point, (_, a, b) => `${mapX(Number(a))} ${mapY(Number(b))}`),
  );
}
