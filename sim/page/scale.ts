/** Maps virtual time to x coordinates. */

export interface ScaleOptions {
  /** The time range, in virtual ms. */
  readonly from: number;
  readonly to: number;
  /** The x range, in px. */
  readonly left: number;
  readonly right: number;
}

/** The minimum distance between ticks, in px. */
const tickPx = 110;

export class Scale {
  readonly from: number;
  readonly to: number;
  readonly left: number;
  readonly right: number;

  constructor({ from, to, left, right }: ScaleOptions) {
    this.from = from;
    this.to = to;
    this.left = left;
    this.right = right;
  }

  /** Returns the x of a time, rounded to 0.1 px and clamped to the range. */
  x(ms: number): number {
    const clamped = Math.min(Math.max(ms, this.from), this.to);
    const fraction = (clamped - this.from) / (this.to - this.from);
    return Math.round((this.left + fraction * (this.right - this.left)) * 10) / 10;
  }

  /** Whether any part of a time range is visible. */
  shows(from: number, to: number): boolean {
    return to >= this.from && from <= this.to;
  }

  /** Returns the ticks of the axis, at round times. */
  ticks(): { readonly x: number; readonly label: string }[] {
    const step = roundUpStep(((this.to - this.from) * tickPx) / (this.right - this.left));
    const ticks: { x: number; label: string }[] = [];
    for (let ms = Math.ceil(this.from / step) * step; ms <= this.to; ms += step) {
      ticks.push({ x: this.x(ms), label: `${Math.round(ms * 1_000) / 1_000} ms` });
    }
    return ticks;
  }
}

/** Rounds up to the next of 1, 2, 5, 10, 20, ... */
function roundUpStep(minimum: number): number {
  let unit = 0.001;
  while (unit * 10 < minimum) unit *= 10;
  return unit * ([1, 2, 5].find((factor) => unit * factor >= minimum) ?? 10);
}
