/** Prints the result of a command that has the option `--json`. */

export interface JsonOption {
  /** Whether to print the result as one JSON document, instead of as text. */
  readonly json?: boolean;
}

export function printResult({ json }: JsonOption, document: object, lines: readonly string[]) {
  if (json === true) console.log(JSON.stringify(document));
  else for (const line of lines) console.log(line);
}
