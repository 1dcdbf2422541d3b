import { expect, it } from 'vitest';
import { fromTransition } from 'xstate';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { queueOf } from './queueClient.js';

it('a consumer ignores an item that only a lagging server shows, until its next poll', async () => {
  const [clock, sentMs] = [new ManualClock(), [] as number[]];
  const item = { value: 'fold', number: 1, token: 2, attempts: 1 };
  const execute = async ({ claim }: { claim: string }) => {
    const taken = sentMs.push(clock.monotonicMs()) > 1 ? [{ ...item, claim }] : [];
    return { snapshot: { context: { taken, lastNumber: 1, lastToken: 1 } } };
  };
  const stale = { ready: [item], lastNumber: 1, lastToken: 0 };
  const taking = queueOf({ ...fromTransition(() => stale, stale), execute } as never).take({
    clock,
  });
  await new Promise(setImmediate);
  clock.advance(10_000);
  expect([await taking, sentMs]).toMatchObject([item, [0, 10_000]]);
});
