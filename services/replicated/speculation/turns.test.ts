import { expect, it } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { toStored } from '../state/commandCodec.js';
import { Turns } from './turns.js';

it('a backlog of messages needs fewer entries while no client calls', () => {
  const clock = new ManualClock();
  const turns = new Turns({ clock, term: () => 1, entryAt: () => undefined });
  const messagesPerEntry = () => {
    turns.beginCommand(toStored({ kind: 'flush' }));
    let count = 0;
    for (; !turns.isOver('messages', 1); count++) turns.onStep(3, false, true);
    return count;
  };
  turns.beginCommand({ machine: 'm', key: 'k', event: { type: 'poke' } });
  expect(messagesPerEntry()).toBe(1);
  clock.advance(1_000);
  expect(messagesPerEntry()).toBeGreaterThan(5);
});
