/** The server's side of `statePatches.ts`. */

import { limits } from '../../model/limits.js';
import { createPatch } from '../../model/packing/textPatch.js';
import { type Instance, textHashOf } from '../../model/state/instance.js';
import { type TextEdit, textIn } from '../../model/state/patchedText.js';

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
  const text = textIn(after);
  if (text.length < limits.patchedLengthMin) return undefined;
  const whole = { hash: textHashOf(after), textLength: text.length };
  if (before === undefined) return whole;
  const old = textIn(before);
  if (2 * old.length < text.length) return whole;
  const isLogged = logged?.after === text && logged.before === old;
  const patch = isLogged ? logged.patch : createPatch(old.toString(), text.toString());
  const patchJson = JSON.stringify(patch);
  if (2 * patchJson.length > text.length) return whole;
  return { ...whole, base: textHashOf(before), patchJson };
}
