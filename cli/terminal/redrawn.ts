/** Terminal lines that are redrawn in place after changes, at a limited rate. */
import { LinesInPlace, type Output } from './linesInPlace.js';

const redrawMs = 250;

export class Redrawn {
  readonly #place: LinesInPlace;
  readonly #linesFor: (width: number) => readonly string[];
  #timer: NodeJS.Timeout | undefined;

  /** `render` returns the lines for a given width. If it returns none, nothing is drawn. */
  constructor(output: Output, linesFor: (width: number) => readonly string[]) {
    this.#place = new LinesInPlace(output);
    this.#linesFor = linesFor;
  }

  /** Schedules a redraw. */
  changed(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#draw();
    }, redrawMs);
  }

  /** Prints a permanent line above the redrawn ones. */
  say(line: string): void {
    this.#place.say(line);
    this.#draw();
  }

  /** Draws the lines one last time. */
  close(): void {
    clearTimeout(this.#timer);
    this.#draw();
  }

  #draw(): void {
    const lines = this.#linesFor(this.#place.width);
    if (lines.length > 0) this.#place.draw(lines);
  }
}
