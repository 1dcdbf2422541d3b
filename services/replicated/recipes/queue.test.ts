import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { itemsMax, queue } from './queue.js';

it('a full queue rejects an item, and keeps the others', () => {
  const ready = Array.from({ length: itemsMax - 1 }, (_, number) => ({
    number,
    value: 0,
    attempts: 0,
  }));
  const config = { ...queue.config, context: { lastNumber: itemsMax, ready, taken: [] } };
  const log = new InstancesLog(createMachine(config as never, queue.implementations as never));
  const push = () => log.send({ type: 'push', value: 1 } as never);
  push();
  expect(push).toThrow('items already');
  expect(log.state()!.context).toHaveProperty('ready.length', itemsMax);
});
