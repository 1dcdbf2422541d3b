/** Test fixture: random machines with every kind of guard. A test also minifies this file. */
import { and, assign, createMachine, not, or, stateIn } from 'xstate';
import { randomMachines } from './randomCharts.fixture.js';

/** Neighbours in these lists differ as little as possible. */
const guards: readonly unknown[] = [
  'a',
  not('a'),
  or(['a', 'b']),
  and(['a', 'b']),
  not(or(['a', and(['b', not('c')])])),
  stateIn('#m'),
  { type: 'a', params: { max: 1 } },
  { type: 'a', params: { max: 2 } },
  { type: 'a', params: () => 1 },
  { type: 'a', params: () => 2 },
  (x: any) => x.context.customer.isVerified && x.event.amount < 100 && x.context.account.isActive,
  (x: any) => x.context.customer.isVerified && x.event.amount < 900 && x.context.account.isActive,
  ({ event: { paid: value } }: any) => value,
  ({ event: { sent: value } }: any) => value,
];
const actions: readonly unknown[] = ['a', assign({ n: 1 }), assign({ n: 2 }), () => 1, () => 2];

let isGuarded = false;
const machines = randomMachines(60, {
  names: ['a', 'b', 'c', 'd'],
  guardOf(pick) {
    isGuarded = pick([true, true, false]);
    return isGuarded ? pick(guards) : undefined;
  },
  eventOf: (serial) => (isGuarded ? `if${serial}` : `go${serial}`),
});

export const guardedCharts = { machines, guards, actions, createMachine };
