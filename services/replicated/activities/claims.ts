/** Activities by their numbers: who waits for them, and who does them. */
import type { EventObject } from 'xstate';
import type { Activity, Instance } from '../instance.js';
import { unpack } from '../packing/unpack.js';
import type { Population } from '../population.js';
import type { Settled } from './systemCommand.js';

/** An activity, and who waits for it. */
export interface Waiting {
  readonly instance: Instance;
  readonly activity: Activity;
}

/** Undefined for an activity that nobody waits for any more. */
export function waitingFor(population: Population, number: number): Waiting | undefined {
  const address = population.activities.get(number);
  if (address === undefined) return undefined;
  const instance = population.get(address)!;
  return { instance, activity: instance.activities.find((one) => one.number === number)! };
}

/** The leader of `term` is about to do these: answers those that are still to be done. */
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

/** What a machine hears of the outcome of the activity that it knows by this id. */
export function outcomeEvent(id: string, { output, error }: Settled): EventObject {
  const done = { type: `xstate.done.actor.${id}`, output: unpack(output, 'output'), actorId: id };
  const failed = { type: `xstate.error.actor.${id}`, error: unpack(error, 'error'), actorId: id };
  return error === undefined ? done : failed;
}
