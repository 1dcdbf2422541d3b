import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { Replica } from '../replica.js';

const bounce = {
  from: 'm/b',
  to: 'm/a',
  event: '{"type":"@undelivered"}',
  isBounce: true,
} as const;

function setUp(level: number) {
  const replica = new Replica({
    codeVersions: new CodeVersions([versionCodeOf(createMachine({}))]),
  });
  replica.context.store.semanticsLevel = level;
  return replica.chooseSemantics().parts;
}

it('a bounce that is returned goes to its receiver again, unchanged', () => {
  const { messages, outgoing } = setUp(newestSemantics);
  outgoing.returnToSender(bounce, 'final');
  const deliver = vi.spyOn(messages, 'deliver').mockReturnValue(true);
  messages.finishEntry();
  expect(deliver.mock.calls).toEqual([[{ ...bounce, from: 'm/a' }]]);
});

it('an entry does not deliver the messages of an unfinished entry', () => {
  const { messages, outgoing } = setUp(newestSemantics);
  const deliver = vi.spyOn(messages, 'deliver');
  outgoing.returnToSender(bounce, 'final');
  messages.beginEntry();
  messages.finishEntry();
  expect(deliver).not.toHaveBeenCalled();
});

it.each([4, newestSemantics])('under rules %i, a bounce does not create its receiver', (level) => {
  const { messages, context } = setUp(level);
  expect([messages.deliver(bounce), context.store.instanceCount]).toEqual([true, 0]);
});
