/** The workloads for the components of groups, members and routing. */
import type { ComponentWorkloads } from '../componentWorkload.js';

export const groupWorkloads: ComponentWorkloads = {};
