/** The replicated side of activities: claims, and the events that report outcomes. */
import type { EventObject } from 'xstate';
import type { Activity, Instance } from '../instance.js';
import { unpack } from '../packing/unpack.js';
import type { Population } from '../population.js';
import type { Settled } from './systemCommand.js';

/** An activity and the instance that invoked it. */
export interface Waiting {
  readonly instance: Instance;
  readonly activity: Activity;
}

/** Looks up an activity by number. Returns undefined if it has ended. */
export function waitingFor(population: Population, number: number): Waiting | undefined {
  const address = population.activities.get(number);
  if (address === undefined) return undefined;
  const instance = population.get(address)!;
  return { instance, activity: instance.activities.find((one) => one.number === number)! };
}

/**
 * Assigns activities to the leader of `term` and returns them. Skips those that have ended or were
 * already claimed in this term.
 */
export function claim(
  population: Population,
  numbers: readonly number[],
  { term, token }: NonNullable<Activity['claim']>,
): readonly Waiting[] {
  return numbers.flatMap((number) => {
    const waiting = waitingFor(population, number);
    if (waiting === undefined || waiting.activity.claim?.term === term) return [];
    const activity = { ...waiting.activity, claim: { term, token } };
    const { activities } = waiting.instance;
    const instance = population.change({
      ...waiting.instance,
      activities: activities.map((one) => (one === waiting.activity ? activity : one)),
      lastNumber: population.lastNumber,
    });
    return [{ instance, activity }];
  });
}

/** Builds XState's done or error event for the invocation with this id. */
export function outcomeEvent(id: string, { output, error }: Settled): EventObject {
  const done = { type: `xstate.done.actor.${id}`, output: unpack(output, 'output'), actorId: id };
  const failed = { type: `xstate.error.actor.${id}`, error: unpack(error, 'error'), actorId: id };
  return error === undefined ? done : failed;
}
