/** The workloads for the components of a server. */
import type { ComponentWorkloads } from '../componentWorkload.js';

export const serverWorkloads: ComponentWorkloads = {};
