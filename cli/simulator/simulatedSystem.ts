/** Selects the system to simulate: one Raft cluster, or the multi-group key-value service. */

import { allLaws } from '../../properties/laws/allLaws.js';
import { runningSum } from '../../properties/search/play.js';
import { recordCase } from '../../properties/search/recordCase.js';
import { validateRequest } from '../../properties/services/kv/kvCommands.js';
import { filmKv, type KvCase, kvSimulation } from '../../properties/services/kv/playKv.js';
import { groupFaultKinds } from '../../properties/services/shards/clusterFaults.js';
import type { ForkableRun } from '../../sim/analysis/forkAnalysis.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import type { FaultKind } from '../../sim/faults/fault.js';
import { BadInput } from '../../sim/format/parseJson.js';
import { type Case, parseSchedule } from '../../sim/format/scheduleFormat.js';
import { isGroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import { SimulatedGroups } from '../../sim/groups/simulatedGroups.js';
import { Simulation } from '../../sim/simulation.js';
import { inputName, inputText, parseInput } from '../inputFile.js';
import { isLink, scheduleOfLink } from './playgroundLink.js';

export function isKvCase(testCase: Case<any>): testCase is KvCase {
  return isGroupsSchedule(testCase.schedule);
}

/** Reads a schedule from a file or a playground link. Throws a `CliError` if it is invalid. */
export function readCase(file: string): Case<any> {
  const name = isLink(file) ? 'the link' : inputName(file);
  const text = isLink(file) ? scheduleOfLink(file) : inputText(file);
  return parseInput(() => {
    const testCase: Case<any> = parseSchedule(text, name);
    const error = isKvCase(testCase) ? validateKvCase(testCase) : undefined;
    if (error !== undefined) throw new BadInput(`${name}: ${error}`);
    return testCase;
  });
}

function validateKvCase({ schedule: { load, windows } }: KvCase): string | undefined {
  for (const [index, { command = [] }] of load.entries()) {
    const error = command.map(validateRequest).find((message) => message !== undefined);
    if (error !== undefined) return `load[${index}].command: ${error}`;
  }
  return validateGroupFaults(windows.map(({ fault }) => fault.kind));
}

/** Returns an error message if multi-group runs do not support one of these fault kinds. */
export function validateGroupFaults(kinds: readonly FaultKind[]): string | undefined {
  const kind = kinds.find((candidate) => !groupFaultKinds.some((known) => known === candidate));
  return kind && `a run of several groups has no fault ${kind}; use ${groupFaultKinds.join(', ')}`;
}

/** Simulates a test case, and returns the recording that the HTML page plays back. */
export function recordRun(
  testCase: Case<any>,
  options: { readonly until?: number | undefined; readonly guards?: boolean } = {},
): Film {
  return isKvCase(testCase) ? filmKv(testCase, options) : recordCase(testCase, options);
}

/** Creates the simulation of a test case, without running any event yet. */
export function simulationOf(testCase: Case<any>): ForkableRun {
  if (isKvCase(testCase)) return new SimulatedGroups(kvSimulation(testCase));
  return new Simulation({ ...testCase, stateMachine: runningSum, laws: allLaws });
}
