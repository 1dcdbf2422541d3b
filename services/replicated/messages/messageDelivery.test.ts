import { expect, it, vi } from 'vitest';
import { newestRules } from '../semanticsVersions.js';
import { InstanceStore } from '../state/instanceStore.js';
import { MessageDelivery } from './messageDelivery.js';

const bounce = {
  from: 'm/b',
  to: 'm/a',
  event: '{"type":"@undelivered"}',
  isBounce: true,
} as const;

function setUp(rules: number) {
  const [store, receive] = [new InstanceStore(), vi.fn()];
  store.rules = rules;
  const messages = new MessageDelivery({
    store,
    receive,
    catalog: () => ({}),
    setCause: () => {},
  } as never);
  return { messages, receive };
}

it('a bounce that is returned goes to its receiver again, unchanged', () => {
  const { messages } = setUp(newestRules);
  const deliver = vi.spyOn(messages, 'deliver').mockReturnValue(true);
  messages.returnToSender(bounce, 'final');
  messages.finishEntry();
  expect(deliver.mock.calls).toEqual([[{ ...bounce, from: 'm/a' }]]);
});

it('an entry does not deliver the messages of an unfinished entry', () => {
  const { messages } = setUp(newestRules);
  const deliver = vi.spyOn(messages, 'deliver');
  messages.returnToSender(bounce, 'final');
  messages.beginEntry();
  messages.finishEntry();
  expect(deliver).not.toHaveBeenCalled();
});

it('under rules 4, a bounce does not create its receiver', () => {
  const { messages, receive } = setUp(4);
  expect([messages.deliver(bounce), receive.mock.calls]).toEqual([true, []]);
});
