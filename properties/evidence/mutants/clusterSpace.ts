/**
 * Chooses the runs of the search `cluster` for a mutant. Few of all its runs have a given workload,
 * so a search among them takes minutes, and can miss the mutant by chance.
 */

import type { WorkloadName } from '../searches/cluster/workloads/workloadTable.js';
import type { Mutant } from './mutant.js';

const lawsByWorkload: Partial<Record<WorkloadName, readonly string[]>> = {
  accounts: [
    'Histories Record Each Step',
    'Paused Instances Keep Their Messages',
    'Rejected Messages Return',
    'Repairs Match the Model',
  ],
  activities: ['Attempts Follow Their Options', 'Repeated Activities Need a Cause'],
  chartEdits: ['Deploys Adapt as Documented', 'Unfit Charts Change Nothing'],
  children: [
    'Children Report Once',
    'Each Ask Is Answered Once',
    'Each Message Has One Fate',
    'Inboxes Keep the Order of Time',
    'Late Outputs Return',
    'Messages Need Not Create',
    'Stopped Children Are Told',
  ],
  desks: [
    'Accepted Deploys Finish',
    'No Message Vanishes',
    'Payloads Keep Their Meaning',
    'Unknown Events Keep Their Ids',
  ],
  erasure: ['Erasure Loses Nothing'],
  leases: [
    'A Holder Stops Before the Next Starts',
    'Lost Items Return First',
    'Missed Ticks Follow Their Options',
    'No Update Is Lost',
    'Ticks Outlive Their Runners',
  ],
  ledgers: ['Failed Instances Wait for Repair', 'Final Instances Expire'],
  orders: ['Data Stays in Its Budget', 'Full Memory Keeps Outcomes'],
  rates: ['No Window Has More Starts Than Promised'],
  recipes: ['Fenced Grants (lock)'],
  refactorings: ['Work Reaches Its Function'],
  restarts: ['Restarts Hold Up No Work'],
  streams: ['Streams Resume Exactly'],
  tenants: ['Keys Keep Their Limit', 'Keys Take Turns'],
  web: ['Pages Get Only What Rules Allow', 'Pages Send and See in Order'],
};

/** Unless a mutant names its runs, takes those of the workload that checks its first invariant. */
export function inClusterSearch(mutant: Mutant): Mutant {
  if (typeof mutant.searchSpace === 'string') return mutant;
  const [workload] =
    Object.entries(lawsByWorkload).find(([, laws]) => laws.includes(mutant.breaks[0]!)) ?? [];
  return { ...mutant, searchSpace: workload === undefined ? 'cluster' : `cluster/${workload}` };
}
