/** Extracts server names from Node's textual `subjectAltName`. */

/**
 * Matches one name. Node JSON-quotes names that contain a comma or a quote; ignoring the quotes
 * would let one crafted name pass for several.
 */
const name = /(?:^|, )([^:,"]+):("(?:[^"\\]|\\.)*"|[^,"]*)/uy;

/** Returns the `raftchart:` URIs in a subject alternative name; none if any of it is malformed. */
export function tlsNames(subjectAltName: string | undefined): ReadonlySet<string> {
  const text = subjectAltName ?? '';
  const names = new Set<string>();
  let at = 0;
  while (at < text.length) {
    name.lastIndex = at;
    const match = name.exec(text);
    if (match === null) return new Set();
    const [whole, kind = '', value = ''] = match;
    if (kind === 'URI' && value.startsWith('raftchart://')) names.add(value);
    at += whole.length;
  }
  return names;
}
