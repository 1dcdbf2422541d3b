/**
 * Plays a schedule file and records the run for the playground. A known bug can be switched on. It
 * is injected into a copy of the server's machine, so the production code is unaffected.
 */
import type { server } from '../../../machines/server.js';
import { parseSchedule } from '../../../sim/format/scheduleFormat.js';
import { runMsMax } from '../../../ui/playground/edits.js';
import type { Recording } from '../../../ui/playground/recording.js';
import { recordScenario } from '../../../ui/playground/recordScenario.js';
import { allLaws } from '../../laws/allLaws.js';
import { runningSum } from '../play.js';
import { buggyMachines } from './buggyMachines.js';

/**
 * Returns the server's machine with the named bug injected, or undefined if no bug is named.
 * @throws RangeError if the playground has no such bug
 */
export function machineWith(bug: string | undefined): typeof server | undefined {
  if (bug === undefined) return undefined;
  if (!Object.hasOwn(buggyMachines, bug)) throw new RangeError('it names an unknown bug');
  return buggyMachines[bug];
}

const listLimits = { windows: 500, load: 2_000, deviations: 2_000 } as const;

/**
 * Validates a schedule file, which may come from a shared link, and records a run of it.
 * @throws BadInput or RangeError, with a message for the user
 */
export function recordFile(text: string, bug: string | undefined): Recording {
  const { schedule, seed } = parseSchedule(text, 'the schedule');
  const advice = 'use raftchart replay';
  if ('groups' in schedule) throw new RangeError(`the schedule has several groups; ${advice}`);
  if (schedule.forMs > runMsMax || (schedule.quietMs ?? 0) > runMsMax) {
    throw new RangeError(`the run is longer than ${runMsMax / 1_000} s; ${advice}`);
  }
  for (const [name, limit] of Object.entries(listLimits)) {
    if (schedule[name as keyof typeof listLimits].length <= limit) continue;
    throw new RangeError(`${name} has more than ${limit} items; ${advice}`);
  }
  const options = { stateMachine: runningSum, laws: allLaws, machine: machineWith(bug) };
  return recordScenario({ schedule, seed, bug }, options);
}
