/** Reads the keys of the object literal that a function returns, for one that cannot be called. */

const tokenPattern = /\/\/.*|\/\*[^]*?\*\/|(["'`])(?:\\[^]|(?!\1)[^])*\1|=>|[\w$]+|\S/gu;

/** Returns the sorted keys, or undefined if the function returns no literal of its own. */
export function returnedKeysOf(functionText: string): string[] | undefined {
  const tokens = (functionText.match(tokenPattern) ?? []).filter((it) => !/^\/[/*]/u.test(it));
  let keys: string[] | undefined;
  let [depth, literalDepth] = [0, -1];
  for (const [index, token] of tokens.entries()) {
    const [before, after] = [tokens[index - 1]!, tokens[index + 1]!];
    if ('([{'.includes(token)) depth++;
    else if (')]}'.includes(token) && depth-- === literalDepth) literalDepth = -1;
    // The literal follows `return` in the function's own body, or is the body of an arrow function.
    const isResult = before === 'return' || (before === '(' && tokens[index - 2] === '=>');
    if (token === '{' && depth === 2 && isResult) [keys, literalDepth] = [[], depth];
    else if (depth === literalDepth && '{,'.includes(before) && ':,}'.includes(after))
      keys!.push(token.replaceAll(/^["']|["']$/gu, ''));
  }
  return keys?.filter((key) => !/^[([{]$/u.test(key)).sort();
}
