/** The module for `serve --machines`: a counter with a costly step, and a job that never ends. */
import { hash } from 'node:crypto';
import { assign, createMachine, setup } from 'xstate';
import type { Replicated } from '../../services/replicated/replicate.js';

// The servers run the package, so the machines come from it too.
const packageUrl = new URL('../../../dist/index.js', import.meta.url);
const { activity, replicate }: typeof import('../../index.js') = await import(packageUrl.href);

/** How often this process has started the job's activity. */
export const attempts = { count: 0 };

/** Hashing this takes about 1 ms. The cost of a loop would change whenever V8 compiles it again. */
const ballast = new Uint8Array(700_000);

const counter = createMachine({
  context: { count: 0, hash: '' },
  on: {
    add: {
      actions: assign(({ context }) => ({
        count: context.count + 1,
        hash: hash('sha512', ballast),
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
