/**
 * How the bookkeeping differs at feature level 7 and below. The classes of `legacySemantics.ts`
 * extend these with the differences of still earlier levels.
 */
import { currentSemantics, type Semantics } from '../applying/semantics.js';

export const level7Semantics: Semantics = { ...currentSemantics };
