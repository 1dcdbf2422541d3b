/**
 * Matches Redis glob patterns, as used in KEYS, CONFIG GET and COMMAND LIST. Supports `*`, `?`,
 * `[abc]`, `[^a-z]` and backslash escapes.
 */

/** Whether the whole of `text` matches the glob pattern, ignoring case. */
export function globMatch(pattern: string, text: string): boolean {
  return matchesTokens(parseGlob(pattern.toLowerCase()), text.toLowerCase());
}

/** Compiles a pattern into a case-sensitive predicate. */
export function globFilter(pattern: string): (text: string) => boolean {
  if (pattern === '*') return () => true;
  const tokens = parseGlob(pattern);
  return (text) => matchesTokens(tokens, text);
}

/** Whether `characters` match the pattern's tokens. Takes O(pattern length * text length) time. */
function matchesTokens(tokens: readonly Token[], characters: string): boolean {
  let tokenIndex = 0;
  let index = 0;
  let starTokenIndex = -1;
  let starTextIndex = 0;
  while (index < characters.length) {
    const token = tokens[tokenIndex];
    if (token === 'any') {
      starTokenIndex = tokenIndex++;
      starTextIndex = index;
    } else if (token?.(characters[index]!) === true) {
      tokenIndex++;
      index++;
    } else if (starTokenIndex >= 0) {
      // Backtrack: let the last `*` consume one more character. Earlier stars need no backtracking.
      tokenIndex = starTokenIndex + 1;
      index = ++starTextIndex;
    } else {
      return false;
    }
  }
  while (tokens[tokenIndex] === 'any') tokenIndex++;
  return tokenIndex === tokens.length;
}

type Token = 'any' | ((character: string) => boolean);

function parseGlob(pattern: string): Token[] {
  const tokens: Token[] = [];
  for (let index = 0; index < pattern.length; index++) {
    const character = pattern[index]!;
    if (character === '*') {
      tokens.push('any');
    } else if (character === '?') {
      tokens.push(() => true);
    } else if (character === '[') {
      const closingIndex = findClosingBracket(pattern, index);
      tokens.push(characterClass(pattern.slice(index + 1, closingIndex)));
      index = closingIndex;
    } else {
      if (character === '\\' && index + 1 < pattern.length) index++;
      const literal = pattern[index]!;
      tokens.push((other) => other === literal);
    }
  }
  return tokens;
}

/** Returns the index of the `]` that closes the `[` at `open`, or the pattern's length. */
function findClosingBracket(pattern: string, openIndex: number): number {
  for (let index = openIndex + 1; index < pattern.length; index++) {
    if (pattern[index] === '\\') index++;
    else if (pattern[index] === ']') return index;
  }
  return pattern.length;
}

function characterClass(content: string): (character: string) => boolean {
  const isNegated = content.startsWith('^');
  const ranges: [string, string][] = [];
  for (let index = isNegated ? 1 : 0; index < content.length; index++) {
    if (content[index] === '\\' && index + 1 < content.length) index++;
    const low = content[index]!;
    const isRange = content[index + 1] === '-' && index + 2 < content.length;
    const high = isRange ? content[index + 2]! : low;
    ranges.push(low <= high ? [low, high] : [high, low]);
    if (isRange) index += 2;
  }
  return (character) =>
    ranges.some(([low, high]) => character >= low && character <= high) !== isNegated;
}
