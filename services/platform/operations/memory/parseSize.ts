/** Reads the sizes that operators give in options and settings. */

/**
 * Parses a size in the notation of Redis or Kubernetes into bytes, or gives NaN. `k` is 1,000, and
 * `kb`, `Ki` and `KiB` are 1,024.
 */
export function parseSize(text: string): number {
  const [, count, letter, binary] =
    /^(\d{1,15}(?:\.\d{1,6})?) ?(?:([kmgt])(b|ib?)?|b)?$/iu.exec(text) ?? [];
  if (letter === undefined) return Number(count);
  const exponent = 'kmgt'.indexOf(letter.toLowerCase()) + 1;
  const bytes = Number(count) * (binary === undefined ? 1_000 : 1_024) ** exponent;
  // Less than a byte must not become 0, which means no limit.
  return bytes < 1 ? bytes : Math.round(bytes);
}
