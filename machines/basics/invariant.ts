/**
 * Named assertions. A violation means a bug or lost data, so the server stops at once. While a
 * service applies an entry, only that request fails: a stop would repeat on every server and at
 * every restart.
 */

/** A violated protocol invariant. `law` is its name in Figure 3 or in `properties/`. */
export class InvariantBroken extends Error {
  readonly law: string;
  constructor(law: string, detail: string) {
    super(detail === '' ? `${law} does not hold` : `${law} does not hold: ${detail}`);
    this.name = 'InvariantBroken';
    this.law = law;
  }
}

let latest: InvariantBroken | undefined;

/** Returns the latest violation in this thread, so that the simulator also sees a caught one. */
export const latestViolation = (): InvariantBroken | undefined => latest;

/** Throws {@link InvariantBroken} unless `condition` is true. */
export function invariant(condition: boolean, law: string, detail = ''): asserts condition {
  if (condition) return;
  latest = new InvariantBroken(law, detail);
  throw latest;
}
