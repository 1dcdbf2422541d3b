/** Locates values and syntax errors in JSON text, since `JSON.parse` often names no position. */
import { type JSONPath, type JSONVisitor, printParseErrorCode, visit } from 'jsonc-parser';

export interface JsonSyntaxError {
  /** The line number, starting at 1. */
  readonly line: number;
  /** The problem and the token that shows it, such as `value expected, found ]`. */
  readonly message: string;
}

const shownLengthMax = 20;

/** Returns the first syntax error in a text that `JSON.parse` rejects. */
export function findSyntaxError(text: string): JsonSyntaxError {
  let first: JsonSyntaxError | undefined;
  walk(text, {
    onError(code, offset, length, line) {
      if (first !== undefined) return;
      const problem = printParseErrorCode(code).replaceAll(/\B[A-Z][a-z]/gu, ' $&');
      const token = text.slice(offset, offset + Math.min(length, shownLengthMax)) || 'the end';
      first = { line: line + 1, message: `invalid JSON: ${problem.toLowerCase()}, found ${token}` };
    },
  });
  return first ?? { line: 1, message: 'invalid JSON: it is nested too deeply' };
}

/** Returns the line of the value at `path`, or of its deepest existing ancestor, starting at 1. */
export function lineOfPath(json: string, path: Readonly<JSONPath>): number {
  let found = 0;
  const onValue = (line: number, pathOf: () => JSONPath): void => {
    if (pathOf().every((segment, depth) => segment === path[depth])) found = line;
  };
  walk(json, {
    onObjectBegin: (_offset, _length, line, _column, pathOf) => onValue(line, pathOf),
    onArrayBegin: (_offset, _length, line, _column, pathOf) => onValue(line, pathOf),
    onLiteralValue: (_value, _offset, _length, line, _column, pathOf) => onValue(line, pathOf),
  });
  return found + 1;
}

/** The parser recurses, so the walk ends early at a value that is nested too deeply. */
function walk(text: string, visitor: JSONVisitor): void {
  try {
    visit(text, visitor, { disallowComments: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
}
