import { describe, expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { shardOf } from '../../log/sharding/shardsOfRequest.js';
import { messageLimits } from '../../model/state/outbox.js';
import { createActivityLog } from '../../testSupport/activityLog.fixture.js';
import { activity } from '../activity.js';
import { sendToInstance } from './sendToInstance.js';

const note = assign(({ context, event }: any) => ({
  notes: [...context.notes, event.type],
})) as any;
const toFar: any = sendToInstance('m', 'far', { type: 'note' });
const text = 'x'.repeat(250_000);

const machine = createMachine({
  context: { notes: [] as string[] },
  initial: 'idle',
  on: {
    note: { actions: note },
    upload: { actions: sendToInstance('m', 'far', { type: 'file', text }) },
    near: { actions: sendToInstance('m', 'near', { type: 'note' }) },
    far: { actions: [note, toFar] },
    forward: { actions: sendToInstance('m', 'relay', { type: 'upload' }) },
    arm: {
      actions: [raise({ type: 'far' }, { delay: 10 }), raise({ type: 'note' }, { delay: 20 })],
    },
    work: '.working',
    ping: {
      actions: sendToInstance('m', ({ self }) => (self.id === 'a' ? 'b' : 'a'), { type: 'ping' }),
    },
  },
  states: {
    idle: {},
    working: {
      invoke: { src: activity(async () => {}), onDone: { target: 'idle', actions: toFar } },
    },
  },
});

/** Returns a log whose outbox is full of messages for a shard in an unreachable group. */
function createFullLog() {
  const { log, runs } = createActivityLog(machine, { traps: false });
  log.adoptNewestSemantics().instances.whenServing((shard) => shard !== shardOf('m', 'far'));
  const fill = () => {
    for (;;) log.send({ type: 'upload' }, 0, 'uploader');
  };
  expect(fill).toThrow('too many messages wait');
  const drain = (at: number) => {
    const watermarks = ['uploader', 'relay'].map((key) => [
      shardOf('m', key),
      shardOf('m', 'far'),
      2 ** 50,
    ]);
    log.apply({ duty: 'delivered', watermarks }, at);
  };
  const notes = (key: string) =>
    (log.state(key)?.context as { notes: string[] } | undefined)?.notes;
  return { log, runs, drain, notes };
}

describe('while the outbox is full', () => {
  it('messages for other shards are delivered, and timers wait in their order', () => {
    const { log, drain, notes } = createFullLog();
    log.send({ type: 'near' });
    expect(notes('near')).toEqual(['note']);
    log.send({ type: 'arm' });
    log.instances.tick(30);
    expect(log.state()).toMatchObject({ status: 'active', context: { notes: [] } });
    expect(log.instances.dueMs()).toBe(530);
    expect(() => log.send({ type: 'note' }, 40)).toThrow('try again later');
    drain(50);
    log.instances.tick(540);
    expect(notes('k')).toEqual(['far', 'note']);
  });

  it('the outcome of an activity waits, and a rejected id can be sent again', () => {
    const { log, runs, drain, notes } = createFullLog();
    const command = {
      duty: 'send',
      machine: 'm',
      key: 'other',
      id: 'x',
      events: [{ type: 'far' }],
    };
    expect(() => log.apply(command)).toThrow('try again later');
    log.becomeLeader().send({ type: 'work' });
    log.commit();
    runs[0]!.done({ output: 1 });
    log.commit();
    expect(log.state()).toMatchObject({ status: 'active', value: 'working' });
    drain(0);
    log.clock.advance(100);
    log.commit().apply(command);
    expect([log.state()?.value, runs.length, notes('other')]).toEqual(['idle', 1, ['far']]);
  });

  it('the steps of messages have more capacity, and then wait without being returned', () => {
    const { log, drain } = createFullLog();
    const updates = log.watch();
    for (let count = 0; count < 280; count++) log.send({ type: 'forward' });
    const waitingCount = () => {
      const { piece } = log.instances.give(
        { first: shardOf('m', 'k'), last: shardOf('m', 'k') },
        undefined,
        1e6,
      );
      return new TextDecoder().decode(piece).split('{"message"').length - 1;
    };
    log.apply({ duty: 'flush' });
    expect(waitingCount()).toBe(12);
    drain(0);
    for (let count = 0; count < 2; count++) log.apply({ duty: 'flush' });
    expect(waitingCount()).toBe(0);
    expect(updates.filter(({ rejected }) => rejected !== undefined)).toEqual([]);
  });
});

it('two instances that respond to each other forever get few steps in an entry, and pause', () => {
  const { log } = createActivityLog(machine);
  const updates = log.adoptNewestSemantics().becomeLeader().watch('a');
  log.send({ type: 'ping' }, 0, 'a');
  expect(updates.length).toBeLessThanOrEqual(messageLimits.chainLengthMax);
  for (let round = 0; round < 3; round++) {
    const [index, count] = [log.index, updates.length];
    // `commit` applies all that the leader proposes without a pause.
    log.commit().clock.advance(10);
    expect([log.index - index, updates.length > count]).toEqual([1, true]);
  }
});
