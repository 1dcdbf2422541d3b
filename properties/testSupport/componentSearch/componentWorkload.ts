/**
 * A component's workload runs random operations on one shipped component, or on a few that work
 * together, and compares each result with a model or an invariant. Without a cluster a run takes
 * milliseconds, so it reaches boundaries and orders of events that whole runs rarely reach.
 */
import type { Dice } from '../runs/dice.js';

/** Plays one run, which `dice` determines. Throws or rejects at the first violation. */
export type ComponentWorkload = (dice: Dice) => void | Promise<void>;

export type ComponentWorkloads = Readonly<Record<string, ComponentWorkload>>;

/** The name of these workloads as a whole, which precedes the name of each. */
export const componentsName = 'layers/components';
