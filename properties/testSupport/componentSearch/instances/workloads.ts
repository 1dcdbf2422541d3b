/** The workloads for the components that store and step instances. */
import type { ComponentWorkloads } from '../componentWorkload.js';

export const instanceWorkloads: ComponentWorkloads = {};
