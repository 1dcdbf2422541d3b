/** Selects the Node flags that a child process should inherit. */

/** Returns the flags without `--eval` and similar ones, whose code the child would run again. */
export function inheritedFlags(flags: readonly string[]): string[] {
  const takesNextArgument = (flag = ''): boolean =>
    /^(?:-[ep]+|--eval|--print|--input-type)$/u.test(flag);
  const hasInlineValue = (flag: string): boolean => /^--(?:eval|print|input-type)=/u.test(flag);
  return flags.filter(
    (flag, index) =>
      !takesNextArgument(flag) && !hasInlineValue(flag) && !takesNextArgument(flags[index - 1]),
  );
}
