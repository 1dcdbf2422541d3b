import { expect, it } from 'vitest';
import { createMachine, sendTo, spawnChild } from 'xstate';
import { instance } from '../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { lintMachine } from './lintMachine.js';

const pay = instance('payment');
const take = sendToInstance('stock', 'lamp', { type: 'take' });
const asking = { entry: 'take', on: { confirm: 'paying' } };
const paying = { invoke: { id: 'pay', src: 'pay' }, on: { cancel: 'cancelled' } };
const handling = (handler: unknown): object => ({ on: { '@undelivered': handler } });
const cancelled = handling('soldOut');

it.each<[title: string, reported: string, states: object, root?: object]>([
  ['at the root', 'order', {}, handling('.soldOut')],
  ['after both', 'cancelled', { cancelled }],
  ['with only an action', 'cancelled', { cancelled: handling({ actions: 'refund' }) }],
  [
    'after a spawned child',
    'cancelled',
    { cancelled, paying: { entry: spawnChild(pay), on: paying.on } },
  ],
  [
    'after a message to the child',
    'cancelled',
    {
      cancelled,
      asking: { on: asking.on },
      paying: { ...paying, exit: sendTo('pay', { type: 'a' }) },
    },
  ],
  [
    'before the child starts',
    '',
    { asking: { ...asking, on: { ...asking.on, '@undelivered': 'soldOut' } } },
  ],
  ['behind a guard', '', { cancelled: handling([{ guard: 'isLate' }, 'soldOut']) }],
  ['that ignores the event', '', { cancelled: handling({}) }],
  ['without messages', '', { cancelled, asking: { on: asking.on } }],
  ['without child instances', '', { cancelled, paying: { ...paying, invoke: { src: 'other' } } }],
])('a handler %s is reported in "%s"', (_, reported, edits, root = {}) => {
  const states = { asking, paying, cancelled: {}, soldOut: {}, ...edits };
  const machine = createMachine({ id: 'order', initial: 'asking', states, ...root }, {
    actors: { pay },
    actions: { take },
  } as never);
  const findings = lintMachine(machine).filter(({ rule }) => rule === 'mixed-undelivered');
  expect(findings.map(({ state }) => state).join()).toBe(reported);
});
