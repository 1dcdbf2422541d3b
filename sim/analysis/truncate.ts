/** Shortens the descriptions of a recorded run. */

/** Shortens text to `lengthMax` code units and an ellipsis, without splitting a surrogate pair. */
export function truncate(content: string, lengthMax: number): string {
  if (content.length <= lengthMax) return content;
  const splitsSurrogatePair = content.codePointAt(lengthMax - 1)! > 0xffff;
  return `${content.slice(0, splitsSurrogatePair ? lengthMax - 1 : lengthMax)}...`;
}
