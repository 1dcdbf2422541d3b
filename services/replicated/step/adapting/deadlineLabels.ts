/**
 * Labels the functions of `at`, so that an edit of one is a deploy, which moves the timers of idle
 * instances. A label covers the function's text, and its result for a stand-in of a context, which
 * shows a change of a constant outside that text.
 *
 * Limit: the stand-in takes one path through the function, and a library may throw for it.
 */
import type { AnyStateMachine } from 'xstate';
import type { DeadlineTime } from '../../../../machines/xstate/replicatedParts.js';
import { digestOf, formatDigest } from '../../model/state/instance.js';
import type { ChartSkeleton } from '../../model/state/storedCharts.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { deadlinesByName } from '../evaluation/deadlineTimers.js';
import { createStandIn } from './contextFields.js';

export function deadlineLabelsOf(machine: AnyStateMachine): Pick<ChartSkeleton, 'deadlines'> {
  const labels = [...deadlinesByName(machine)].map(([name, time]) => [name, labelOf(time)]);
  return labels.length === 0 ? {} : { deadlines: Object.fromEntries(labels) };
}

function labelOf(time: DeadlineTime): string {
  let result = Number.NaN;
  try {
    const trial = (): number => Number(time({ context: createStandIn() }));
    result = inSandbox({ at: 0, seed: 0 }, 'deadline', trial);
  } catch {
    // The text alone labels a function that needs a real context.
  }
  return formatDigest(digestOf(`${String(time)} ${result}`, ''));
}
