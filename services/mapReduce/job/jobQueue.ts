/** The cluster's queue of unfinished jobs, called the board. Workers watch it to find work. */
import { assign, setup } from 'xstate';

export interface BoardContext {
  /** The names of the unfinished jobs, in submission order. */
  readonly jobs: readonly string[];
}

export type BoardEvent =
  | { readonly type: 'post'; readonly job: string }
  | { readonly type: 'remove'; readonly job: string };

/** The maximum number of unfinished jobs in the cluster's queue. */
export const jobsMax = 1_000;

/** The statechart of the job queue. Posting and removing a job are idempotent. */
export const board = setup({
  types: { context: {} as BoardContext, events: {} as BoardEvent },
  actions: {
    post: assign(({ context: { jobs }, event }) => {
      if (jobs.includes(event.job)) return { jobs };
      if (jobs.length >= jobsMax)
        throw new Error(`${jobsMax} jobs are already queued: try again later`);
      return { jobs: [...jobs, event.job] };
    }),
    remove: assign(({ context: { jobs }, event }) => ({
      jobs: jobs.filter((name) => name !== event.job),
    })),
  },
}).createMachine({
  id: 'board',
  context: { jobs: [] },
  on: { post: { actions: 'post' }, remove: { actions: 'remove' } },
});

export type Board = typeof board;
