/** Parses and validates JSON and JSON lines. Each error message is one line with a location. */
import { oneLine } from '../../actors/basics/sanitizeText.js';
import { findSyntaxError, lineOfPath } from './jsonLocation.js';
import { pathText, type Schema, type ValidationError, validate } from './schema.js';

const messageLengthMax = 900;

/** An invalid input file. The message gives the location and the actual and expected values. */
export class BadInput extends Error {
  constructor(message: string) {
    super(oneLine(message, messageLengthMax));
    this.name = 'BadInput';
  }
}

/** Limits on a file of JSON lines: the number of lines, and the characters in each. */
export const lineLimits = { lines: 1_000_000, length: 1_048_576 } as const;

const tooManyLinesMessage = `there may be at most ${lineLimits.lines} lines; split the file`;

type ExtraValidator = (value: unknown) => ValidationError | undefined;

/**
 * Parses a JSON document and validates it against `schema`. `source` names the file in errors.
 * @throws BadInput
 */
export function parseJson(text: string, schema: Schema, source: string): unknown {
  const value = parseOrThrow(text, source, 1);
  const error = validate(schema, value);
  if (error === undefined) return value;
  throw toBadInput(source, lineOfPath(text, error.path), 'the file', error);
}

/** Whether the text is one JSON array rather than JSON lines. */
export function isJsonList(text: string): boolean {
  return /^\s*\[/u.test(text);
}

/**
 * Parses JSON lines or one JSON array. `validateExtra` is called for each value that matches the
 * schema.
 * @throws BadInput
 */
export function parseJsonValues(
  text: string,
  schema: Schema,
  source: string,
  validateExtra: ExtraValidator = () => undefined,
): unknown[] {
  if (!isJsonList(text)) return parseJsonLines(text, schema, source, validateExtra);
  const values = parseOrThrow(text, source, 1) as unknown[];
  if (values.length > lineLimits.lines) throw new BadInput(`${source}: ${tooManyLinesMessage}`);
  values.forEach((value, index) => {
    const error = validate(schema, value) ?? validateExtra(value);
    if (error === undefined) return;
    const path = [index, ...error.path];
    throw toBadInput(source, lineOfPath(text, path), 'the list', { ...error, path });
  });
  return values;
}

/**
 * Parses JSON lines. Empty lines are allowed only at the end. `validateExtra` is called for each
 * value that matches the schema.
 * @throws BadInput
 */
export function parseJsonLines(
  text: string,
  schema: Schema,
  source: string,
  validateExtra: ExtraValidator = () => undefined,
): unknown[] {
  const lines = text.trimEnd();
  const values: unknown[] = [];
  for (let start = 0; start < lines.length;) {
    const newline = lines.indexOf('\n', start);
    const end = newline < 0 ? lines.length : newline;
    const lineNumber = values.length + 1;
    assertWithinLimits(source, lineNumber, end - start);
    const line = lines.slice(start, end);
    if (line.trim() === '') {
      throw new BadInput(`${source}, line ${lineNumber}: the line is empty; remove it`);
    }
    const value = parseOrThrow(line, source, lineNumber);
    const error = validate(schema, value) ?? validateExtra(value);
    if (error !== undefined) throw toBadInput(source, lineNumber, 'the line', error);
    values.push(value);
    start = end + 1;
  }
  return values;
}

function assertWithinLimits(source: string, lineNumber: number, length: number): void {
  const location = `${source}, line ${lineNumber}`;
  if (lineNumber > lineLimits.lines) {
    throw new BadInput(`${location}: ${tooManyLinesMessage}`);
  }
  if (length > lineLimits.length) {
    const limit = `may have at most ${lineLimits.length}`;
    throw new BadInput(`${location}: the line has ${length} characters, and ${limit}`);
  }
}

function parseOrThrow(text: string, source: string, firstLine: number): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const { line, message } = findSyntaxError(text);
    throw new BadInput(`${source}, line ${firstLine + line - 1}: ${message}`);
  }
}

function toBadInput(
  source: string,
  line: number,
  rootName: string,
  { path, message }: ValidationError,
): BadInput {
  const location = path.length === 0 ? rootName : pathText(path);
  return new BadInput(`${source}, line ${line}: ${location} ${message}`);
}
