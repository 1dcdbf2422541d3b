/** The workloads for the components that store and step instances. */
import type { ComponentWorkloads } from '../componentWorkload.js';
import { playEntries } from './entries.js';
import { playCharts } from './nodeCharts.js';
import { playIds } from './nodeIds.js';
import { playLargeStates } from './nodeLargeStates.js';
import { playSandbox } from './nodeSandbox.js';
import { playValues } from './nodeValues.js';
import { playStepRules } from './stepRules.js';

export const instanceWorkloads: ComponentWorkloads = {
  instanceEntries: playEntries,
  sealedEntries: (dice) => playEntries(dice, true),
  chartSteps: playCharts,
  stepRules: playStepRules,
  largeStates: playLargeStates,
  stepSandbox: playSandbox,
  packedValues: playValues,
  eventIds: playIds,
};
