/**
 * A mutant's search-and-replace in one file. `find` must occur exactly once. Whitespace is ignored,
 * so the same change applies to the source and to the compiler's output.
 */

export interface TextChange {
  /** The path of the source file, such as `machines/state/quorum.ts`. */
  readonly file: string;
  /** The text to replace, without type annotations: it must also match the compiled code. */
  readonly find: string;
  readonly replace: string;
}

/** Returns the `text` of a mutant that replaces `find` with `replace` in `file`. */
export function replaceIn(file: string, find: string, replace: string): readonly TextChange[] {
  return [{ file, find, replace }];
}

/** Applies a change to `text`. Throws a RangeError unless `find` occurs exactly once. */
export function applyTextChange(text: string, { file, find, replace }: TextChange): string {
  const matches = [...text.matchAll(patternOf(find))];
  const [match] = matches;
  if (match === undefined || matches.length > 1) {
    throw new RangeError(
      `${file}: expected exactly one match of "${find}", found ${matches.length}`,
    );
  }
  return text.slice(0, match.index) + replace + text.slice(match.index + match[0].length);
}

/** Builds a pattern that matches the tokens of `find` with any whitespace between them. */
function patternOf(find: string): RegExp {
  const tokens = find.match(/\w+|[^\w\s]/gu) ?? [];
  const pattern = tokens.map((token, index) => {
    const escaped = RegExp.escape(token);
    const isBetweenWords = index > 0 && /^\w/u.test(token) && /^\w/u.test(tokens[index - 1]!);
    return `${index === 0 ? '' : isBetweenWords ? '\\s+' : '\\s*'}${escaped}`;
  });
  return new RegExp(pattern.join(''), 'gu');
}
