/** The default state machine of the labs: counts its commands and returns the count. */
import { fromReducer } from '../../../actors/applying/fromReducer.js';

export const countingMachine = fromReducer<number, unknown, number>({
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});
