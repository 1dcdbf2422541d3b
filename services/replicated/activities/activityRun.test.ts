import { expect, it } from 'vitest';
import { type AnyActorLogic, fromCallback } from 'xstate';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { newestRules } from '../semanticsVersions.js';
import { activity } from './activity.js';
import { ActivityRun, type OfferedAttempt } from './activityRun.js';
import type { SystemCommand } from './systemCommand.js';

/** Starts an attempt whose proposals never commit. */
function start(logic: AnyActorLogic | undefined, rules = newestRules) {
  const clock = new ManualClock();
  const proposed: SystemCommand[] = [];
  const refusals: (() => void)[] = [];
  const attempts: OfferedAttempt[] = [];
  const failures: unknown[] = [];
  const claimed = { id: 'a', source: 'a', number: 1, claim: { term: 1, token: 7 } };
  const run = new ActivityRun(
    {
      clock,
      getRules: () => rules,
      findActivity: () => undefined,
      propose: (command, done) => {
        proposed.push(command);
        if (command.kind === 'report') refusals.push(done!);
      },
      onAttemptEnded: ({ failure }) => void failures.push(failure?.message),
      intercept: (attempt) => logic === retried && attempts.push(attempt) > 0,
    },
    { instance: { address: 'm/k' }, activity: claimed as never },
    logic,
  );
  return { run, clock, proposed, attempts, failures, refusals };
}

const retried = activity(async () => {}, { retry: { attempts: 2, delayMs: 10 } });

it('an attempt that is stopped before it begins does not run', () => {
  const { run, clock, attempts } = start(retried);
  run.stop('ACTIVITY_CANCELLED');
  clock.settle();
  expect(attempts).toEqual([]);
});

it('below feature level 4, the leader retries without a log entry', () => {
  const { clock, attempts, proposed } = start(retried, 2);
  clock.settle();
  for (const n of [0, 1]) {
    attempts[n]!.done({ error: new Error(`failure ${n}`) });
    clock.advance(100);
  }
  expect(attempts.map(({ call }) => call.attempt)).toEqual([1, 2]);
  expect(proposed).toMatchObject([{ kind: 'settle', error: { message: 'failure 1' } }]);
});

it.each([
  ['is not defined in this version', undefined],
  ['cannot be replicated', fromCallback(({ sendBack }) => sendBack({ type: 'x', run() {} }))],
  [
    '10000 events that wait',
    fromCallback(({ sendBack }) => {
      for (let n = 0; n <= 10_000; n++) sendBack({ type: 'x' });
    }),
  ],
])('an attempt fails with "%s"', (message, logic) => {
  const { clock, failures } = start(logic);
  clock.settle();
  expect(failures).toEqual([expect.stringContaining(message)]);
});

it('a command takes only as many long reports as its size limit allows', () => {
  const text = 'x'.repeat(100_000);
  const { clock, proposed, refusals } = start(
    fromCallback(({ sendBack }) => {
      for (let n = 0; n < 20; n++) sendBack({ type: 'x', text });
    }),
  );
  clock.settle();
  refusals[0]!();
  clock.advance(1_000);
  expect(proposed.map((command) => Object(command).reports.length)).toEqual([1, 11]);
});

it.each([
  ['an object', { status: 503, close() {} }, { status: 503 }],
  ['a symbol', Symbol('odd'), { message: 'rejected with Symbol(odd)' }],
  [
    'an oversized object',
    Object.fromEntries(Array.from({ length: 20 }, (_, n) => [n, 'x'.repeat(100_000)])),
    { name: 'Error' },
  ],
])('an attempt that throws %s settles with what can be stored', (_, thrown, error) => {
  const { clock, proposed } = start(
    fromCallback(() => {
      throw thrown;
    }),
  );
  clock.settle();
  expect(proposed).toMatchObject([{ kind: 'settle', error }]);
});
