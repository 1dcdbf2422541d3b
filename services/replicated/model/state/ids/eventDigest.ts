/**
 * Tells a repetition of a call from another call with the same id. The digest ignores the order of
 * an object's fields, because a sender may serialize the same event differently. It detects
 * mistakes, and is no defence against a caller that constructs a collision.
 */
import type { Packed } from '../../packing/pack.js';
import { mixBits } from '../instance.js';

export interface EventDigest {
  /** The lowest 8 bits of the version of the machines that has made the events. */
  readonly version: number;
  readonly hash: number;
}

/** Snapshots hold these digests, so the function must never change. */
export function digestOfEvents(events: readonly Packed[], version: number): EventDigest {
  // The hash is a sum over all values with their paths. A stack avoids deep recursion.
  const values: unknown[] = [events];
  const pathHashes = [0];
  let hash = 0;
  while (values.length > 0) {
    const value = values.pop();
    const pathHash = pathHashes.pop()!;
    const isContainer = typeof value === 'object' && value !== null;
    const kind = Array.isArray(value) ? 1 : isContainer ? 2 : typeof value === 'string' ? 3 : 4;
    const text = isContainer ? '' : String(value as string | number | boolean | null);
    hash = (hash + hashOfText(text, pathHash + kind)) | 0;
    if (Array.isArray(value)) {
      for (let index = 0; index < value.length; index++) {
        values.push(value[index]);
        pathHashes.push(hashOfText(`${index}`, pathHash));
      }
    } else if (isContainer) {
      for (const name of Object.keys(value)) {
        values.push((value as Record<string, unknown>)[name]);
        pathHashes.push(hashOfText(name, pathHash));
      }
    }
  }
  return { version: version % 256, hash };
}

/** Another version of the machines may give the same event another shape, so it matches any. */
export function isOtherEvent(first: EventDigest | undefined, second: EventDigest): boolean {
  return first !== undefined && first.version === second.version && first.hash !== second.hash;
}

function hashOfText(text: string, seed: number): number {
  let hash = mixBits(seed ^ 0x9e3779b1);
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  return mixBits(hash + text.length);
}
