/** Finds instances whose states the next version of the machines lacks. */

import { type Instance, parseAddress } from './instance.js';
import { type PackedState, parseState } from './packing/packedState.js';
import { type MachineRelease, migrateState } from './releases.js';
import type { StepContext } from './validation/stepContext.js';

/** Counts of incompatible instances, keyed by machine and state: `order in "packing"`. */
export type IncompatibleCounts = Readonly<Record<string, number>>;

/** Counts the instances whose states `release` cannot resolve, even after migration. */
export function countIncompatible(
  instances: Iterable<Instance>,
  release: MachineRelease,
  stepContext: StepContext,
): IncompatibleCounts {
  const counts: Record<string, number> = {};
  // Cache the result per state: most instances share a few states.
  const isResolvable = new Map<string, boolean>();
  for (const { address, text, release: from } of instances) {
    const state = parseState(text);
    const { machine } = parseAddress(address);
    const migratedState = tryMigrate(release, { address, state, from }, stepContext);
    const cacheKey = `${machine} ${JSON.stringify([migratedState?.value, migratedState?.history])}`;
    if (!isResolvable.has(cacheKey)) {
      isResolvable.set(
        cacheKey,
        migratedState !== undefined && release.machines.get(machine)!.hasState(migratedState),
      );
    }
    if (isResolvable.get(cacheKey) === true) continue;
    const label = `${machine} in ${JSON.stringify(state.value)}`;
    counts[label] = (counts[label] ?? 0) + 1;
  }
  return counts;
}

/** Returns undefined if `migrate` throws. */
function tryMigrate(
  release: MachineRelease,
  versioned: Parameters<typeof migrateState>[1],
  stepContext: StepContext,
): PackedState | undefined {
  try {
    return migrateState(release, versioned, stepContext);
  } catch {
    return undefined;
  }
}

/** Returns the reason to reject an upgrade to `version`, or undefined if there is none. */
export function upgradeProblem(
  version: number,
  incompatible: IncompatibleCounts,
): string | undefined {
  const entries = Object.entries(incompatible);
  if (entries.length === 0) return undefined;
  const total = entries.reduce((sum, [, count]) => sum + count, 0);
  const breakdown = entries.map(([label, count]) => `${count} of ${label}`).join(', ');
  const remedy = 'keep these states in the machine, or `migrate` them to others';
  const summary = `${total} instance${total === 1 ? '' : 's'}: ${breakdown}`;
  return `version ${version} does not have the states of ${summary}; ${remedy}`;
}
