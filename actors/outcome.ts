/** The outcome of a proposed entry. */

import type { RequestOutcome } from '../machines/state/outcome.js';
import type { CachedResult } from './applying/sessions.js';

export type EntryOutcome =
  /** If it is `done`, the entry was applied at `index`. */
  | RequestOutcome<{ readonly index: number; readonly value: unknown }>
  /** The entry was applied, and the state machine threw. Every server throws the same error. */
  | { readonly type: 'threw'; readonly index: number; readonly error: unknown }
  /** The encoded result of a session's command, whether just applied or cached. */
  | { readonly type: 'answered'; readonly answer: CachedResult }
  /** The session expired, so this attempt was not applied. An earlier one may have been. */
  | { readonly type: 'expired'; readonly reason: string };

export type SettleCallback = (outcome: EntryOutcome) => void;

export const notDone = (reason: string): EntryOutcome => ({ type: 'notDone', reason });
export const unknown = (reason: string): EntryOutcome => ({ type: 'unknown', reason });

/** The outcome of a command whose result its session has discarded. */
export const acknowledgedOutcome = {
  type: 'unknown',
  reason: 'the client has already acknowledged this request',
} as const satisfies EntryOutcome;
