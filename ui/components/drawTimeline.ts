/**
 * Draws a space-time diagram on a canvas: one lane for each server, arrows for messages, and one
 * row for each client. Each link gets at most one arrow every few pixels, so the cost of a frame is
 * bounded by the canvas width.
 */
import type { Size } from './parts.js';
import { termColourName } from './theme.js';
import {
  axisHeight,
  failureRatesHeight,
  overviewHeight,
  TimelineLayout,
  tallLaneHeight,
} from './timelineLayout.js';
import type { Arrow, Interval, Lane, TimelineModel, TimelineView } from './timelineTypes.js';

export function drawTimeline(
  canvas: HTMLCanvasElement,
  size: Size,
  model: TimelineModel,
  view: TimelineView,
): void {
  const [width, height] = [size.width, size.height].map((it) => Math.round(it * devicePixelRatio));
  if (canvas.width !== width) canvas.width = width!;
  if (canvas.height !== height) canvas.height = height!;
  if (size.width > 0 && size.height > 0) new Painter(canvas, size, model, view).paint();
}

class Painter {
  readonly #context: CanvasRenderingContext2D;
  readonly #style: CSSStyleDeclaration;
  readonly #colours = new Map<string, string>();
  readonly #size: Size;
  readonly #model: TimelineModel;
  readonly #view: TimelineView;
  readonly #layout: TimelineLayout;
  #font = '';

  constructor(canvas: HTMLCanvasElement, size: Size, model: TimelineModel, view: TimelineView) {
    this.#context = canvas.getContext('2d')!;
    this.#style = getComputedStyle(canvas);
    this.#size = size;
    this.#model = model;
    this.#view = view;
    this.#layout = new TimelineLayout(size, model, view);
  }

  paint(): void {
    const layout = this.#layout;
    const [context, { isCompact, horizonMs = Number.POSITIVE_INFINITY }] = [
      this.#context,
      this.#view,
    ];
    context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    context.clearRect(0, 0, this.#size.width, this.#size.height);
    if (!isCompact) this.#drawAxis();
    context.save();
    context.beginPath();
    const end = Math.min(layout.right, layout.x(horizonMs));
    context.rect(layout.left, 0, Math.max(0, end - layout.left), layout.bottom);
    context.clip();
    if (!isCompact) {
      this.#drawFaultTints();
      this.#drawLogs();
      this.#drawArrows();
    }
    this.#model.lanes.forEach((lane, number) => this.#drawLane(lane, layout.laneY(number)));
    if (!isCompact) this.#drawClients();
    this.#drawViolations();
    this.#drawCauseChain();
    context.restore();
    this.#font = '';
    this.#cursor();
  }

  /** Returns an interval's x and width, clipped just outside the view; undefined if not in view. */
  #visibleExtent({ fromMs, toMs }: Interval): readonly [x: number, width: number] | undefined {
    const layout = this.#layout;
    const { range, horizonMs = Number.POSITIVE_INFINITY } = this.#view;
    if (toMs < range.fromMs || fromMs > Math.min(range.toMs, horizonMs)) return undefined;
    const x = Math.max(layout.left - 6, layout.x(fromMs));
    return [
      x,
      Math.max(1, Math.min(layout.right + 6, layout.x(toMs), layout.x(horizonMs) + 6) - x),
    ];
  }

  #colour(name: string): string {
    if (!this.#colours.has(name))
      this.#colours.set(name, this.#style.getPropertyValue(`--${name}`));
    return this.#colours.get(name)!;
  }

