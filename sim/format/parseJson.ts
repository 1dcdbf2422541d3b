/**
 * Parses and validates JSON and JSON lines, with one-line error messages that give the location.
 */
import { oneLine } from '../../actors/oneLine.js';
import { lineOf } from './placeOf.js';
import { type Flaw, flawIn, pathText, type Schema } from './schema.js';
import { syntaxFlaw } from './syntaxFlaw.js';

/** Longer error messages are truncated. */
const messageLengthMax = 900;

/**
 * An invalid input file. The one-line message has the location, the actual and the expected value.
 */
export class BadInput extends Error {
  constructor(message: string) {
    super(oneLine(message, messageLengthMax));
    this.name = 'BadInput';
  }
}

/** Limits on a file of JSON lines: the number of lines, and the characters in each. */
export const lineLimits = { lines: 1_000_000, length: 1_048_576 } as const;

const tooMany = `there may be at most ${lineLimits.lines} lines; split the file`;

type FurtherFlaw = (value: unknown) => Flaw | undefined;

/**
 * Parses a JSON document and validates it against `schema`. `source` names the file in errors.
 * @throws BadInput
 */
export function parseJson(text: string, schema: Schema, source: string): unknown {
  const value = parsed(text, source, 1);
  const flaw = flawIn(schema, value);
  if (flaw === undefined) return value;
  throw flawed(source, lineOf(text, flaw.path), 'the file', flaw);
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
  furtherFlaw: FurtherFlaw = () => undefined,
): unknown[] {
  if (!isJsonList(text)) return parseJsonLines(text, schema, source, furtherFlaw);
  const values = parsed(text, source, 1) as unknown[];
  if (values.length > lineLimits.lines) throw new BadInput(`${source}: ${tooMany}`);
  values.forEach((value, at) => {
    const flaw = flawIn(schema, value) ?? furtherFlaw(value);
    if (flaw === undefined) return;
    const path = [at, ...flaw.path];
    throw flawed(source, lineOf(text, path), 'the list', { ...flaw, path });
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
  furtherFlaw: FurtherFlaw = () => undefined,
): unknown[] {
  const lines = text.trimEnd();
  const values: unknown[] = [];
  for (let from = 0; from < lines.length; ) {
    const next = lines.indexOf('\n', from);
    const end = next < 0 ? lines.length : next;
    const number = values.length + 1;
    assertWithinLimits(source, number, end - from);
    const line = lines.slice(from, end);
    if (line.trim() === '') {
      throw new BadInput(`${source}, line ${number}: the line is empty; remove it`);
    }
    const value = parsed(line, source, number);
    const flaw = flawIn(schema, value) ?? furtherFlaw(value);
    if (flaw !== undefined) throw flawed(source, number, 'the line', flaw);
    values.push(value);
    from = end + 1;
  }
  return values;
}

function assertWithinLimits(source: string, number: number, length: number): void {
  const where = `${source}, line ${number}`;
  if (number > lineLimits.lines) {
    throw new BadInput(`${where}: ${tooMany}`);
  }
  if (length > lineLimits.length) {
    const most = `may have at most ${lineLimits.length}`;
    throw new BadInput(`${where}: the line has ${length} characters, and ${most}`);
  }
}

function parsed(text: string, source: string, firstLine: number): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const { line, flaw } = syntaxFlaw(text);
    throw new BadInput(`${source}, line ${firstLine + line - 1}: ${flaw}`);
  }
}

function flawed(source: string, line: number, whole: string, { path, flaw }: Flaw): BadInput {
  const where = path.length === 0 ? whole : pathText(path);
  return new BadInput(`${source}, line ${line}: ${where} ${flaw}`);
}
