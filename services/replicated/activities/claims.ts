/** The replicated side of activities: claims, and the events that report outcomes. */
import type { EventObject } from 'xstate';
import { unpack } from '../packing/pack.js';
import type { Activity, Instance } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';
import type { SettleCommand } from './systemCommand.js';

export interface PendingActivity {
  readonly instance: Instance;
  readonly activity: Activity;
}

export function findPendingActivity(
  store: InstanceStore,
  number: number,
): PendingActivity | undefined {
  const address = store.activities.get(number);
  if (address === undefined) return undefined;
  const instance = store.get(address)!;
  return { instance, activity: instance.activities.find((other) => other.number === number)! };
}

/** Claims activities for `term` and returns them, except those ended or already claimed in it. */
export function claimActivities(
  store: InstanceStore,
  numbers: readonly number[],
  { term, token }: NonNullable<Activity['claim']>,
): readonly PendingActivity[] {
  return numbers.flatMap((number) => {
    const pending = findPendingActivity(store, number);
    if (pending === undefined || pending.activity.claim?.term === term) return [];
    const activity = { ...pending.activity, claim: { term, token } };
    const { activities } = pending.instance;
    const instance = store.change({
      ...pending.instance,
      activities: activities.map((other) => (other === pending.activity ? activity : other)),
      lastNumber: store.lastNumber,
    });
    return [{ instance, activity }];
  });
}

export function outcomeEvent(id: string, { output, error }: SettleCommand): EventObject {
  const done = { type: `xstate.done.actor.${id}`, output: unpack(output, 'output'), actorId: id };
  const failed = { type: `xstate.error.actor.${id}`, error: unpack(error, 'error'), actorId: id };
  return error === undefined ? done : failed;
}
