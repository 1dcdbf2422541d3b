import { expect, it } from 'vitest';
import type { ServerEvent } from '../machines/context.js';
import { proposal } from '../machines/entry.js';
import { ManualClock } from '../properties/testSupport/manualClock.js';
import { Mailbox } from './mailbox.js';

it.each([
  ['tickDue', ['steps', 'ClientRequest', 'tickDue']],
  ['heartbeatOverdue', ['ClientRequest', 'heartbeatOverdue', 'steps']],
] as const)('%s behind a proposal with steps gives the order %j', (type, expected) => {
  const clock = new ManualClock();
  const order: unknown[] = [];
  const timers = { checkOverdue: () => false };
  const mailbox = new Mailbox({
    time: { clock, timers, clusterTime: { onLeadershipGained() {} } } as never,
    reads: undefined as never,
    onStep: (event) => void order.push(event.type),
    lookAhead: () => ({
      hasWork: () => !order.includes('steps'),
      beforeAppend: () => void order.push('steps'),
    }),
    onError: (error) => void order.push(error),
  });
  const stepper = {
    snapshot: { context: { log: { lastIndex: 0 } } },
    step(event: ServerEvent) {
      if (event.type === 'ClientRequest') stepper.snapshot = { context: { log: { lastIndex: 1 } } };
      return [];
    },
  };
  mailbox.begin(stepper as never);
  mailbox.propose(proposal('tick'));
  mailbox.post({ type, atMs: 0 });
  clock.turn();
  expect(order).toEqual(expected);
});
