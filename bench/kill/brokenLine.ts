/** How the kill test tells of a broken promise. */
const examplesMax = 3;

/** Formats a violated guarantee and its first few examples as one line. */
export function violationLine(guarantee: string, cases: readonly string[]): string {
  const examples = cases.slice(0, examplesMax).join('; ');
  const ellipsis = cases.length > examplesMax ? '; …' : '';
  return `${guarantee}: violated ${cases.length} times: ${examples}${ellipsis}`;
}
