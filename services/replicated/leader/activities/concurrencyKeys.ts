/** Calls `concurrency.key` and `rate.key`, so that a faulty function fails only its own work. */

import { copyJson } from '../../model/packing/pack.js';
import type { Activity } from '../../model/state/instance.js';
import { unpackActivityInput } from '../../model/stepResult.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import { logicNameOf } from '../../step/activity.js';
import { prepareRecovery } from '../../step/interruptions.js';
import { describeThrown } from './activityRun.js';

export type KeyFunction = (input: any) => string;

/** An activity whose key is an error fails with it, and its function is not called. */
export type ConcurrencyKey = string | Error;

type KeyOption = 'concurrency' | 'rate';

export type Keyed = Pick<Activity, 'source' | 'input'>;

/** The time limit of a function that has timed out before in this process, in ms. */
const suspectLimitMs = 25;
const suspects = new WeakMap<Interrupter, WeakSet<KeyFunction>>();

/** Call it within a time limit. */
export function keyOf(
  keyFunction: KeyFunction,
  activity: Keyed,
  option: KeyOption = 'concurrency',
): ConcurrencyKey {
  const { input } = activity;
  try {
    const key: unknown = keyFunction(input && unpackActivityInput(copyJson(input), () => {}));
    if (typeof key === 'string') return key;
    if (key instanceof Promise) key.catch(() => {});
    const kind = key instanceof Promise ? 'a promise' : typeof key;
    return keyError(option, activity, `must return a string, not ${key === null ? 'null' : kind}`);
  } catch (thrown) {
    return keyError(option, activity, `threw: ${describeThrown(thrown).message}`);
  }
}

/** Returns the keys of activities outside a step. The list ends with the first that times out. */
export function keysOf(
  keyFunction: KeyFunction,
  activities: readonly Keyed[],
  interrupter: Interrupter | undefined,
  stepTimeoutMs: number,
  option: KeyOption = 'concurrency',
): readonly ConcurrencyKey[] {
  if (interrupter === undefined || stepTimeoutMs === Infinity)
    return activities.map((activity) => keyOf(keyFunction, activity, option));
  const limitMs = suspects.get(interrupter)?.has(keyFunction) ? suspectLimitMs : stepTimeoutMs;
  const keys: ConcurrencyKey[] = [];
  const recover = prepareRecovery(interrupter);
  const computeAll = (): void => {
    for (const activity of activities) {
      interrupter.beginStep(limitMs);
      const key = keyOf(keyFunction, activity, option);
      interrupter.endStep();
      keys.push(key);
    }
  };
  if (interrupter.run(computeAll, limitMs)) return keys;
  recover();
  suspects.set(interrupter, (suspects.get(interrupter) ?? new WeakSet()).add(keyFunction));
  const culprit = activities[keys.length];
  const problem = `timed out after ${limitMs} ms; look for an endless loop`;
  return culprit === undefined ? keys : [...keys, keyError(option, culprit, problem)];
}

function keyError(option: KeyOption, { source }: Keyed, problem: string): Error {
  const error = new Error(`${option}.key of the activity ${logicNameOf(source)} ${problem}`);
  return Object.assign(error, { code: 'ACTIVITY_KEY' });
}
