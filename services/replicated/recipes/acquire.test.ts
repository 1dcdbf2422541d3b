import { expect, it } from 'vitest';
import { fromTransition } from 'xstate';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { acquire } from './acquire.js';
import { lock } from './semaphore.js';

it.each([
  { token: 6, lateMs: 479, isAborted: false, end: 6 },
  { token: 6, lateMs: 480, isAborted: false, end: 'asked again' },
  { token: 5, lateMs: 0, isAborted: false, end: 'asked again' },
  { token: 6, lateMs: 0, isAborted: true, end: 'cancelled' },
])(
  'a waiter behind token 5 that sees its grant $token after $lateMs ms: $end',
  async ({ token, lateMs, isAborted, end }) => {
    const [clock, controller, holders] = [new ManualClock(), new AbortController(), [] as object[]];
    const execute = async ({ claim }: { claim: string }) => {
      if (holders.push({ claim, token }) > 1) throw new Error('asked again');
      return { snapshot: { context: { holders: [], lastToken: 5 } } };
    };
    const watched = () => {
      clock.stall(lateMs);
      if (isAborted) controller.abort(new Error('cancelled'));
      return { holders };
    };
    const logic = { ...fromTransition((it) => it, watched), execute };
    const result = acquire(logic as never, { clock, leaseMs: 600, signal: controller.signal }).then(
      (grant) => grant.token,
      (error: Error) => error.message,
    );
    await new Promise(setImmediate);
    clock.advance(200);
    expect(await result).toBe(end);
  },
);

it('a client that may not wait does not join the queue of a held lock', () => {
  const log = new InstancesLog(lock);
  for (const claim of 'ab')
    log.send({ type: 'acquire', claim, holder: claim, leaseMs: 600, mayWait: false } as never);
  expect(log.state()!.context).toMatchObject({ holders: [{ claim: 'a' }], waiters: [] });
});