  #stroke(colour: string, width: number, dashes: number[] = []): void {
    const context = this.#context;
    context.strokeStyle = this.#colour(colour);
    context.lineWidth = width;
    context.setLineDash(dashes);
    context.stroke();
  }

  #fill(colour: string): void {
    this.#context.fillStyle = this.#colour(colour);
    this.#context.fill();
  }

  /** Starts a path with a rounded box that is vertically centred on `y`. */
  #boxPath(x: number, y: number, width: number, height: number): void {
    this.#context.beginPath();
    this.#context.roundRect(x, y - height / 2, width, height, Math.min(3, height / 2));
  }

  #circlePath(x: number, y: number, radius: number): void {
    this.#context.beginPath();
    this.#context.arc(x, y, radius, 0, 2 * Math.PI);
  }

  /** Starts a path through the points, which are given as `[x1, y1, x2, y2, ...]`. */
  #linePath(points: readonly number[]): void {
    this.#context.beginPath();
    for (let n = 0; n < points.length; n += 2) this.#context.lineTo(points[n]!, points[n + 1]!);
  }

  #drawHatching(x: number, y: number, width: number, height: number): void {
    const context = this.#context;
    this.#boxPath(x, y, width, height);
    this.#fill('panel');
    if (height > 8) this.#stroke('muted', 1, [3, 3]);
    context.save();
    context.clip();
    context.beginPath();
    for (let at = x - height; at < x + width; at += 9) {
      context.moveTo(at, y + height / 2);
      context.lineTo(at + height, y - height / 2);
    }
    this.#stroke('hatch', 2);
    context.restore();
  }

  /** Sets the canvas font, and returns the width of `text` in that font. */
  #textWidth(text: string, font: string): number {
    const fullFont = `${font} ${this.#colour('font')}`;
    // Set the font only if it has changed, because the browser parses it on every assignment.
    if (fullFont !== this.#font) this.#context.font = this.#font = fullFont;
    return this.#context.measureText(text).width;
  }

  /** Draws `text` if it is at most `room` px wide. Returns its width, or 0 if it was not drawn. */
  #text(text: string, x: number, y: number, colour: string, font = '11px', room = 1e4): number {
    const context = this.#context;
    if (room < text.length * 4) return 0;
    const width = this.#textWidth(text, font);
    if (width > room) return 0;
    if (colour === 'fault' || colour === 'bad' || colour === 'text') {
      context.fillStyle = this.#colour('panel');
      context.fillRect(x - 2, y - 6, width + 4, 12);
    }
    context.fillStyle = this.#colour(colour);
    context.fillText(text, x, y + 4);
    return width;
  }

  #drawAxis(): void {
    const layout = this.#layout;
    const { range, formatTime, cursorMs } = this.#view;
    const stepMsMin = ((range.toMs - range.fromMs) * 76) / Math.max(1, layout.right - layout.left);
    const unitMs = 10 ** Math.floor(Math.log10(Math.max(0.001, stepMsMin)));
    const stepMs = unitMs * [1, 2, 5, 10].find((factor) => factor * unitMs >= stepMsMin)!;
    const digits = stepMs < 10 ? 3 : stepMs < 100 ? 2 : stepMs < 1_000 ? 1 : 0;
    for (let ms = Math.ceil(range.fromMs / stepMs) * stepMs; ms <= range.toMs; ms += stepMs) {
      const x = Math.round(layout.x(ms)) + 0.5;
      this.#linePath([x, axisHeight - 2, x, layout.bottom]);
      this.#stroke('line', 1);
      const label = formatTime?.(ms) ?? `${(ms / 1_000).toFixed(digits)} s`;
      const cursorX = cursorMs === undefined ? Number.NEGATIVE_INFINITY : layout.x(cursorMs);
      if (cursorX > x - 18 && cursorX < x + 24 + this.#textWidth(label, '11px')) continue;
      this.#text(label, x + 3, 11, 'muted', '11px', this.#size.width - x - 3);
    }
    const { lanes, clients = [] } = this.#model;
    lanes.forEach(({ name }, lane) => this.#text(name, 12, layout.laneY(lane), 'text', '600 13px'));
    if (clients.length === 0) return;
    const y = Math.round(layout.laneY(lanes.length - 0.5)) + 3.5;
    this.#linePath([0, y, this.#size.width, y]);
    this.#stroke('line', 1);
    if (layout.clientHeight < 11) return;
    clients.forEach(({ name }, row) => this.#text(name, 10, layout.clientY(row), 'muted'));
  }

  #drawLane(lane: Lane, y: number): void {
    const layout = this.#layout;
    const { isCompact } = this.#view;
    const scale = isCompact ? 0.36 : Math.min(1, layout.laneHeight / 18);
    for (const span of lane.spans) {
      const [x, width] = this.#visibleExtent(span) ?? [];
      if (x === undefined || width === undefined) continue;
      const { role, term, absence } = span;
      const textX = Math.max(x, layout.left) + 6;
      if (absence !== undefined) {
        this.#drawHatching(x, y, width, 15 * scale);
        if (!isCompact) this.#text(absence, textX, y, 'fault', '600 11px', width - 12);
        continue;
      }
      if (span.label !== undefined) {
        this.#boxPath(x, y, width, 14 * scale);
        this.#fill(termColourName(term, true));
        this.#text(span.label, textX, y, 'text', '600 10.5px', width - 8);
        continue;
      }
      const isCampaigning = role === 'candidate' || role === 'preCandidate';
      const height = role === 'leader' ? 14 : role === 'candidate' ? 10 : isCampaigning ? 6 : 4;
      this.#boxPath(x, y, width, Math.max(2, height * scale));
      this.#fill(termColourName(term, isCampaigning));
      if (isCampaigning) this.#stroke(termColourName(term), 1, [3, 2]);
      if (role !== 'leader' || isCompact) continue;
      const write = (text: string) => this.#text(text, textX, y, 'panel', '700 10.5px', width - 14);
      if (write(`leader, term ${term}`) === 0) write(String(term));
    }
    if (isCompact) return;
    const isTall = layout.laneHeight >= tallLaneHeight;
    this.#drawTicks(lane.ticks ?? [], y + 9);
    this.#drawSteps(lane, y);
    if (isTall) this.#drawTermLabels(lane, y - 11);
    this.#drawFaults(lane, isTall ? y - 12 : y);
  }

  /** Labels the Raft terms in a lane, except for terms that a leader's bar already shows. */
  #drawTermLabels({ spans }: Lane, y: number): void {
    let [freeX, labelledTerm] = [0, -1];
    for (const span of spans) {
      const [x, width] = this.#visibleExtent(span) ?? [];
      if (x === undefined || width === undefined || span.absence !== undefined) continue;
      if (span.label !== undefined) continue;
      if (span.role === 'leader') labelledTerm = span.term;
      const textX = Math.max(x + 4, this.#layout.left + 4, freeX);
      if (span.term === labelledTerm || textX > x + width) continue;
      const widthMax = this.#layout.right - textX;
      freeX = textX + 8 + this.#text(`term ${span.term}`, textX, y, 'text', '10.5px', widthMax);
      labelledTerm = span.term;
    }
  }

  #drawFaults({ faults = [] }: Lane, y: number): void {
    const layout = this.#layout;
    let freeX = 0;
    for (const fault of faults) {
      const [x, width] = this.#visibleExtent(fault) ?? [];
      if (x === undefined || width === undefined) continue;
      if (x >= freeX - 3 || fault.label === '') {
        this.#linePath([x - 5, y - 15, x, y - 7, x + 5, y - 15]);
      } else this.#linePath([x - 3, y - 8, x, y - 3, x + 3, y - 8]);
      this.#fill('fault');
      if (fault.label === '') continue;
      this.#linePath([Math.max(x, Math.min(freeX - 4, x + width)), y - 10.5, x + width, y - 10.5]);
      this.#stroke('fault', 1, [2, 3]);
      const preferredX = Math.max(x + 9, layout.left + 4);
      // Skip the label if the previous label would push it past the end of its fault.
      if (layout.laneHeight < 26 || freeX > Math.max(preferredX, x + width)) continue;
      const labelWidth = this.#textWidth(fault.label, '600 10px');
      const textX = Math.max(freeX, layout.left, Math.min(preferredX, layout.right - labelWidth));
      const room = layout.right - textX + 1;
      freeX = textX + 8 + this.#text(fault.label, textX, y - 14, 'fault', '600 10px', room);
    }
  }

  #drawSteps({ steps = [] }: Lane, y: number): void {
    const layout = this.#layout;
    const { fromMs, toMs } = this.#view.range;
    const visible = steps.filter(({ atMs }) => fromMs <= atMs && atMs <= toMs);
    if (visible.length === 0 || visible.length > (layout.right - layout.left) / 4) return;
    this.#context.beginPath();
    for (const { atMs, isMinor } of visible) {
      const side = isMinor ? 2 : 4;
      this.#context.rect(layout.x(atMs) - side / 2, y + 9 - side / 2, side, side);
    }
    this.#fill('text');
  }

  /** Tints each lane for the duration of its labelled faults. Does nothing if lanes are thin. */
  #drawFaultTints(): void {
    if (this.#layout.laneHeight < tallLaneHeight) return;
    this.#context.globalAlpha = 0.09;
    this.#context.fillStyle = this.#colour('fault');
    for (const [lane, { faults = [] }] of this.#model.lanes.entries()) {
      for (const fault of faults) {
        const [x, width] = this.#visibleExtent(fault) ?? [];
        if (x === undefined || width === undefined || fault.label === '') continue;
        this.#context.fillRect(x, this.#layout.laneY(lane) - 22, width, 34);
      }
    }
    this.#context.globalAlpha = 1;
  }

  /** Draws each log's last index and commit index as area charts, scaled to the visible indexes. */
  #drawLogs(): void {
    const layout = this.#layout;
    const { range } = this.#view;
    const logs = this.#model.lanes.map(({ log = [] }) => {
      const first = Math.max(
        0,
        log.findLastIndex(({ atMs }) => atMs <= range.fromMs),
      );
      return log.slice(first, log.findLastIndex(({ atMs }) => atMs <= range.toMs) + 1);
    });
    const points = logs.flat();
    if (points.length === 0) return;
    const minIndex = points.reduce((least, it) => Math.min(least, it.commitIndex), Infinity);
    const maxIndex = points.reduce((most, it) => Math.max(most, it.lastIndex), 1);
    const baseIndex = Math.max(0, minIndex - Math.max(1, (maxIndex - minIndex) / 4));
    const fullHeight = Math.min(30, layout.laneHeight - 46);
    const heightOf = (index: number) =>
      index === 0 ? 0 : Math.max(1, (fullHeight * (index - baseIndex)) / (maxIndex - baseIndex));
    const endX = Math.min(layout.right, layout.x(this.#model.extent.toMs));
    for (const [lane, log] of logs.entries()) {
      const bottom = layout.laneY(lane) + 13 + fullHeight;
      for (const field of ['lastIndex', 'commitIndex'] as const) {
        this.#context.beginPath();
        let x = layout.left;
        for (const [n, point] of log.entries()) {
          if (n === 0) x = Math.max(x, Math.round(layout.x(point.atMs)));
          const next = log[n + 1];
          if (next?.[field] === point[field]) continue;
          const nextX = next === undefined ? endX : Math.round(layout.x(next.atMs));
          if (nextX > x) this.#context.rect(x, bottom, nextX - x, -heightOf(point[field]));
          x = Math.max(x, nextX);
        }
        this.#fill(field === 'lastIndex' ? 'log' : 'committed');
      }
    }
  }

  #drawTicks(ticks: readonly number[], y: number): void {
    const layout = this.#layout;
    this.#context.beginPath();
    let lastX = layout.left - 4;
    for (const ms of ticks) {
      const x = layout.x(ms);
      if (x > layout.right) break;
      if (x < lastX + 4) continue;
      this.#context.rect(x, y, 1, 4);
      lastX = x;
    }
    this.#fill('muted');
  }

  #drawArrows(): void {
    const layout = this.#layout;
    const { arrows = [], lanes } = this.#model;
    const { range } = this.#view;
    const countMax = (layout.right - layout.left) / 2;
    let visible = arrows.filter((it) => it.toMs >= range.fromMs && it.fromMs <= range.toMs);
    if (visible.length > countMax) visible = visible.filter(({ style }) => style !== 'faint');
    const isCrowded = visible.length > countMax;
    const lastX: number[] = [];
    for (const arrow of visible) {
      const { from, to, fromMs, term, style } = arrow;
      const x = layout.x(fromMs);
      const bin = (from * lanes.length + to) * 2 + Number(style === 'solid');
      if (Math.abs(x - (lastX[bin] ?? Number.NEGATIVE_INFINITY)) < (isCrowded ? 24 : 2)) continue;
      lastX[bin] = x;
      this.#context.globalAlpha = style === 'faint' || isCrowded ? 0.3 : 0.85;
      const width = { solid: 1.3, thick: 3, dashed: 1, faint: 1 }[style];
      this.#drawArrow(arrow, termColourName(term), width, !isCrowded);
    }
    this.#context.globalAlpha = 1;
  }

  #drawArrow(arrow: Arrow, colour: string, width: number, hasTip: boolean): void {
    const [x1, y1, x2, y2] = this.#layout.segmentOf(arrow);
    this.#linePath([x1, y1, x2, y2]);
    this.#stroke(colour, width, arrow.style === 'dashed' ? [4, 3] : []);
    if (!hasTip) return;
    if (arrow.lostAfter !== undefined) {
      this.#linePath([x2 - 3, y2 - 3, x2 + 3, y2 + 3, x2, y2, x2 + 3, y2 - 3, x2 - 3, y2 + 3]);
      return this.#stroke('fault', 1.8);
    }
    const scale = Math.max(3, width * 1.8) / Math.hypot(x2 - x1, y2 - y1);
    const [ux, uy] = [(x2 - x1) * scale, (y2 - y1) * scale];
    const [baseX, baseY] = [x2 - ux * 2.2, y2 - uy * 2.2];
    this.#linePath([x2, y2, baseX - uy, baseY + ux, baseX + uy, baseY - ux]);
    this.#fill(colour);
  }

  #drawCauseChain(): void {
    const { points = [], arrows = [] } = this.#view.causeChain ?? {};
    for (const arrow of arrows) this.#drawArrow(arrow, 'text', 2, true);
    for (const [n, { atMs, lane }] of points.entries()) {
      this.#circlePath(this.#layout.x(atMs), this.#layout.laneY(lane), n === 0 ? 6 : 4);
      this.#fill('text');
      this.#stroke('panel', 1.5);
    }
  }

  #drawClients(): void {
    const layout = this.#layout;
    const height = Math.min(15, layout.clientHeight - 2);
    const points: (readonly [x: number, y: number])[] = [];
    for (const [row, { bars }] of (this.#model.clients ?? []).entries()) {
      const y = layout.clientY(row);
      let lastX = Number.NEGATIVE_INFINITY;
      for (const [n, bar] of bars.entries()) {
        const [x, width] = this.#visibleExtent(bar) ?? [];
        if (x === undefined || width === undefined) continue;
        if (bar.isUnexplained) {
          this.#boxPath(x - 3, y, Math.max(3, width) + 6, height + 5);
          this.#stroke('bad', 2);
        }
        if (x > layout.left && x < lastX + 3) continue;
        lastX = x;
        if (width < 2 && bar.outcome === 'done' && layout.x(bars[n + 1]?.fromMs ?? 1e12) < x + 24) {
          this.#context.fillStyle = this.#colour('term0');
          this.#context.fillRect(x, y - height / 2, 2, height);
          continue;
        }
        const barWidth = Math.max(3, width);
        if (bar.outcome === 'unknown') this.#drawHatching(x, y, barWidth, height);
        else {
          this.#boxPath(x, y, barWidth, height);
          this.#fill(bar.outcome === 'done' ? 'term0-pale' : 'fault');
          this.#stroke(bar.outcome === 'done' ? 'term0' : 'fault', 1);
        }
        if (bar.pointMs !== undefined)
          points.push([Math.min(layout.x(bar.pointMs) + 6, x + barWidth - 1), y]);
        if (height < 11) continue;
        const nextX = Math.min(layout.right, layout.x(bars[n + 1]?.fromMs ?? 1e12));
        const write = (at: number, room: number) =>
          this.#text(bar.label, at, y, 'text', '10.5px', room);
        const insideX = Math.max(x, layout.left) + 16;
        if (write(insideX, Math.min(x + width, nextX) - insideX - 4) > 0) continue;
        write(x + barWidth + 8, nextX - x - barWidth - 11);
      }
    }
    for (const [x, y] of points) {
      this.#linePath([x, y - 5, x + 5, y, x, y + 5, x - 5, y]);
      this.#fill('ok');
    }
  }

  #drawViolations(): void {
    const layout = this.#layout;
    let freeY = layout.laneY(this.#model.lanes.length - 0.5) - 5;
    for (const { atMs, label, lane } of this.#model.violations ?? []) {
      const x = layout.x(atMs);
      if (x < layout.left || x > layout.right) continue;
      this.#linePath([x, layout.top, x, layout.bottom]);
      this.#stroke('bad', 2, [5, 3]);
      if (this.#view.isCompact) continue;
      if (lane !== undefined) {
        this.#circlePath(x, layout.laneY(lane), 12);
        this.#stroke('bad', 2.5);
      }
      const width = this.#textWidth(`✗ ${label}`, '700 11px');
      const textX = x - width - 7 < layout.left ? x + 7 : x - width - 7;
      this.#text(`✗ ${label}`, textX, freeY, 'bad', '700 11px');
      freeY -= 14;
    }
  }

  #cursor(): void {
    const layout = this.#layout;
    const [context, { cursorMs, isCompact, causeChain }] = [this.#context, this.#view];
    if (cursorMs === undefined) return;
    if (!isCompact) this.#drawOverview(cursorMs);
    const x = Math.min(layout.right, Math.max(layout.left, layout.x(cursorMs)));
    if (causeChain === undefined) {
      context.globalAlpha = 0.58;
      context.fillStyle = this.#colour('panel');
      context.fillRect(x, layout.top - 4, layout.right - x + 1, layout.bottom - layout.top + 4);
      context.globalAlpha = 1;
    } else if (x !== layout.x(cursorMs)) return;
    this.#linePath([x, isCompact ? 0 : 18, x, layout.bottom + 2]);
    this.#stroke('accent', causeChain === undefined ? 2 : 1);
    if (isCompact) {
      this.#circlePath(x, layout.bottom + 5, 5);
      return this.#fill('accent');
    }
    this.#boxPath(x - 18, 11, 36, 17);
    this.#fill('accent');
    this.#text('now', x - 11, 11, 'panel', '700 11px');
  }

  /** Draws the overview: a strip of the whole run's leaders and faults, with the view framed. */
  #drawOverview(cursorMs: number): void {
    const layout = this.#layout;
    const { extent, lanes, violations = [], failureRates = [] } = this.#model;
    const { range, marksMs = [] } = this.#view;
    const y = this.#size.height - overviewHeight / 2;
    const horizonMs = Math.min(extent.toMs, this.#view.horizonMs ?? extent.toMs);
    const box = (fromMs: number, toMs: number, height: number) => {
      const x = layout.x(Math.max(fromMs, extent.fromMs), extent);
      this.#boxPath(x, y, Math.max(2, layout.x(Math.min(toMs, extent.toMs), extent) - x), height);
    };
    box(extent.fromMs, extent.toMs, 11);
    this.#fill('bg');
    this.#stroke('line', 1);
    for (const { spans } of lanes) {
      for (const { fromMs, toMs, role, term, absence } of spans) {
        if (role !== 'leader' || absence !== undefined || fromMs > horizonMs) continue;
        box(fromMs, Math.min(toMs, horizonMs), 3);
        this.#fill(termColourName(term));
      }
    }
    const mark = (timesMs: readonly number[], colour: string, height: number) => {
      const shownMs = timesMs.filter((ms) => ms <= horizonMs);
      this.#context.beginPath();
      for (const x of new Set(shownMs.map((ms) => Math.round(layout.x(ms, extent)))))
        this.#context.rect(x - 1, y - height / 2, 2, height);
      this.#fill(colour);
    };
    mark(
      lanes.flatMap(({ faults = [] }) => faults.map(({ fromMs }) => fromMs)),
      'fault',
      11,
    );
    mark(marksMs, 'text', 19);
    mark(
      violations.map(({ atMs }) => atMs),
      'bad',
      19,
    );
    mark([cursorMs], 'accent', 15);
    this.#context.beginPath();
    for (const { fromMs, toMs, rate } of failureRates) {
      const x = layout.x(fromMs, extent);
      const width = Math.max(1, layout.x(toMs, extent) - x - 1);
      this.#context.rect(x, y - 9, width, -rate * failureRatesHeight);
    }
    this.#fill('bad');
    box(range.fromMs, range.toMs, 15);
    this.#stroke('accent', 1.5);
  }
}
