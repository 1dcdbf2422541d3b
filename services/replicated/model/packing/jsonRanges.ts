/** Finds the parts of a text that `JSON.stringify` has written, without parsing them. */

const [quote, comma, backslash] = [0x22, 0x2c, 0x5c];
const [openBrace, closeBrace] = [0x7b, 0x7d];
/** Setting this bit turns a square bracket into a brace. */
const braceBit = 0x20;

/** The position of a value in a text. */
export interface Range {
  readonly from: number;
  readonly to: number;
  /** For an array or a record: the positions of its two brackets, and of the commas between. */
  readonly separators: readonly number[] | undefined;
}

export interface Field extends Range {
  /** The position of the field's name, which ends with the colon before `from`. */
  readonly nameFrom: number;
}

/** Returns the range of the value that begins at `from` and is part of an array or a record. */
export function rangeAt(json: string, from: number): Range {
  if ((json.charCodeAt(from) | braceBit) !== openBrace)
    return { from, to: nextSeparator(json, from), separators: undefined };
  const separators = [from];
  let at = from;
  do separators.push((at = nextSeparator(json, at + 1)));
  while (json.charCodeAt(at) === comma);
  return { from, to: at + 1, separators };
}

/** Remembers where the arrays and records of a text end, so that they need no second scan. */
export interface KnownEnds {
  endOf(from: number): number | undefined;
  noteEnd(from: number, to: number): void;
}

/** Returns the field whose name begins at `nameFrom`. */
function fieldAt(json: string, nameFrom: number, known: KnownEnds | undefined): Field {
  const from = closingQuote(json, nameFrom) + 2;
  const end = known?.endOf(from);
  if (end !== undefined) return { nameFrom, from, to: end, separators: undefined };
  const { to, separators } = rangeAt(json, from);
  if (separators !== undefined) known?.noteEnd(from, to);
  return { nameFrom, from, to, separators };
}

/** Returns the fields of the record that begins at `from`. */
export function fieldsAt(json: string, from: number, known?: KnownEnds): Field[] {
  const fields: Field[] = [];
  for (let at = from; json[at] !== '}' && json[at + 1] === '"'; at = fields.at(-1)!.to)
    fields.push(fieldAt(json, at + 1, known));
  return fields;
}

/** Returns where the value of a field of the outermost record begins. */
export function startOfField(json: string, name: string): number | undefined {
  const label = `${JSON.stringify(name)}:`;
  for (let at = 0; json[at] !== '}'; at = nextSeparator(json, at + 1))
    if (json.startsWith(label, at + 1)) return at + 1 + label.length;
  return undefined;
}

export function nameOf(json: string, { nameFrom, from }: Field): string {
  return JSON.parse(json.slice(nameFrom, from - 1)) as string;
}

/** Returns the position of the first comma or closing bracket that is at the depth of `from`. */
function nextSeparator(json: string, from: number): number {
  for (let at = from, depth = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === quote) at = closingQuote(json, at);
    else if ((code | braceBit) === openBrace) depth++;
    else if ((code | braceBit) === closeBrace ? depth-- === 0 : code === comma && depth === 0)
      return at;
  }
  throw new SyntaxError('a bracket is not closed');
}

function closingQuote(json: string, from: number): number {
  for (let at = json.indexOf('"', from + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let escapeFrom = at;
    while (json.charCodeAt(escapeFrom - 1) === backslash) escapeFrom--;
    if ((at - escapeFrom) % 2 === 0) return at;
  }
  throw new SyntaxError('a string is not closed');
}
