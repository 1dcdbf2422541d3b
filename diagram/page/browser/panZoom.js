/** Moves and zooms the picture with the mouse, the wheel, two fingers or the keyboard. */

const readableScale = 1.2;

export class PanZoom {
  #view;
  #svg;
  #origin = { x: 0, y: 0 };
  #scale = 1;
  /** Whether the latest press moved the picture, so that its click must be ignored. */
  wasDragged = false;

  /** @param {HTMLElement} view @param {SVGSVGElement} svg */
  constructor(view, svg) {
    this.#view = view;
    this.#svg = svg;
    svg.removeAttribute('width');
    svg.removeAttribute('height');
    view.addEventListener('wheel', (event) => {
      event.preventDefault();
      const step = 1 + Math.abs(event.deltaY) * (event.deltaMode === 0 ? 0.002 : 0.05);
      this.zoom(event.deltaY < 0 ? step : 1 / step, event);
    });
    view.addEventListener('keydown', (event) => this.#onKey(event));
    this.#followPointers();
    addEventListener('resize', () => this.#draw());
  }

  /** Centres a box unless it is in view, and zooms out only if necessary. @param {DOMRect} box */
  follow(box) {
    const { x, y, width, height } = this.#svg.viewBox.baseVal;
    const isAcross = box.x >= x && box.x + box.width <= x + width;
    if (!isAcross || box.y < y || box.y + box.height > y + height) this.show(box, this.#scale);
  }

  /** Centres a box at a readable size, or at the reader's larger one. @param {DOMRect} box */
  goTo(box) {
    this.show(box, Math.max(readableScale, this.#scale));
  }

  /** Centres a box of the picture, and zooms so that it fits. @param {DOMRect} box */
  show({ x, y, width, height }, scaleMax = readableScale) {
    const { clientWidth, clientHeight } = this.#view;
    this.#scale = Math.min(scaleMax, clientWidth / (width + 30), clientHeight / (height + 30));
    this.#origin = {
      x: x + (width - clientWidth / this.#scale) / 2,
      y: y + (height - clientHeight / this.#scale) / 2,
    };
    this.#draw();
  }

  /** @param {number} factor @param {{ clientX: number, clientY: number }} [around] */
  zoom(factor, around) {
    const { left, top, width, height } = this.#view.getBoundingClientRect();
    const [x, y] = around ? [around.clientX - left, around.clientY - top] : [width / 2, height / 2];
    const scale = Math.min(8, Math.max(0.02, this.#scale * factor));
    this.#origin.x += x / this.#scale - x / scale;
    this.#origin.y += y / this.#scale - y / scale;
    this.#scale = scale;
    this.#draw();
  }

  /** Moves the picture by screen pixels. @param {number} x @param {number} y */
  pan(x, y) {
    this.#origin.x -= x / this.#scale;
    this.#origin.y -= y / this.#scale;
    this.#draw();
  }

  #draw() {
    const size = [this.#view.clientWidth / this.#scale, this.#view.clientHeight / this.#scale];
    this.#svg.setAttribute('viewBox', [this.#origin.x, this.#origin.y, ...size].join(' '));
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const moves = { ArrowLeft: [1, 0], ArrowRight: [-1, 0], ArrowUp: [0, 1], ArrowDown: [0, -1] };
    const [x, y] = moves[/** @type {keyof typeof moves} */ (event.key)] ?? [];
    if (x !== undefined && y !== undefined) this.pan(60 * x, 60 * y);
    else if (['+', '=', '-'].includes(event.key)) this.zoom(event.key === '-' ? 0.8 : 1.25);
    else return;
    event.preventDefault();
  }

  #followPointers() {
    /** @type {Map<number, PointerEvent>} */
    const pointers = new Map();
    let travelled = 0;
    this.#view.addEventListener('pointerdown', (event) => {
      pointers.set(event.pointerId, event);
      [travelled, this.wasDragged] = [0, false];
    });
    for (const type of /** @type {const} */ (['pointerup', 'pointercancel']))
      addEventListener(type, (event) => pointers.delete(event.pointerId));
    addEventListener('pointermove', (event) => {
      const last = pointers.get(event.pointerId);
      if (last === undefined) return;
      pointers.set(event.pointerId, event);
      travelled += distance(event, last);
      this.wasDragged = travelled > 4;
      const other = [...pointers.values()].find((pointer) => pointer !== event);
      if (other === undefined) this.pan(event.clientX - last.clientX, event.clientY - last.clientY);
      else this.zoom(distance(event, other) / Math.max(1, distance(last, other)), other);
    });
  }
}

/** @param {PointerEvent} a @param {PointerEvent} b */
function distance(a, b) {
  return Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY);
}
