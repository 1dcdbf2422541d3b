/** Formats an exception that indicates a bug, for the operator's log. */

const stackFramesMax = 4;

/** Returns one line that starts with "unexpected error", and ends with the top of the stack. */
export function describeUnexpected(error: unknown): string {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const frames = stack.split('\n').filter((line) => /^\s+at /u.test(line));
  const text = [String(error), ...frames.slice(0, stackFramesMax)].join(' ');
  return `unexpected error: ${text.replaceAll(/\s+/gu, ' ')}`;
}
