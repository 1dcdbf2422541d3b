/** Locates JSON syntax errors, since the messages of `JSON.parse` often omit the position. */

export interface JsonSyntaxError {
  /** The line number, starting at 1. */
  readonly line: number;
  /** The expected and the actual token, such as `expected a value, found ]`. */
  readonly message: string;
}

/** The states of the parser, named by the token that may come next. */
type ParserState =
  | 'value'
  | 'valueOrEnd'
  | 'name'
  | 'nameOrEnd'
  | 'colon'
  | 'commaOrEnd'
  | 'nothing';

const expectedTokens: Readonly<Record<ParserState, string>> = {
  value: 'a value',
  valueOrEnd: 'a value or ]',
  name: 'a name in quotes',
  nameOrEnd: 'a name in quotes or }',
  colon: 'a colon',
  commaOrEnd: 'a comma or the end of the list or object',
  nothing: 'the end',
};

const whitespacePattern = /[ \t\n\r]*/uy;
/** Matches one token: punctuation, a literal, or the opening quote of a string. */
const tokenPattern = /[{}[\],:"]|[^\s{}[\],:"]+/uy;
const scalarPattern = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/u;

/** Returns the first syntax error in a text that `JSON.parse` rejects. */
export function findSyntaxError(text: string): JsonSyntaxError {
  const openBrackets: ('[' | '{')[] = [];
  let state: ParserState = 'value';
  let offset = 0;
  for (;;) {
    offset = endOfMatch(whitespacePattern, text, offset);
    const end = offset < text.length ? endOfToken(text, offset) : undefined;
    if (end === undefined) return errorAt(text, offset, expectedTokens[state]);
    const nextState: ParserState | undefined = stateAfterToken(
      text.slice(offset, end),
      state,
      openBrackets,
    );
    if (nextState === undefined) return errorAt(text, offset, expectedTokens[state]);
    state = nextState;
    offset = end;
  }
}

/** Returns the parser state after `token`, or undefined if that token is not allowed. */
function stateAfterToken(
  token: string,
  state: ParserState,
  openBrackets: ('[' | '{')[],
): ParserState | undefined {
  const innermostBracket = openBrackets.at(-1);
  switch (token) {
    case '[':
    case '{':
      if (state !== 'value' && state !== 'valueOrEnd') return undefined;
      openBrackets.push(token);
      return token === '[' ? 'valueOrEnd' : 'nameOrEnd';
    case ']':
      if (innermostBracket !== '[' || (state !== 'valueOrEnd' && state !== 'commaOrEnd'))
        return undefined;
      openBrackets.pop();
      return stateAfterValue(openBrackets);
    case '}':
      if (innermostBracket !== '{' || (state !== 'nameOrEnd' && state !== 'commaOrEnd'))
        return undefined;
      openBrackets.pop();
      return stateAfterValue(openBrackets);
    case ',':
      if (state !== 'commaOrEnd') return undefined;
      return innermostBracket === '[' ? 'value' : 'name';
    case ':':
      return state === 'colon' ? 'value' : undefined;
    default:
      if (token.startsWith('"') && (state === 'name' || state === 'nameOrEnd')) return 'colon';
      return state === 'value' || state === 'valueOrEnd'
        ? stateAfterValue(openBrackets)
        : undefined;
  }
}

function stateAfterValue(openBrackets: readonly string[]): ParserState {
  return openBrackets.length === 0 ? 'nothing' : 'commaOrEnd';
}

/** Returns the end of the token at `offset`; undefined if the token is invalid. */
function endOfToken(text: string, offset: number): number | undefined {
  if (text[offset] === '"') return endOfString(text, offset);
  const end = endOfMatch(tokenPattern, text, offset);
  const token = text.slice(offset, end);
  return /^[{}[\],:]$/u.test(token) || scalarPattern.test(token) ? end : undefined;
}

/** Returns the end of the string at `offset`; undefined if it is unterminated or invalid. */
function endOfString(text: string, offset: number): number | undefined {
  for (let end = offset + 1; end < text.length && text[end]! >= ' '; end++) {
    if (text[end] === '\\') end++;
    else if (text[end] === '"')
      return isValidString(text.slice(offset, end + 1)) ? end + 1 : undefined;
  }
  return undefined;
}

function isValidString(quoted: string): boolean {
  try {
    JSON.parse(quoted);
    return true;
  } catch {
    return false;
  }
}

function endOfMatch(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset;
  return offset + (pattern.exec(text)?.[0].length ?? 0);
}

function errorAt(text: string, offset: number, expected: string): JsonSyntaxError {
  const line = text.slice(0, offset).split('\n').length;
  return {
    line,
    message: `invalid JSON: expected ${expected}, found ${describeTokenAt(text, offset)}`,
  };
}

function describeTokenAt(text: string, offset: number): string {
  if (offset >= text.length) return 'the end';
  if (text[offset] === '"' && endOfString(text, offset) === undefined) {
    return 'an unterminated string or an invalid escape';
  }
  const upcomingText = text.slice(offset, offset + 20);
  return /^(?:[{}[\],:]|[^\s{}[\],:]+|.)/su.exec(upcomingText)![0];
}
