/** Sanitizes untrusted text for logs and messages, so that it cannot forge or flood log lines. */

/** Truncates `text` to `lengthMax` characters, and replaces unprintable ones with `?`. */
export function oneLine(text: string, lengthMax = 300): string {
  const truncated = text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text;
  return truncated.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}

/** Sanitizes and quotes an untrusted name. */
export function quoted(name: string): string {
  return `"${oneLine(name, 64)}"`;
}
