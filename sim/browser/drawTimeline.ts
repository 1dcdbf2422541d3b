/**
 * Draws a space-time diagram on a canvas: one lane for each server, arrows for messages, and one
 * row for each client. The cost of a frame is bounded by the width, because at most one arrow is
 * drawn for each link and few pixels.
 */
import type { Size } from './parts.js';
import { termColourName } from './theme.js';

export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

/** An interval during which a server kept its role and term. */
export interface Span extends Interval {
  readonly role: string;
  readonly term: number;
  /** Why the server took no part, such as `down`. */
  readonly absence?: string | undefined;
}

export interface Lane {
  readonly name: string;
  readonly spans: readonly Span[];
  /** The times of heartbeats that are drawn as tick marks instead of arrows. */
  readonly ticks?: readonly number[];
  readonly faults?: readonly (Interval & { readonly label: string })[];
}

export interface Arrow extends Interval {
  /** `from` and `to` are the lane numbers of the sender and the receiver. */
  readonly from: number;
  readonly to: number;
  readonly term: number;
  readonly style: 'solid' | 'dashed' | 'faint';
  /** The fraction of its way that the message travelled before it was lost. */
  readonly lostAfter?: number | undefined;
}

export interface OperationBar extends Interval {
  readonly label: string;
  readonly outcome: 'done' | 'notDone' | 'unknown';
  /** The linearization point. */
  readonly pointMs?: number | undefined;
}

export interface TimelineModel {
  /** The time span of the whole run, which the overview shows. */
  readonly extent: Interval;
  readonly lanes: readonly Lane[];
  readonly arrows?: readonly Arrow[];
  readonly clients?: readonly { readonly name: string; readonly bars: readonly OperationBar[] }[];
  readonly violations?: readonly { readonly atMs: number; readonly label: string }[];
}

export interface TimelineView {
  /** The visible time span. */
  readonly range: Interval;
  /** The cursor's time. Everything after it is drawn paler. */
  readonly cursorMs?: number | undefined;
  /** Nothing after this time is drawn. */
  readonly horizonMs?: number | undefined;
  /** Draws only thin lanes. */
  readonly isCompact?: boolean | undefined;
  /** Labels the time axis. Default: seconds. */
  readonly formatTime?: ((ms: number) => string) | undefined;
}

/** Returns the left and right edges of the lanes. */
export function laneEdges(width: number, isCompact = false): readonly [number, number] {
  return isCompact ? [6, width - 6] : [56, width - 18];
}

