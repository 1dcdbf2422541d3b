/**
 * How the bookkeeping differs at feature level 9 and below. `level8Semantics.ts` extends these
 * classes.
 */
import { currentSemantics, type Semantics } from '../applying/semantics.js';

export const level9Semantics: Semantics = {
  ...currentSemantics,
};
