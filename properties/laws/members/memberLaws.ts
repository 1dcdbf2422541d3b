/** The invariants of membership changes (§6, thesis §4). */
import type { Law } from '../../../sim/law.js';
import { changesEnd } from './changesEnd.js';
import { oneChangeAtATime } from './oneChangeAtATime.js';
import { onlyVotersLead } from './onlyVotersLead.js';
import { retiredForGood } from './retiredForGood.js';

export const memberLaws: readonly Law[] = [
  onlyVotersLead,
  oneChangeAtATime,
  changesEnd,
  retiredForGood,
];
