import { expect, it } from 'vitest';
import { createMachine, sendTo, spawnChild } from 'xstate';
import { ask } from '../services/replicated/step/messages/ask.js';
import { instance } from '../services/replicated/step/messages/instanceLogic.js';
import { reply } from '../services/replicated/step/messages/reply.js';
import { chartOf } from './chart.js';
import { codeOf } from './hiddenCode.js';
import { lintMachine } from './lint/lintMachine.js';

const ship = instance('shipment');

it('a chart names child instances and replies', () => {
  const { entry, invokes } = chartOf(
    createMachine(
      {
        entry: [spawnChild(ship), reply(1), reply(() => 42)],
        invoke: [{ src: { ...ship } }, { src: 'ship' }],
      },
      { actors: { ship } },
    ),
  );
  expect(entry).toEqual(['spawn instance shipment', 'reply 1', 'reply']);
  expect(codeOf(entry)).toContain('42');
  expect(invokes.map(({ name }) => name)).toEqual([
    'instance shipment',
    'ship (instance shipment)',
  ]);
});

it('a chart names an ask, and lint asks for its onError', () => {
  const booking = createMachine({ invoke: { src: ask('slot', 'k', { type: 'take' }) } });
  expect(chartOf(booking).invokes.map(({ name }) => name)).toEqual(['ask slot']);
  expect(lintMachine(booking).map(({ rule }) => rule)).toEqual(['unhandled-error']);
});

it('lint accepts an event for a child instance', () => {
  const order = createMachine({
    invoke: { id: 'job', src: ship },
    on: { hurry: { actions: sendTo('job', { type: 'hurry' }) } },
  });
  expect(lintMachine(order).map(({ rule }) => rule)).toEqual(['unhandled-error']);
});
