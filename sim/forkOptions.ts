/** The options that may differ between a simulation run and a fork that branches off from it. */
import type { SimulationOptions } from './simulationOptions.js';

export interface ForkOptions
  extends Partial<Pick<SimulationOptions<unknown, unknown>, 'onEvent' | 'guards'>> {
  /**
   * Selects how the fork continues: a salt from 1 to 2^32 - 1 that is mixed into the seed. The same
   * salt gives the same continuation. Default 0: continue with the original seed.
   */
  readonly future?: number;
}
