/** The interface through which a search observes instances and simulates their activities. */

import type { InstanceViews } from '../reads/instanceViews.js';
import type { StepContext } from '../sandbox/stepContext.js';
import type { RunOptions } from './activities/activityRun.js';

export type SearchHooks = Pick<RunOptions, 'intercept'> & Pick<StepContext, 'onTransitions'>;

/** The key of the method that installs the hooks. A wrapper such as `sharded` passes it on. */
export const attachSearch: unique symbol = Symbol('attaches a search');

export interface Searchable {
  /** Call it before the server starts. Returns read access to the server's instances. */
  [attachSearch](hooks?: SearchHooks): InstanceViews;
}
