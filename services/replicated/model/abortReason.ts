/** The reasons with which the `signal` of an attempt aborts once its claim has ended. */
import type { Activity } from './state/instance.js';
import type { InstanceStore } from './state/instanceStore.js';

export const abortMessages = {
  ACTIVITY_CANCELLED: 'the activity was cancelled',
  ACTIVITY_SUSPENDED: 'the instance is paused or has failed',
  ACTIVITY_REASSIGNED: 'another process may take the activity over',
} as const;

export type AbortCode = keyof typeof abortMessages;

/** Tells why a claim has ended. Call it right after the entry that has ended it. */
export function abortCodeOf(
  store: InstanceStore,
  address: string,
  { number, uid }: Activity,
): AbortCode {
  if (!store.isServed(address)) return 'ACTIVITY_REASSIGNED';
  const instance = store.get(address);
  const isSame = (other: Activity): boolean =>
    uid === undefined ? other.number === number : other.uid === uid;
  if (!(instance?.failure ?? instance)?.activities.some(isSame)) return 'ACTIVITY_CANCELLED';
  return (instance!.failure ?? instance!.pause) ? 'ACTIVITY_SUSPENDED' : 'ACTIVITY_REASSIGNED';
}
