/**
 * The entry to the code that applies the log entries of earlier releases. Other folders import only
 * this file, except where that would make a cycle: `legacySteps.ts` and `hashSealGate.ts`.
 */
import { supports } from '../../../../actors/capabilities.js';
import type { Implementation } from '../applying/entries.js';
import type { EntryContext } from '../applying/entryContext.js';
import { createParts, type Semantics } from '../applying/semantics.js';
import { DigestChecks } from './divergenceDetection.js';
import { LegacyCode, Level9Code } from './legacyCode.js';
import { isSealedAsUnknown, LegacyEntries, Level9Entries } from './legacyEntries.js';
import { level7Semantics } from './level7Semantics.js';
import { level8Semantics } from './level8Semantics.js';
import { level9Semantics } from './level9Semantics.js';
import { NotDeterministic } from './nondeterminismGuards.js';

export type { DigestChecks };

/** Returns the function that gives a replica its implementation of an earlier level. */
function implementationsFor(
  context: EntryContext,
  digests: DigestChecks | undefined,
): (semanticsLevel: number) => Implementation {
  const code = new Level9Code(context);
  const implement = (semantics: Semantics): Implementation => ({
    code,
    entries: new Level9Entries(createParts(semantics, context)),
  });
  const level9 = implement(level9Semantics);
  const level8 = implement(level8Semantics);
  const level7 = implement(level7Semantics);
  const oldest = { code: new LegacyCode(context), entries: new LegacyEntries(context, digests) };
  return (semanticsLevel) => {
    if (supports(semanticsLevel, 'keptMessages')) return level9;
    if (supports(semanticsLevel, 'inboxes')) return level8;
    return supports(semanticsLevel, 'rejectionReasons') ? level7 : oldest;
  };
}

export const legacy = {
  implementationsFor,
  isSealedAsUnknown,
  DigestChecks,
  NotDeterministic,
};
