/**
 * The statechart of a job: all map tasks, then all reduce tasks, then one task that publishes the
 * outputs. A task is reassigned when its attempt times out.
 *
 * Tasks are stored as numbers, not as child actors, because there may be thousands. A task is
 * *completed* once it has a winning token, *in progress* while an attempt is within its deadline,
 * and *idle* otherwise. A timed-out attempt stays valid and the first to finish wins, so a task
 * that always takes longer than the timeout still completes.
 *
 * Publishing is an ordinary, idempotent task, so a worker may die during it.
 *
 * Each event resets a single timer for the earliest deadline, which is cheaper than one per task.
 */
import { assign, type SnapshotFrom, setup } from 'xstate';
import { givenBack } from './givenBack.js';
import type { EventOf, JobContext, JobEvent, Stage } from './jobContext.js';
import {
  completed,
  enterStage,
  givenOut,
  isAttempt,
  submitted,
  takenBack,
  untilFirstDeadline,
} from './jobTasks.js';

const begun: JobContext = {
  plan: undefined,
  maps: [],
  reduces: [],
  tasks: [],
  doneCount: 0,
  next: 0,
  again: [],
  attempts: [],
  lastToken: 0,
  failures: {},
  suspects: [],
  reissues: 0,
  skipped: [],
  failure: undefined,
  submittedMs: 0,
  endedMs: 0,
};

const working = setup({
  types: { context: {} as JobContext, events: {} as JobEvent },
  guards: {
    isAttempt: ({ context, event }) =>
      isAttempt(context, (event as EventOf<'report' | 'failed'>).token),
    allDone: ({ context }) => context.doneCount === context.tasks.length,
    hasFailed: ({ context }) => context.failure !== undefined,
  },
  delays: { firstDeadline: ({ context }) => untilFirstDeadline(context) },
  actions: {
    submit: assign(({ event }) => submitted(begun, (event as EventOf<'submit'>).plan)),
    giveOut: assign(({ context, event }) => givenOut(context, (event as EventOf<'ask'>).worker)),
    complete: assign(({ context, event }) =>
      completed(context, (event as EventOf<'report'>).token),
    ),
    giveBack: assign(({ context, event }) => givenBack(context, event as EventOf<'failed'>)),
    takeBack: assign(({ context }) => takenBack(context)),
    beginReducing: assign(({ context }) => enterStage(context, 'reducing')),
    beginPublishing: assign(({ context }) => enterStage(context, 'publishing')),
    end: assign(({ context }) => enterStage(context, 'ended')),
  },
});

/** The transitions that all stages share: assigning, completing, failing and timing out tasks. */
function tasksOf<S extends Stage>(stage: S) {
  const again = { target: stage, reenter: true } as const;
  return {
    after: { firstDeadline: { ...again, actions: 'takeBack' } },
    on: {
      ask: { ...again, actions: 'giveOut' },
      report: { ...again, guard: 'isAttempt', actions: 'complete' },
      failed: { ...again, guard: 'isAttempt', actions: 'giveBack' },
    },
  } as const;
}

/** The statechart of a MapReduce job, from submission to its end. */
export const job = working.createMachine({
  id: 'job',
  context: begun,
  initial: 'waiting',
  states: {
    waiting: { on: { submit: { target: 'mapping', actions: 'submit' }, cancel: 'cancelled' } },
    mapping: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'reducing', actions: 'beginReducing' },
      ],
      after: tasksOf('mapping').after,
      on: { ...tasksOf('mapping').on, cancel: 'cancelled' },
    },
    reducing: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'publishing', actions: 'beginPublishing' },
      ],
      after: tasksOf('reducing').after,
      on: { ...tasksOf('reducing').on, cancel: 'cancelled' },
    },
    // Cannot be cancelled: publishing is quick, and partial outputs would be worse than all.
    publishing: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'done' },
      ],
      ...tasksOf('publishing'),
    },
    done: { type: 'final', entry: 'end' },
    failed: { type: 'final', entry: 'end' },
    cancelled: { type: 'final', entry: 'end' },
  },
});

export type Job = typeof job;
export type JobSnapshot = SnapshotFrom<Job>;
