/** Redraws terminal lines in place when they change, and limits how often that happens. */
import { LinesInPlace, type TerminalOutput } from './redrawLines.js';

const redrawIntervalMs = 250;

/** Shows a state that keeps changing. */
export interface Display<State> {
  update(state: State): void;
  /** Prints a line that stays visible when the display is updated. */
  printLine(line: string): void;
  /** Draws the final state. Later lines are printed below it. Idempotent. */
  close(): void;
}

export class ThrottledLines<State> implements Display<State> {
  readonly #output: TerminalOutput;
  readonly #lines: LinesInPlace;
  readonly #render: (state: State, width: number) => readonly string[];
  #state: State | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(output: TerminalOutput, render: (state: State, width: number) => readonly string[]) {
    this.#output = output;
    this.#lines = new LinesInPlace(output);
    this.#render = render;
  }

  update(state: State): void {
    this.#state = state;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#draw();
    }, redrawIntervalMs);
  }

  printLine(line: string): void {
    if (this.#isClosed) return void this.#output.write(`${line}\n`);
    this.#lines.printLine(line);
    this.#draw();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#draw();
    this.#isClosed = true;
  }

  #draw(): void {
    if (this.#state === undefined || this.#isClosed) return;
    this.#lines.draw(this.#render(this.#state, this.#lines.width));
  }
}
