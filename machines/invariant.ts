/** Named assertions. A violation means a bug or lost data, so the server stops at once. */

/** A violated protocol invariant. `law` is its name in Figure 3 or in `properties/`. */
export class InvariantBroken extends Error {
  readonly law: string;
  constructor(law: string, detail: string) {
    super(detail === '' ? `${law} does not hold` : `${law} does not hold: ${detail}`);
    this.name = 'InvariantBroken';
    this.law = law;
  }
}

/** Throws {@link InvariantBroken} unless `condition` is true. */
export function invariant(condition: boolean, law: string, detail = ''): asserts condition {
  if (!condition) throw new InvariantBroken(law, detail);
}
