/** The server's side of `statePatches.ts`. */

import { limits } from '../../model/limits.js';
import { createPatch, type TextEdit } from '../../model/packing/textPatch.js';
import { type Instance, textHashOf } from '../../model/state/instance.js';

export interface StateDelta {
  /** The hash and the length of the new text. */
  readonly hash: string;
  readonly textLength: number;
  /** The hash of the old text. It and the patch are absent if a patch would save little. */
  readonly base?: string;
  /** The patch is JSON, because its strings are slices that keep a whole state in memory. */
  readonly patchJson?: string;
}

/** Returns undefined for a short state. The patch of `logged` saves a comparison, if it fits. */
export function deltaOf(
  before: Instance | undefined,
  after: Instance,
  logged?: TextEdit,
): StateDelta | undefined {
  const { text } = after;
  if (text.length < limits.patchedLengthMin) return undefined;
  const whole = { hash: textHashOf(after), textLength: text.length };
  if (before === undefined || 2 * before.text.length < text.length) return whole;
  const isLogged = logged?.after === text && logged.before === before.text;
  const patchJson = JSON.stringify(isLogged ? logged.patch : createPatch(before.text, text));
  if (2 * patchJson.length > text.length) return whole;
  return { ...whole, base: textHashOf(before), patchJson };
}
