/** Finds instances whose states the next version of the machines lacks. */

import { type Instance, partsOf } from './instance.js';
import { type PackedState, parsedState } from './packing/packedState.js';
import { migrated, type Release } from './releases.js';
import type { Occasion } from './validation/stepContext.js';

/** Counts of incompatible instances, keyed by machine and state: `order in "packing"`. */
export type Unfit = Readonly<Record<string, number>>;

/** Counts the instances whose states `release` cannot resolve, even after migration. */
export function unfitIn(
  instances: Iterable<Instance>,
  release: Release,
  occasion: Occasion,
): Unfit {
  const counts: Record<string, number> = {};
  // Cache the result per state: most instances share a few states.
  const known = new Map<string, boolean>();
  for (const { address, text, release: from } of instances) {
    const state = parsedState(text);
    const { machine } = partsOf(address);
    const after = stateAfter(release, { address, state, from }, occasion);
    const name = `${machine} ${JSON.stringify([after?.value, after?.history])}`;
    if (!known.has(name)) {
      known.set(name, after !== undefined && release.machines.get(machine)!.has(after));
    }
    if (known.get(name) === true) continue;
    const place = `${machine} in ${JSON.stringify(state.value)}`;
    counts[place] = (counts[place] ?? 0) + 1;
  }
  return counts;
}

/** Returns undefined if `migrate` throws. */
function stateAfter(
  release: Release,
  made: Parameters<typeof migrated>[1],
  occasion: Occasion,
): PackedState | undefined {
  try {
    return migrated(release, made, occasion);
  } catch {
    return undefined;
  }
}

/** Returns the reason to reject an upgrade to `version`, or undefined if there is none. */
export function objectionTo(version: number, unfit: Unfit): string | undefined {
  const places = Object.entries(unfit);
  if (places.length === 0) return undefined;
  const total = places.reduce((sum, [, count]) => sum + count, 0);
  const which = places.map(([place, count]) => `${count} of ${place}`).join(', ');
  const remedy = 'keep these states in the machine, or `migrate` them to others';
  const whose = `${total} instance${total === 1 ? '' : 's'}: ${which}`;
  return `version ${version} does not have the states of ${whose}; ${remedy}`;
}
