/** Redraws terminal lines in place when they change, and limits how often that happens. */
import { LinesInPlace, type TerminalOutput } from './redrawLines.js';

const redrawIntervalMs = 250;

export class ThrottledLines {
  readonly #lines: LinesInPlace;
  readonly #render: (width: number) => readonly string[];
  #timer: NodeJS.Timeout | undefined;

  /** `render` returns the lines for a given width. If it returns none, nothing is drawn. */
  constructor(output: TerminalOutput, render: (width: number) => readonly string[]) {
    this.#lines = new LinesInPlace(output);
    this.#render = render;
  }

  scheduleRedraw(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#draw();
    }, redrawIntervalMs);
  }

  /** Prints a permanent line above the redrawn ones. */
  printLine(line: string): void {
    this.#lines.printLine(line);
    this.#draw();
  }

  /** Draws the lines one last time. */
  close(): void {
    clearTimeout(this.#timer);
    this.#draw();
  }

  #draw(): void {
    const lines = this.#render(this.#lines.width);
    if (lines.length > 0) this.#lines.draw(lines);
  }
}
