/** The module for `serve --machines`: a counter with a costly step, and a job that never ends. */
import { assign, createMachine, setup } from 'xstate';
import type { Replicated } from '../../services/replicated/replicate.js';

// The servers run the package, so the machines come from it too.
const packageUrl = new URL('../../../dist/index.js', import.meta.url);
const { activity, replicate }: typeof import('../../index.js') = await import(packageUrl.href);

/** How often this process has started the job's activity. */
export const attempts = { count: 0 };

function costlyHash(seed: number): number {
  let hash = seed;
  for (let n = 0; n < 700_000; n++) hash = Math.imul(hash ^ n, 0x01000193);
  return hash;
}

const counter = createMachine({
  context: { count: 0, hash: 0 },
  on: {
    add: {
      actions: assign(({ context }) => ({
        count: context.count + 1,
        hash: costlyHash(context.hash),
      })),
    },
  },
});
const work = activity(
  () =>
    new Promise(() => {
      attempts.count++;
    }),
);
const job = setup({ actors: { work } }).createMachine({ invoke: { src: 'work' } });

export const machines: Replicated<any> = replicate({ counter, job });
