/** Job statecharts with one injected bug each, to check that the job invariants detect them. */
import { assign } from 'xstate';
import { type Job, job } from '../job/job.js';
import type { JobContext } from '../job/jobContext.js';
import { failAttempt } from '../job/jobFailures.js';
import { assignTask, completeAttempt, expireAttempts } from '../job/jobTasks.js';

type ActionArgs = { readonly context: JobContext; readonly event: any };

const change = (action: (args: ActionArgs) => Partial<JobContext>) =>
  assign(action as never) as never;

function withActions(actions: Record<string, never>): Job {
  return job.provide({ actions: actions as never });
}

/** The per-stage context at the start of a stage. */
const stageStart = {
  doneCount: 0,
  next: 0,
  again: [],
  attempts: [],
  failures: {},
  suspects: [],
} as const;

/** A job that handles failures in a context altered by `alter`. */
function withFailureContext(alter: (context: JobContext, event: any) => JobContext): Job {
  return withActions({
    giveBack: change(({ context, event }) => failAttempt(alter(context, event), event)),
  });
}

/** The faulty jobs, by description of the bug. */
export const mapReduceMutants: Readonly<Record<string, Job>> = {
  'a timed-out task is not reassigned': withActions({
    takeBack: change(({ context }) => ({ ...expireAttempts(context), again: context.again })),
  }),
  'a failed task is not reassigned': withActions({
    giveBack: change(({ context, event }) => ({
      ...failAttempt(context, event),
      again: context.again,
    })),
  }),
  'a failed task counts as done': withActions({
    giveBack: change(({ context, event }) => completeAttempt(context, event.token)),
  }),
  'an attempt survives its completed task and counts again': withActions({
    complete: change(({ context, event }) => ({
      ...completeAttempt(context, event.token),
      attempts: context.attempts,
    })),
  }),
  'a report completes the next task': withActions({
    complete: change(({ context, event }) => {
      const { task } = context.attempts.find(({ token }) => token === event.token)!;
      const next = (task + 1) % context.tasks.length;
      return {
        ...completeAttempt(context, event.token),
        tasks: context.tasks.with(next, event.token),
      };
    }),
  }),
  'tokens are reused': withActions({
    giveOut: change(({ context, event }) => {
      const updated = { ...context, ...assignTask(context, event.worker) };
      return { ...updated, lastToken: updated.lastToken % 2 };
    }),
  }),
  'reduces begin before the last map is done': job.provide({
    guards: { allDone: ({ context }) => context.doneCount >= Math.min(5, context.tasks.length) },
  }),
  'the map outputs are published': withActions({
    beginPublishing: change(({ context }) => ({
      ...stageStart,
      tasks: [0],
      reduces: context.maps.slice(0, context.tasks.length),
    })),
  }),
  'a reduce reads the wrong map attempts': withActions({
    beginReducing: change(({ context }) => ({
      ...stageStart,
      maps: context.tasks.map((_, task) => task + 1),
      tasks: Array.from({ length: context.plan!.reduceCount }, () => 0),
    })),
  }),
  'a record is skipped after one failure': withFailureContext((context, { token, record }) => {
    const attempt = context.attempts.find((candidate) => candidate.token === token);
    if (record === undefined || attempt === undefined) return context;
    const suspect = { task: attempt.task, from: record.from, to: record.to };
    return { ...context, suspects: [...context.suspects, suspect] };
  }),
  'the record after the bad one is skipped': withActions({
    giveBack: change(({ context, event }) => {
      const { from, to } = event.record;
      return failAttempt(context, { ...event, record: { from: to, to: 2 * to - from } });
    }),
  }),
  'a reassigned task forgets its skipped records': withActions({
    giveOut: change(({ context, event }) => {
      const updated = { ...context, ...assignTask(context, event.worker) };
      return {
        ...updated,
        attempts: updated.attempts.map((candidate) => ({ ...candidate, leftOut: 0 })),
      };
    }),
  }),
  'records are skipped although skipping is off': withFailureContext((context) => ({
    ...context,
    plan: { ...context.plan!, isSkipping: true },
  })),
};
