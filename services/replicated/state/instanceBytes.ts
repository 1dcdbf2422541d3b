/** Estimates the memory of an instance, for `maxmemory`. A character counts as one byte. */
import type { Activity, Instance, Timer } from './instance.js';

/** The memory of an instance's objects and index entries, and that of a timer or an activity. */
const [instanceOverheadBytes, itemBytes] = [350, 400];

const payloadLengths = new WeakMap<Timer | Activity, number>();

export function bytesOf(instance: Omit<Instance, 'version' | 'digest'> | undefined): number {
  if (instance === undefined) return 0;
  const { timers, activities } = instance.failure ?? instance;
  let bytes = instanceOverheadBytes + instance.address.length + instance.text.length;
  for (const timer of timers) bytes += itemBytesOf(timer);
  for (const activity of activities) bytes += itemBytesOf(activity);
  if (instance.pause)
    for (const { event } of instance.pause.inbox) bytes += itemBytes + event.length;
  return bytes;
}

function itemBytesOf(item: Timer | Activity): number {
  // Only a long payload has a digest.
  if (item.payloadDigest === undefined) return itemBytes;
  if (!payloadLengths.has(item)) payloadLengths.set(item, JSON.stringify(item).length);
  return itemBytes + payloadLengths.get(item)!;
}
