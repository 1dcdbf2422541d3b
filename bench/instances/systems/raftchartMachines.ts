/**
 * The module for `serve --machines`. The environment variable BENCH_CHECKOUT names the build of
 * raftchart to use, and BENCH_OPTIONS holds the options of `replicate` as JSON.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Replicated } from '../../../services/replicated/replicate.js';
import type { ActivityCall } from '../../../services/replicated/step/activity.js';
import {
  createAlarm,
  createBatch,
  createWorkflow,
  increment,
  job,
  order,
  turnstile,
} from '../charts.js';

const { BENCH_CHECKOUT: checkout, BENCH_OPTIONS: options } = process.env;

export function importFromBuild(file: string): Promise<any> {
  return import(pathToFileURL(join(checkout!, 'dist', file)).href);
}

const { activity, instance, replicate } = await importFromBuild('index.js');
const workflow = createWorkflow(activity(({ input }: ActivityCall<number>) => increment(input)));
const alarm = createAlarm(
  activity(({ input }: ActivityCall<number>) => Promise.resolve(Date.now() - input)),
);

export const machines: Replicated<any> = replicate(
  {
    turnstile,
    indexed: turnstile,
    workflow,
    alarm,
    order,
    job,
    batch: createBatch(instance('job')),
  },
  { indexes: { indexed: ['turns'] }, ...JSON.parse(options!) },
);
