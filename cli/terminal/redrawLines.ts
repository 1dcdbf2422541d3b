/** Draws lines on a terminal, and redraws them in place. */

/** The members of `process.stdout` that the terminal displays use. */
export interface TerminalOutput {
  readonly isTTY?: boolean;
  readonly columns?: number;
  /** Whether colors are supported and enabled. */
  hasColors?(): boolean;
  write(text: string): unknown;
}

const columnsDefault = 80;

export class LinesInPlace {
  readonly #output: TerminalOutput;
  #drawnLines: readonly string[] = [];

  constructor(output: TerminalOutput) {
    this.#output = output;
  }

  /** The maximum line length. The last column stays empty, since some terminals wrap there. */
  get width(): number {
    return (this.#output.columns ?? columnsDefault) - 1;
  }

  /** Replaces the previously drawn lines. Writes nothing if they are unchanged. */
  draw(lines: readonly string[]): void {
    if (lines.join('\n') === this.#drawnLines.join('\n')) return;
    this.#output.write(`${this.#eraseSequence()}${lines.join('\n')}\n`);
    this.#drawnLines = lines;
  }

  /** Prints a permanent line above the lines that are drawn next. */
  printLine(line: string): void {
    this.#output.write(`${this.#eraseSequence()}${line}\n`);
    this.#drawnLines = [];
  }

  /** Returns the escape sequence that erases the drawn lines. */
  #eraseSequence(): string {
    const height = this.#drawnLines.length;
    return height === 0 ? '\r' : `\r\u001B[${height}A\u001B[J`;
  }
}
