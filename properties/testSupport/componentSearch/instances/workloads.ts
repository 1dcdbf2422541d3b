/** The workloads for the components that store and step instances. */
import type { ComponentWorkloads } from '../componentWorkload.js';
import { playContainers } from './containers.js';
import { playEntries } from './entries.js';
import { playMemory } from './memory.js';
import { playCharts } from './nodeCharts.js';
import { playIds } from './nodeIds.js';
import { playLargeStates } from './nodeLargeStates.js';
import { playSandbox } from './nodeSandbox.js';
import { playValues } from './nodeValues.js';
import { playOutboxes } from './outboxes.js';
import { playLists, playTables } from './tables.js';

export const instanceWorkloads: ComponentWorkloads = {
  instanceEntries: playEntries,
  sealedEntries: (dice) => playEntries(dice, true),
  chartSteps: playCharts,
  largeStates: playLargeStates,
  stepSandbox: playSandbox,
  packedValues: playValues,
  instanceTables: (dice) => dice.pick([playTables, playLists])(dice),
  storeContainers: playContainers,
  eventIds: playIds,
  outboxes: playOutboxes,
  memoryAdmission: playMemory,
};
