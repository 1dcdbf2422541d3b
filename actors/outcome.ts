/** The outcome of a proposed entry. */

import type { CachedResult } from './applying/sessions.js';

export type EntryOutcome =
  /** The entry was applied at `index`. */
  | { readonly type: 'done'; readonly index: number; readonly value: unknown }
  /** The entry was applied, and the state machine threw. Every server throws the same error. */
  | { readonly type: 'threw'; readonly index: number; readonly error: unknown }
  /** The encoded result of a session's command, whether just applied or cached. */
  | { readonly type: 'answered'; readonly answer: CachedResult }
  /** The session expired, so this attempt was not applied. An earlier one may have been. */
  | { readonly type: 'expired'; readonly reason: string }
  /** The entry will never take effect, so it is safe to retry on any server. */
  | { readonly type: 'notDone'; readonly reason: string }
  /** The entry may have taken effect, or may still do so. */
  | { readonly type: 'unknown'; readonly reason: string };

export type SettleCallback = (outcome: EntryOutcome) => void;

export const notDone = (reason: string): EntryOutcome => ({ type: 'notDone', reason });
export const unknown = (reason: string): EntryOutcome => ({ type: 'unknown', reason });
