/**
 * Counts the memory that a paused script can still reach, so that the meter can refund the rest.
 * This is the mark phase of a garbage collector. The count depends only on the script's values.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import type { Cell, Frame } from './callStack.js';
import { Closure } from './closure.js';
import { shortStringMax } from './meter.js';
import { Continuation } from './pausing.js';
import { Table, type Value } from './values.js';

type Reference = Value | Cell | readonly Reference[];

/** The number of references that one step of `countReachable` follows. */
export const referencesPerStep = 4_096;

/** Receives a character of each short string. Reading it makes V8 release the string's parts. */
const flatteningSink = new Uint8Array(1);

/**
 * Returns the bytes of the reachable tables, functions and short strings. A short string counts
 * once for each reference. Long strings are pinned, and so not counted here.
 */
export function* countReachable(frames: readonly Frame[], roots: readonly Value[]): Steps<number> {
  const seen = new Set<Reference>();
  const pending: (readonly Reference[])[] = [roots];
  for (const { owner, slots, varargs } of frames) pending.push([owner], slots, varargs);
  let [bytes, count] = [0, 0];
  for (let list = pending.pop(); list !== undefined; list = pending.pop()) {
    for (const item of list) {
      if (++count % referencesPerStep === 0) yield;
      bytes += 16;
      if (typeof item === 'string' && item.length <= shortStringMax) {
        bytes += 32 + item.length;
        flatteningSink[0] = item.charCodeAt(0);
      } else if (typeof item === 'object' && !seen.has(item)) {
        seen.add(item);
        bytes += visit(item, pending);
      }
    }
  }
  return bytes;
}

/** Adds the lists of an object's references to `pending`, and returns the object's own size. */
function visit(item: Reference & object, pending: (readonly Reference[])[]): number {
  if (item instanceof Table) {
    // The libraries belong to no script.
    if (item.isReadOnly) return 0;
    const { array, entries, metatable } = item;
    pending.push(array);
    if (metatable !== undefined) pending.push([metatable]);
    if (entries === undefined) return 128;
    pending.push(entries);
    return 416 + 32 * entries.length;
  }
  if (item instanceof Closure) pending.push(item.upvalues);
  else if (item instanceof Continuation) pending.push([item.retained]);
  else if (Array.isArray(item)) pending.push(item);
  else if ('value' in item) pending.push([item.value]);
  // Any other function may be an iterator of `gmatch`, which holds its subject.
  else return 1_024;
  return 96;
}
