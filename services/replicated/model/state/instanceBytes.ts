/** The memory of an instance, for `maxmemory`: exact for a long state, and estimated otherwise. */
import { transientUtf8Of } from '../../../../actors/wire/utf8.js';
import { IdleInstance, idleLengthMin } from './idleInstances.js';
import type { Activity, Instance, Timer } from './instance.js';
import { patchedOf, textIn } from './patchedText.js';

export type SizedInstance = Omit<Instance, 'version' | 'digest'>;

/** One character beyond Latin-1 makes V8 use two bytes for each character of a string. */
export const bytesPerCharacter = 2;

/** The memory of an instance's objects and index entries, and that of a timer or an activity. */
const [instanceOverheadBytes, itemBytes] = [340, 380];
/** The memory of a checkpoint besides its value. */
const checkpointBytes = 100;

/** The memory of a child's link to its parent, without the address. */
const linkBytes = 140;

const jsonLengths = new WeakMap<object, number>();

/** Returns all the memory that an instance takes once it is idle. It may encode the state. */
export function bytesOf(instance: SizedInstance | undefined): number {
  if (instance === undefined) return 0;
  const textBytes =
    instance instanceof IdleInstance
      ? instance.stored.byteLength
      : (patchedOf(instance)?.byteLength ?? transientUtf8Of(instance.text).length);
  return recordBytesOf(instance) + textBytes;
}

/** Like `bytesOf`, but fast: a character of a string counts as one byte. */
export function roughBytesOf(instance: SizedInstance | undefined): number {
  if (instance === undefined || instance instanceof IdleInstance) return bytesOf(instance);
  return recordBytesOf(instance) + (patchedOf(instance)?.byteLength ?? instance.text.length);
}

/** Returns the memory that an instance takes besides a long state. */
export function heapBytesOf(instance: SizedInstance | undefined): number {
  if (instance === undefined) return 0;
  const isShort = !(instance instanceof IdleInstance) && textIn(instance).length < idleLengthMin;
  return recordBytesOf(instance) + (isShort ? instance.text.length : 0);
}

/** Returns 0 unless the instance is in a final state. */
export function finishedBytesOf(instance: SizedInstance | undefined): number {
  const head =
    instance instanceof IdleInstance
      ? instance.label
      : (patchedOf(instance)?.prefix ?? instance?.text);
  return head?.startsWith('{"status":"done"') ? bytesOf(instance) : 0;
}

function recordBytesOf({
  address,
  timers,
  activities,
  failure,
  pause,
  parent,
  calls,
}: SizedInstance): number {
  let bytes = instanceOverheadBytes + address.length;
  for (const timer of timers) bytes += itemBytesOf(timer);
  for (const activity of activities) bytes += itemBytesOf(activity);
  if (failure !== undefined) bytes += itemBytes + jsonBytesOf(failure);
  if (parent !== undefined) bytes += linkBytes + parent.address.length;
  if (calls !== undefined) bytes += itemBytes * calls.length + jsonBytesOf(calls);
  return bytes + inboxBytesOf(pause);
}

export function inboxBytesOf(pause: Instance['pause']): number {
  let bytes = 0;
  if (pause !== undefined)
    for (const { event } of pause.inbox) bytes += itemBytes + bytesPerCharacter * event.length;
  return bytes;
}

function itemBytesOf(item: Timer | Activity): number {
  // Only a long payload has a digest.
  if (item.payloadDigest !== undefined) return itemBytes + jsonBytesOf(item);
  const { checkpoint } = item as Activity;
  return itemBytes + (checkpoint ? checkpointBytes + bytesPerCharacter * checkpoint.length : 0);
}

function jsonBytesOf(value: object): number {
  if (!jsonLengths.has(value)) jsonLengths.set(value, JSON.stringify(value).length);
  return bytesPerCharacter * jsonLengths.get(value)!;
}
