/** The invariants that clients rely on: reported outcomes are true, and no request runs twice. */
import type { Law } from '../../../sim/law.js';
import { definiteOutcomes } from './definiteOutcomes.js';
import { exactlyOnce } from './exactlyOnce.js';
import { nothingAcknowledgedIsLost } from './nothingAcknowledgedIsLost.js';
import { honestAcknowledgements, oncePerRequest } from './requestLaws.js';
import { sessionsFollowTheLog } from './sessionsFollowTheLog.js';
import { snapshotsAgree } from './snapshotsAgree.js';

export const clientLaws: readonly Law[] = [
  exactlyOnce,
  oncePerRequest,
  honestAcknowledgements,
  sessionsFollowTheLog,
  definiteOutcomes,
  nothingAcknowledgedIsLost,
  snapshotsAgree,
];