const axisHeight = 24;
const overviewHeight = 26;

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
  readonly #left: number;
  readonly #right: number;
  readonly #top: number;
  readonly #bottom: number;
  readonly #laneHeight: number;
  readonly #clientHeight: number;

  constructor(canvas: HTMLCanvasElement, size: Size, model: TimelineModel, view: TimelineView) {
    this.#context = canvas.getContext('2d')!;
    this.#style = getComputedStyle(canvas);
    this.#size = size;
    this.#model = model;
    this.#view = view;
    [this.#left, this.#right] = laneEdges(size.width, view.isCompact);
    this.#top = view.isCompact ? 4 : axisHeight;
    const hasOverview = view.cursorMs !== undefined;
    this.#bottom = size.height - (view.isCompact ? 10 : hasOverview ? overviewHeight : 4);
    const clients = view.isCompact ? 0 : (model.clients?.length ?? 0);
    const room = this.#bottom - this.#top - (clients > 0 ? 10 : 0);
    this.#clientHeight = Math.min(22, (room * 0.4) / Math.max(1, clients));
    this.#laneHeight = (room - clients * this.#clientHeight) / Math.max(1, model.lanes.length);
  }

  paint(): void {
    const [context, { isCompact, horizonMs = Number.POSITIVE_INFINITY }] = [
      this.#context,
      this.#view,
    ];
    context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    context.clearRect(0, 0, this.#size.width, this.#size.height);
    if (!isCompact) this.#axis();
    context.save();
    context.beginPath();
    const end = Math.min(this.#right, this.#x(horizonMs));
    context.rect(this.#left, 0, Math.max(0, end - this.#left), this.#bottom);
    context.clip();
    if (!isCompact) this.#arrows();
    this.#model.lanes.forEach((lane, number) => this.#lane(lane, this.#y(number)));
    if (!isCompact) this.#clients();
    this.#violations();
    context.restore();
    this.#cursor();
  }

  #x(ms: number, { fromMs, toMs } = this.#view.range): number {
    return this.#left + ((ms - fromMs) / (toMs - fromMs || 1)) * (this.#right - this.#left);
  }

  #y(lane: number): number {
    return this.#top + (lane + 0.5) * this.#laneHeight;
  }

  #clientY(row: number): number {
    return this.#y(this.#model.lanes.length - 0.5) + 8 + (row + 0.5) * this.#clientHeight;
  }

  /** Returns the pixels of an interval, cut to just beyond the view; undefined if it is outside. */
  #visible({ fromMs, toMs }: Interval): readonly [x: number, width: number] | undefined {
    const { range, horizonMs = Number.POSITIVE_INFINITY } = this.#view;
    if (toMs < range.fromMs || fromMs > Math.min(range.toMs, horizonMs)) return undefined;
    const x = Math.max(this.#left - 6, this.#x(fromMs));
    return [x, Math.max(1, Math.min(this.#right + 6, this.#x(toMs), this.#x(horizonMs) + 6) - x)];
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
  #box(x: number, y: number, width: number, height: number): void {
    this.#context.beginPath();
    this.#context.roundRect(x, y - height / 2, width, height, Math.min(3, height / 2));
  }

  /** Starts a path through points, given as x and y in turn. */
  #line(points: readonly number[]): void {
    this.#context.beginPath();
    for (let n = 0; n < points.length; n += 2) this.#context.lineTo(points[n]!, points[n + 1]!);
  }

  #hatch(x: number, y: number, width: number, height: number): void {
    const context = this.#context;
    this.#box(x, y, width, height);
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

  /** Writes a text if it fits into `room`. Returns its width, or 0. */
  #text(text: string, x: number, y: number, colour: string, font = '11px', room = 1e4): number {
    const context = this.#context;
    if (room < text.length * 4) return 0;
    context.font = `${font} ${this.#colour('font')}`;
    const { width } = context.measureText(text);
    if (width > room) return 0;
    if (colour === 'fault' || colour === 'bad' || colour === 'text') {
      context.fillStyle = this.#colour('panel');
      context.fillRect(x - 2, y - 6, width + 4, 12);
    }
    context.fillStyle = this.#colour(colour);
    context.fillText(text, x, y + 4);
    return width;
  }

  #axis(): void {
    const { range, formatTime, cursorMs } = this.#view;
    const leastMs = ((range.toMs - range.fromMs) * 70) / Math.max(1, this.#right - this.#left);
    const unitMs = 10 ** Math.floor(Math.log10(Math.max(1, leastMs)));
    const stepMs = unitMs * [1, 2, 5, 10].find((factor) => factor * unitMs >= leastMs)!;
    const digits = stepMs < 10 ? 3 : stepMs < 100 ? 2 : stepMs < 1_000 ? 1 : 0;
    for (let ms = Math.ceil(range.fromMs / stepMs) * stepMs; ms <= range.toMs; ms += stepMs) {
      const x = Math.round(this.#x(ms)) + 0.5;
      this.#line([x, axisHeight - 2, x, this.#bottom]);
      this.#stroke('line', 1);
      if (cursorMs !== undefined && Math.abs(x + 20 - this.#x(cursorMs)) < 38) continue;
      const label = formatTime?.(ms) ?? `${(ms / 1_000).toFixed(digits)} s`;
      this.#text(label, x + 3, 11, 'muted', '11px', this.#size.width - x - 3);
    }
    const { lanes, clients = [] } = this.#model;
    lanes.forEach(({ name }, lane) => this.#text(name, 12, this.#y(lane), 'text', '600 13px'));
    if (clients.length === 0) return;
    const y = Math.round(this.#y(lanes.length - 0.5)) + 3.5;
    this.#line([0, y, this.#size.width, y]);
    this.#stroke('line', 1);
    if (this.#clientHeight < 11) return;
    clients.forEach(({ name }, row) => this.#text(name, 10, this.#clientY(row), 'muted'));
  }

  #lane({ spans, ticks = [], faults = [] }: Lane, y: number): void {
    const { isCompact } = this.#view;
    const scale = isCompact ? 0.36 : Math.min(1, this.#laneHeight / 18);
    for (const span of spans) {
      const [x, width] = this.#visible(span) ?? [];
      if (x === undefined || width === undefined) continue;
      const { role, term, absence } = span;
      const textX = Math.max(x, this.#left) + 6;
      if (absence !== undefined) {
        this.#hatch(x, y, width, 15 * scale);
        if (!isCompact) this.#text(absence, textX, y, 'fault', '600 11px', width - 12);
        continue;
      }
      const isCampaigning = role === 'candidate' || role === 'preCandidate';
      const height = role === 'leader' ? 14 : role === 'candidate' ? 10 : isCampaigning ? 6 : 4;
      this.#box(x, y, width, Math.max(2, height * scale));
      this.#fill(termColourName(term, isCampaigning));
      if (isCampaigning) this.#stroke(termColourName(term), 1, [3, 2]);
      if (role !== 'leader' || isCompact) continue;
      const write = (text: string) => this.#text(text, textX, y, 'panel', '700 10.5px', width - 14);
      if (write(`leader, term ${term}`) === 0) write(String(term));
    }
    if (isCompact) return;
    this.#ticks(ticks, y + 9);
    let freeX = 0;
    for (const fault of faults) {
      const [x, width] = this.#visible(fault) ?? [];
      if (x === undefined || width === undefined) continue;
      this.#line([x - 5, y - 15, x, y - 7, x + 5, y - 15]);
      this.#fill('fault');
      if (fault.label === '') continue;
      this.#line([x, y - 10.5, x + width, y - 10.5]);
      this.#stroke('fault', 1, [2, 3]);
      if (this.#laneHeight < 26) continue;
      const textX = Math.max(x + 9, this.#left + 4, freeX);
      freeX = textX + 8 + this.#text(fault.label, textX, y - 14, 'fault', '600 10px');
    }
  }

  #ticks(ticks: readonly number[], y: number): void {
    this.#context.beginPath();
    let lastX = this.#left - 4;
    for (const ms of ticks) {
      const x = this.#x(ms);
      if (x > this.#right) break;
      if (x < lastX + 4) continue;
      this.#context.rect(x, y, 1, 4);
      lastX = x;
    }
    this.#fill('muted');
  }

  #arrows(): void {
    const [context, { arrows = [], lanes }] = [this.#context, this.#model];
    const { range } = this.#view;
    const lastX: number[] = [];
    const visible = arrows.filter((it) => it.toMs >= range.fromMs && it.fromMs <= range.toMs);
    const isCrowded = visible.length > (this.#right - this.#left) / 2;
    for (const { from, to, fromMs, toMs, term, style, lostAfter } of visible) {
      const x1 = this.#x(fromMs);
      const bin = (from * lanes.length + to) * 2 + Number(style === 'solid');
      if (x1 < (lastX[bin] ?? Number.NEGATIVE_INFINITY) + (isCrowded ? 24 : 2)) continue;
      lastX[bin] = x1;
      const direction = Math.sign(to - from);
      const y1 = this.#y(from) + direction * 3;
      const part = lostAfter ?? 1;
      const [dx, dy] = [this.#x(toMs) - x1, this.#y(to) - direction * 5 - y1];
      const [x2, y2] = [x1 + dx * part, y1 + dy * part];
      context.globalAlpha = style === 'faint' || isCrowded ? 0.3 : 0.85;
      this.#line([x1, y1, x2, y2]);
      this.#stroke(
        termColourName(term),
        style === 'solid' ? 1.3 : 1,
        style === 'dashed' ? [4, 3] : [],
      );
      if (isCrowded) continue;
      if (lostAfter === undefined) {
        const [ux, uy] = [dx, dy].map((it) => (it * 3) / Math.hypot(dx, dy)) as [number, number];
        const [baseX, baseY] = [x2 - ux * 2.2, y2 - uy * 2.2];
        this.#line([x2, y2, baseX - uy, baseY + ux, baseX + uy, baseY - ux]);
        this.#fill(termColourName(term));
      } else {
        this.#line([x2 - 3, y2 - 3, x2 + 3, y2 + 3, x2, y2, x2 + 3, y2 - 3, x2 - 3, y2 + 3]);
        this.#stroke('fault', 1.8);
      }
    }
    context.globalAlpha = 1;
  }

  #clients(): void {
    const height = Math.min(15, this.#clientHeight - 2);
    const points: (readonly [x: number, y: number])[] = [];
    for (const [row, { bars }] of (this.#model.clients ?? []).entries()) {
      const y = this.#clientY(row);
      let lastX = Number.NEGATIVE_INFINITY;
      for (const [n, bar] of bars.entries()) {
        const [x, width] = this.#visible(bar) ?? [];
        if (x === undefined || width === undefined || (x > this.#left && x < lastX + 3)) continue;
        lastX = x;
        if (width < 2 && bar.outcome === 'done' && this.#x(bars[n + 1]?.fromMs ?? 1e12) < x + 40) {
          this.#context.fillStyle = this.#colour('term0');
          this.#context.fillRect(x, y - height / 2, 2, height);
          continue;
        }
        const barWidth = Math.max(3, width);
        if (bar.outcome === 'unknown') this.#hatch(x, y, barWidth, height);
        else {
          this.#box(x, y, barWidth, height);
          this.#fill(bar.outcome === 'done' ? 'term0-pale' : 'fault');
          this.#stroke(bar.outcome === 'done' ? 'term0' : 'fault', 1);
        }
        if (bar.pointMs !== undefined && width > 8) points.push([this.#x(bar.pointMs) + 6, y]);
        if (height < 11) continue;
        const nextX = Math.min(this.#right, this.#x(bars[n + 1]?.fromMs ?? 1e12));
        const write = (at: number, room: number) =>
          this.#text(bar.label, at, y, 'text', '10.5px', room);
        const inside = Math.max(x, this.#left) + 16;
        if (write(inside, Math.min(x + width, nextX) - inside - 4) > 0) continue;
        write(x + barWidth + 5, nextX - x - barWidth - 8);
      }
    }
    for (const [x, y] of points) {
      this.#line([x, y - 5, x + 5, y, x, y + 5, x - 5, y]);
      this.#fill('ok');
    }
  }

  #violations(): void {
    let freeY = this.#bottom - 8;
    for (const { atMs, label } of this.#model.violations ?? []) {
      const x = this.#x(atMs);
      if (x < this.#left || x > this.#right) continue;
      this.#line([x, this.#top, x, this.#bottom]);
      this.#stroke('bad', 2, [5, 3]);
      if (this.#view.isCompact) continue;
      this.#context.font = `700 11px ${this.#colour('font')}`;
      const width = this.#context.measureText(`✗ ${label}`).width;
      this.#text(`✗ ${label}`, x - width - 7, freeY, 'bad', '700 11px');
      freeY -= 14;
    }
  }

  #cursor(): void {
    const [context, { cursorMs, isCompact, range }] = [this.#context, this.#view];
    if (cursorMs === undefined) return;
    const x = Math.min(this.#right, Math.max(this.#left, this.#x(cursorMs)));
    context.globalAlpha = 0.58;
    context.fillStyle = this.#colour('panel');
    context.fillRect(x, this.#top - 4, this.#right - x + 1, this.#bottom - this.#top + 4);
    context.globalAlpha = 1;
    this.#line([x, isCompact ? 0 : 18, x, this.#bottom + 2]);
    this.#stroke('accent', 2);
    if (isCompact) {
      context.beginPath();
      context.arc(x, this.#bottom + 5, 5, 0, 2 * Math.PI);
      return this.#fill('accent');
    }
    this.#box(x - 18, 11, 36, 17);
    this.#fill('accent');
    this.#text('now', x - 11, 11, 'panel', '700 11px');
    this.#overview(range);
  }

  /** Draws the whole run as a strip of its leaders and faults, with the visible part framed. */
  #overview(range: Interval): void {
    const { extent, lanes } = this.#model;
    const y = this.#size.height - overviewHeight / 2;
    const horizonMs = Math.min(extent.toMs, this.#view.horizonMs ?? extent.toMs);
    const box = (fromMs: number, toMs: number, height: number) => {
      const x = this.#x(Math.max(fromMs, extent.fromMs), extent);
      this.#box(x, y, Math.max(2, this.#x(Math.min(toMs, extent.toMs), extent) - x), height);
    };
    box(extent.fromMs, extent.toMs, 11);
    this.#fill('bg');
    this.#stroke('line', 1);
    for (const { spans, faults = [] } of lanes) {
      for (const { fromMs, toMs, role, term, absence } of spans) {
        if (role !== 'leader' || absence !== undefined || fromMs > horizonMs) continue;
        box(fromMs, Math.min(toMs, horizonMs), 3);
        this.#fill(termColourName(term));
      }
      for (const { fromMs } of faults.filter((fault) => fault.fromMs <= horizonMs)) {
        box(fromMs, fromMs, 11);
        this.#fill('fault');
      }
    }
    box(range.fromMs, range.toMs, 15);
    this.#stroke('accent', 1.5);
  }
}
