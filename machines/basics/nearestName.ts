/** Suggests the most similar name for a misspelled one. */

/** The largest edit distance that counts as similar, as a fraction of the name's length. */
const distanceRatioMax = 0.4;

/** Returns the most similar of `names`, ignoring case, or undefined if none is similar. */
export function nearestName(misspelled: string, names: readonly string[]): string | undefined {
  const distances = names.map(
    (name) => [name, editDistance(misspelled.toLowerCase(), name.toLowerCase())] as const,
  );
  const [nearest] = distances.toSorted((a, b) => a[1] - b[1]);
  if (nearest === undefined) return undefined;
  return nearest[1] <= Math.max(1, distanceRatioMax * nearest[0].length) ? nearest[0] : undefined;
}

/** Returns the Levenshtein distance between `a` and `b`. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 0; i < a.length; i++) {
    const nextRow = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const substitutionCost = row[j]! + (a[i] === b[j] ? 0 : 1);
      nextRow.push(Math.min(substitutionCost, row[j + 1]! + 1, nextRow[j]! + 1));
    }
    row = nextRow;
  }
  return row[b.length]!;
}
