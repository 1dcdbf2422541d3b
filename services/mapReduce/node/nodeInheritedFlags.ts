/** The Node flags that a child process should inherit. */

/** Removes inline programs (`--eval` and the like), which the child would run again. */
export function inheritedFlags(flags: readonly string[]): string[] {
  const isText = (flag = ''): boolean => /^(?:-[ep]+|--eval|--print|--input-type)$/u.test(flag);
  const isWhole = (flag: string): boolean => /^--(?:eval|print|input-type)=/u.test(flag);
  return flags.filter((flag, at) => !isText(flag) && !isWhole(flag) && !isText(flags[at - 1]));
}
