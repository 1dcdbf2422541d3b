/** Locates a value in JSON text by its path, for error messages. */

/** Property names and array indexes, starting from the root. */
type Path = readonly (string | number)[];

/** Returns the 1-based line of the value at `path`, or of its deepest existing ancestor. */
export function lineOfPath(json: string, path: Path): number {
  return json.slice(0, offsetOfPath(json, path)).split('\n').length;
}

/** Returns the offset of the value at `path`, or of its deepest ancestor. `json` must be valid. */
export function offsetOfPath(json: string, path: Path): number {
  let offset = skipSpace(json, 0);
  for (const segment of path) {
    const next =
      json[offset] === '{'
        ? propertyOffset(json, offset, segment)
        : elementOffset(json, offset, segment);
    if (next === undefined) return offset;
    offset = next;
  }
  return offset;
}

function propertyOffset(json: string, start: number, name: string | number): number | undefined {
  let next = skipSpace(json, start + 1);
  while (json[next] === '"') {
    const end = endOfValue(json, next);
    const valueOffset = skipSpace(json, skipSpace(json, end) + 1);
    if (JSON.parse(json.slice(next, end)) === name) return valueOffset;
    next = skipComma(json, endOfValue(json, valueOffset));
  }
  return undefined;
}

function elementOffset(json: string, start: number, index: string | number): number | undefined {
  if (json[start] !== '[' || typeof index !== 'number') return undefined;
  let next = skipSpace(json, start + 1);
  for (let skipped = 0; skipped < index; skipped++) {
    if (json[next] === ']') return undefined;
    next = skipComma(json, endOfValue(json, next));
  }
  return json[next] === ']' ? undefined : next;
}

/** Returns the offset just after the value that begins at `start`. */
function endOfValue(json: string, start: number): number {
  let depth = 0;
  let next = start;
  do {
    if (json[next] === '"') next = endOfString(json, next);
    else {
      if (json[next] === '{' || json[next] === '[') depth++;
      else if (json[next] === '}' || json[next] === ']') depth--;
      next++;
    }
  } while (next < json.length && (depth > 0 || !/[\s,\]}:]/u.test(json[next]!)));
  return next;
}

function endOfString(json: string, start: number): number {
  let next = start + 1;
  while (next < json.length && json[next] !== '"') next += json[next] === '\\' ? 2 : 1;
  return next + 1;
}

function skipSpace(json: string, start: number): number {
  let next = start;
  while (/\s/u.test(json[next] ?? '')) next++;
  return next;
}

function skipComma(json: string, start: number): number {
  const next = skipSpace(json, start);
  return json[next] === ',' ? skipSpace(json, next + 1) : next;
}
