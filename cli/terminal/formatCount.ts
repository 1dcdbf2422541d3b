/** Formats a count with its noun. */

/** Returns `1 run` or `1,200 runs`. `noun` is singular, and must form its plural with s. */
export function countText(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}
