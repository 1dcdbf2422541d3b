/** Locates a value in JSON text by its path, for error messages. */

/** Property names and array indexes, starting from the root. */
type Path = readonly (string | number)[];

/** Returns the 1-based line of the value at `path`, or of its deepest existing ancestor. */
export function lineOf(json: string, path: Path): number {
  return json.slice(0, placeOf(json, path)).split('\n').length;
}

/** Returns the offset of the value at `path`, or of its deepest ancestor. `json` must be valid. */
export function placeOf(json: string, path: Path): number {
  let at = skipSpace(json, 0);
  for (const part of path) {
    const next = json[at] === '{' ? member(json, at, part) : item(json, at, part);
    if (next === undefined) return at;
    at = next;
  }
  return at;
}

/** Returns the offset of a property's value in the object that starts at `start`. */
function member(json: string, at: number, name: string | number): number | undefined {
  let next = skipSpace(json, at + 1);
  while (json[next] === '"') {
    const end = endOf(json, next);
    const value = skipSpace(json, skipSpace(json, end) + 1);
    if (JSON.parse(json.slice(next, end)) === name) return value;
    next = afterComma(json, endOf(json, value));
  }
  return undefined;
}

/** Returns the offset of an element in the array that starts at `start`. */
function item(json: string, at: number, number: string | number): number | undefined {
  if (json[at] !== '[' || typeof number !== 'number') return undefined;
  let next = skipSpace(json, at + 1);
  for (let passed = 0; passed < number; passed++) {
    if (json[next] === ']') return undefined;
    next = afterComma(json, endOf(json, next));
  }
  return json[next] === ']' ? undefined : next;
}

/** Returns the offset just after the value that begins at `start`. */
function endOf(json: string, at: number): number {
  let depth = 0;
  let next = at;
  do {
    if (json[next] === '"') next = endOfText(json, next);
    else {
      if (json[next] === '{' || json[next] === '[') depth++;
      else if (json[next] === '}' || json[next] === ']') depth--;
      next++;
    }
  } while (next < json.length && (depth > 0 || !/[\s,\]}:]/u.test(json[next]!)));
  return next;
}

function endOfText(json: string, at: number): number {
  let next = at + 1;
  while (next < json.length && json[next] !== '"') next += json[next] === '\\' ? 2 : 1;
  return next + 1;
}

function skipSpace(json: string, at: number): number {
  let next = at;
  while (/\s/u.test(json[next] ?? '')) next++;
  return next;
}

function afterComma(json: string, at: number): number {
  const next = skipSpace(json, at);
  return json[next] === ',' ? skipSpace(json, next + 1) : next;
}
