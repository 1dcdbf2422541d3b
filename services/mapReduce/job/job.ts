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
 * No transition takes the report of a superseded attempt, a second `submit`, or a `cancel` while
 * the job is publishing, so `execute` rejects those as `unhandled`.
 *
 * Each event resets a single timer for the earliest deadline, which is cheaper than one per task.
 */
import { assign, type SnapshotFrom, setup } from 'xstate';
import type { JobContext, JobEvent, JobEventOf, JobStage } from './jobContext.js';
import { failAttempt } from './jobFailures.js';
import {
  assignTask,
  completeAttempt,
  enterStage,
  expireAttempts,
  hasAttempt,
  msUntilFirstDeadline,
  submitJob,
} from './jobTasks.js';

/** The context of a job that has not been submitted. */
export const initialContext: JobContext = {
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

const jobSetup = setup({
  types: { context: {} as JobContext, events: {} as JobEvent },
  guards: {
    isAttempt: ({ context, event }) =>
      hasAttempt(context, (event as JobEventOf<'report' | 'failed'>).token),
    allDone: ({ context }) => context.doneCount === context.tasks.length,
    hasFailed: ({ context }) => context.failure !== undefined,
  },
  delays: { firstDeadline: ({ context }) => msUntilFirstDeadline(context) },
  actions: {
    submit: assign(({ event }) => submitJob(initialContext, (event as JobEventOf<'submit'>).plan)),
    giveOut: assign(({ context, event }) =>
      assignTask(context, (event as JobEventOf<'ask'>).worker),
    ),
    complete: assign(({ context, event }) =>
      completeAttempt(context, (event as JobEventOf<'report'>).token),
    ),
    giveBack: assign(({ context, event }) => failAttempt(context, event as JobEventOf<'failed'>)),
    takeBack: assign(({ context }) => expireAttempts(context)),
    beginReducing: assign(({ context }) => enterStage(context, 'reducing')),
    beginPublishing: assign(({ context }) => enterStage(context, 'publishing')),
    end: assign(({ context }) => enterStage(context, 'ended')),
  },
});

/** The transitions that all stages share: assigning, completing, failing and timing out tasks. */
function stageTransitions<S extends JobStage>(stage: S) {
  const reenterStage = { target: stage, reenter: true } as const;
  return {
    after: { firstDeadline: { ...reenterStage, actions: 'takeBack' } },
    on: {
      ask: { ...reenterStage, actions: 'giveOut' },
      report: { ...reenterStage, guard: 'isAttempt', actions: 'complete' },
      failed: { ...reenterStage, guard: 'isAttempt', actions: 'giveBack' },
    },
  } as const;
}

/** The statechart of a MapReduce job, from submission to its end. */
export const job = jobSetup.createMachine({
  id: 'job',
  context: initialContext,
  initial: 'waiting',
  states: {
    waiting: { on: { submit: { target: 'mapping', actions: 'submit' }, cancel: 'cancelled' } },
    mapping: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'reducing', actions: 'beginReducing' },
      ],
      after: stageTransitions('mapping').after,
      on: { ...stageTransitions('mapping').on, cancel: 'cancelled' },
    },
    reducing: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'publishing', actions: 'beginPublishing' },
      ],
      after: stageTransitions('reducing').after,
      on: { ...stageTransitions('reducing').on, cancel: 'cancelled' },
    },
    // This stage cannot be cancelled: that would leave only some of the outputs published.
    publishing: {
      always: [
        { guard: 'hasFailed', target: 'failed' },
        { guard: 'allDone', target: 'done' },
      ],
      ...stageTransitions('publishing'),
    },
    done: { type: 'final', entry: 'end' },
    failed: { type: 'final', entry: 'end' },
    cancelled: { type: 'final', entry: 'end' },
  },
});

export type Job = typeof job;
export type JobSnapshot = SnapshotFrom<Job>;
