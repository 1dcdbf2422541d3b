/**
 * For tests: jobs that are wrong in one way each, to see that the law of a job finds them.
 */
import { assign } from 'xstate';
import { givenBack } from './job/givenBack.js';
import { type Job, job } from './job/job.js';
import type { JobContext } from './job/jobContext.js';
import { completed, givenOut, takenBack } from './job/jobTasks.js';

type Given = { readonly context: JobContext; readonly event: any };

const change = (action: (given: Given) => Partial<JobContext>) => assign(action as never) as never;

function withActions(actions: Record<string, never>): Job {
  return job.provide({ actions: actions as never });
}

/** What each stage begins with. */
const fresh = {
  doneCount: 0,
  next: 0,
  again: [],
  attempts: [],
  failures: {},
  suspects: [],
} as const;

/** A job that takes failures as if it were another one. */
function failing(other: (context: JobContext, event: any) => JobContext): Job {
  return withActions({
    giveBack: change(({ context, event }) => givenBack(other(context, event), event)),
  });
}

/** By what is wrong, the job. */
export const mapReduceMutants: Readonly<Record<string, Job>> = {
  'a late task is not given out again': withActions({
    takeBack: change(({ context }) => ({ ...takenBack(context), again: context.again })),
  }),
  'what has come to nothing is not given out again': withActions({
    giveBack: change(({ context, event }) => ({
      ...givenBack(context, event),
      again: context.again,
    })),
  }),
  'what has come to nothing counts as done': withActions({
    giveBack: change(({ context, event }) => completed(context, event.token)),
  }),
  'an attempt stays when its task is done, and counts again': withActions({
    complete: change(({ context, event }) => ({
      ...completed(context, event.token),
      attempts: context.attempts,
    })),
  }),
  'a report counts for the task that follows': withActions({
    complete: change(({ context, event }) => {
      const { task } = context.attempts.find(({ token }) => token === event.token)!;
      const next = (task + 1) % context.tasks.length;
      return { ...completed(context, event.token), tasks: context.tasks.with(next, event.token) };
    }),
  }),
  'tokens begin anew with each task': withActions({
    giveOut: change(({ context, event }) => {
      const after = { ...context, ...givenOut(context, event.worker) };
      return { ...after, lastToken: after.lastToken % 2 };
    }),
  }),
  'reduces begin before the last map is done': job.provide({
    guards: { allDone: ({ context }) => context.doneCount >= Math.min(5, context.tasks.length) },
  }),
  'outputs are those of the maps': withActions({
    beginPublishing: change(({ context }) => ({
      ...fresh,
      tasks: [0],
      reduces: context.maps.slice(0, context.tasks.length),
    })),
  }),
  'a reduce forgets what maps it reads': withActions({
    beginReducing: change(({ context }) => ({
      ...fresh,
      maps: context.tasks.map((_, task) => task + 1),
      tasks: Array.from({ length: context.plan!.reduceCount }, () => 0),
    })),
  }),
  'a record is left out after one failure': failing((context, { token, record }) => {
    const attempt = context.attempts.find((one) => one.token === token);
    if (record === undefined || attempt === undefined) return context;
    const suspect = { task: attempt.task, from: record.from, to: record.to };
    return { ...context, suspects: [...context.suspects, suspect] };
  }),
  'the record behind the bad one is left out': withActions({
    giveBack: change(({ context, event }) => {
      const { from, to } = event.record;
      return givenBack(context, { ...event, record: { from: to, to: 2 * to - from } });
    }),
  }),
  'a task forgets what is left out when it goes out again': withActions({
    giveOut: change(({ context, event }) => {
      const after = { ...context, ...givenOut(context, event.worker) };
      return { ...after, attempts: after.attempts.map((one) => ({ ...one, leftOut: 0 })) };
    }),
  }),
  'records are left out although nobody has asked for it': failing((context) => ({
    ...context,
    plan: { ...context.plan!, isSkipping: true },
  })),
};
