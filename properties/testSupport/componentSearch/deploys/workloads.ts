/** The workloads for the components of deploys, activities and the actors' clients. */
import type { ComponentWorkloads } from '../componentWorkload.js';

export const deployWorkloads: ComponentWorkloads = {};
