/** Extracts server names from Node's textual `subjectAltName`. */

/**
 * Matches one name. Node JSON-quotes names that contain a comma or a quote; ignoring the quotes
 * would let one crafted name pass for several.
 */
const altNamePattern = /(?:^|, )([^:,"]+):("(?:[^"\\]|\\.)*"|[^,"]*)/uy;

/** Returns the `raftchart:` URIs in a subject alternative name; none if any of it is malformed. */
export function serverNamesIn(subjectAltName: string | undefined): ReadonlySet<string> {
  const text = subjectAltName ?? '';
  const names = new Set<string>();
  let offset = 0;
  while (offset < text.length) {
    altNamePattern.lastIndex = offset;
    const match = altNamePattern.exec(text);
    if (match === null) return new Set();
    const [matched, kind = '', value = ''] = match;
    if (kind === 'URI' && value.startsWith('raftchart://')) names.add(value);
    offset += matched.length;
  }
  return names;
}
