/** The workloads of the search `layers` that run single components. */
import type { ComponentWorkloads } from './componentWorkload.js';
import { deployWorkloads } from './deploys/workloads.js';
import { groupWorkloads } from './groups/workloads.js';
import { instanceWorkloads } from './instances/workloads.js';
import { serverWorkloads } from './server/workloads.js';

export const componentWorkloads: ComponentWorkloads = {
  ...serverWorkloads,
  ...groupWorkloads,
  ...instanceWorkloads,
  ...deployWorkloads,
};
