import { expect, it } from 'vitest';
import type { NumberedMessage, Watermark } from '../model/state/outbox.js';
import { createMessage, watermarksOf } from '../model/state/outbox.js';
import { shardOfAddress } from '../model/state/shardMapping.js';
import { emptyStore, scriptedLeader } from '../testSupport/stores.fixture.js';
import { type GroupOf, OutboxSender } from './outboxSender.js';

/** The sender's group owns only `m/a`. `remote` stands for all other groups. */
function lead(receivers: string, pauseMs = 0, groupOf?: GroupOf) {
  const [store, leader, remote] = [emptyStore(), scriptedLeader(), scriptedLeader()];
  store.setServed((shard) => shard === shardOfAddress('m/a'));
  for (const to of receivers) store.outbox.add(createMessage('m/a', `m/${to}`, 0), 0);
  const sender = new OutboxSender(
    leader.leaderContext,
    () => store,
    remote.leaderContext.propose,
    () => pauseMs,
    groupOf,
  );
  leader.clock.settle();
  const add = (to: string, fields: object = {}): void => {
    store.outbox.add({ ...createMessage('m/a', to, 0), ...fields }, 0);
    sender.reconcile();
    leader.clock.settle();
  };
  const commit = (): number[] => {
    for (const watermark of leader.pending[0].watermarks) store.outbox.confirm(watermark);
    return leader.end().watermarks.map(([, , number]: Watermark) => number);
  };
  const inFlight = () =>
    remote.pending.map(({ messages }) => messages.map(({ number }: NumberedMessage) => number));
  return { ...leader, sender, store, remote, add, commit, inFlight };
}

it('each shard gets one batch at a time, and confirmations share entries', () => {
  const { remote, add, commit, inFlight, pending } = lead('bbcd');
  add('m/b', { create: false });
  add('m/e', { from: 'm/moving' });
  expect(inFlight()).toEqual([[1, 2], [3], [4]]);
  for (let n = 0; n < 3; n++) expect(remote.end()).toMatchObject({ kind: 'deliver', release: 1 });
  expect([commit(), commit(), pending, inFlight()]).toEqual([[2], [3, 4], [], [[5]]]);
  expect(remote.end().kind).toBe('deliverExtended');
});

it.each([true, false])(
  'an unconfirmed batch is resent after a pause; it has arrived: %s',
  (hasArrived) => {
    const { remote, end, clock, inFlight } = lead('b');
    remote.end(hasArrived);
    expect(end(false)?.kind).toBe(hasArrived ? 'delivered' : undefined);
    clock.advance(99);
    expect(inFlight()).toEqual([]);
    clock.advance(1);
    expect(inFlight()).toEqual([[1]]);
  },
);

it('shards wait behind one command until their owner is known, and then share one', () => {
  let owner: string | undefined;
  const { remote, commit, inFlight } = lead('bcd', 0, () => owner);
  expect(inFlight()).toEqual([[1]]);
  owner = 'g2';
  remote.end();
  expect([commit(), inFlight()]).toEqual([[1], [[2, 3]]]);
});

it('a part of a batch is confirmed, and the rest is resent with a backoff', () => {
  const { remote, commit, clock, inFlight } = lead('bb');
  remote.end(true, { received: [[shardOfAddress('m/a'), shardOfAddress('m/b'), 1]] });
  expect([commit(), inFlight()]).toEqual([[1], [[2]]]);
  for (const pauseMs of [100, 200, 400]) {
    remote.end(true, { received: [] });
    clock.advance(pauseMs - 1);
    expect(inFlight()).toEqual([]);
    clock.advance(1);
    expect(inFlight()).toEqual([[2]]);
  }
});

it('a refused batch gives way to the channels that it has left out', () => {
  const { remote, store, add, commit, clock, inFlight } = lead('b'.repeat(256));
  store.setServed((shard) => shard !== shardOfAddress('m/b'));
  add('m/b', { from: 'm/c' });
  remote.end(false);
  clock.advance(100);
  expect([commit(), inFlight()[0].slice(0, 2)]).toEqual([[0], [257, 1]]);
});

it('each channel of a refused batch comes first at some time', () => {
  const { remote, store, add, commit, clock, inFlight } = lead('b');
  store.setServed((shard) => shard !== shardOfAddress('m/b'));
  for (const from of 'cde') add('m/b', { from: `m/${from}` });
  const firstNumbers = new Set<number>();
  for (let n = 0; n < 30; n++) {
    remote.end(true, { received: [] });
    clock.advance(2_000);
    commit();
    firstNumbers.add(inFlight()[0][0]);
  }
  expect(firstNumbers).toEqual(new Set([1, 2, 3, 4]));
});

it('messages within the group get one flush at a time, with the requested pause', () => {
  const { add, end, clock, pending, inFlight } = lead('a', 10);
  add('m/a');
  end();
  clock.advance(9);
  expect(pending).toEqual([]);
  clock.advance(1);
  expect([pending, inFlight()]).toEqual([[{ kind: 'flush' }], []]);
});

it('a former leader sends, confirms and retries nothing', () => {
  const { sender, remote, add, clock, pending, inFlight } = lead('bc');
  sender.stop();
  for (const isApplied of [true, false]) remote.end(isApplied);
  add('m/d');
  expect([pending, inFlight(), clock.timers]).toEqual([[], [], 0]);
});

it('the shards of a group share one command at a time, and other groups do not wait', () => {
  const groupOf = (shard: number): string => (shard === shardOfAddress('m/d') ? 'east' : 'west');
  const { remote, add, commit, inFlight } = lead('bcd', 0, groupOf);
  add('m/e');
  expect(inFlight()).toEqual([[1, 2], [3]]);
  remote.end();
  expect([commit(), inFlight()]).toEqual([
    [1, 2],
    [[3], [4]],
  ]);
});

it('a refusing shard is tried alone, and those behind a turn go on together', () => {
  const { remote, commit, inFlight } = lead('bcde', 0, () => 'west');
  remote.end(true, { received: [[shardOfAddress('m/a'), shardOfAddress('m/c'), 2]] });
  expect([commit(), inFlight()]).toEqual([[2], [[1], [3, 4]]]);
});

it('the shards of a failed command are tried alone, until they take a message', () => {
  const { remote, store, add, commit, clock, inFlight } = lead('bc', 0, () => 'west');
  remote.end(false);
  clock.settle();
  expect(inFlight()).toEqual([[1], [2]]);
  for (let n = 0; n < 2; n++) remote.end();
  expect([commit(), commit()]).toEqual([[1], [2]]);
  store.outbox.add(createMessage('m/a', 'm/b', 0), 0);
  add('m/c');
  expect(inFlight()).toEqual([[3, 4]]);
});

it('a group that does not respond gets one command at a time, with untried shards first', () => {
  const { remote, add, clock, inFlight } = lead('bc', 0, () => 'west');
  add('m/d');
  remote.end(false, new Error('no response'));
  clock.advance(100);
  expect(inFlight()).toEqual([[3, 1, 2]]);
});

it('the duplicates of a delivery that timed out do not make other shards count as refusing', () => {
  const { remote, add, commit, clock, inFlight } = lead('b', 0, () => 'west');
  for (const to of 'cdefg') add(`m/${to}`);
  remote.end(false, new Error('no response'));
  clock.advance(100);
  expect(inFlight()).toEqual([[2, 3, 4, 5, 6, 1]]);
  // The turn ends after one message, and the first delivery was applied despite its timeout.
  const { messages } = remote.pending[0];
  remote.end(true, { received: watermarksOf([messages[0], messages[5]]) });
  expect([commit(), inFlight()]).toEqual([[2, 1], [[3, 4, 5, 6]]]);
});

it.each([
  ['fail', false, undefined],
  ['time out', false, new Error('no response')],
  ['are refused', true, { received: [] }],
])('shards whose commands %s take turns, and delay no other', (_, isApplied, result) => {
  const { remote, add, clock, inFlight } = lead('bcdefg', 0, () => 'west');
  remote.end(false);
  clock.settle();
  for (let n = 0; n < 12; n++) {
    expect(inFlight()).toEqual([0, 1, 2].map((offset) => [1 + ((n + offset) % 6)]));
    remote.end(isApplied, result);
    clock.advance(2_000);
  }
  add('m/h');
  expect(inFlight()).toEqual([[1], [2], [3], [7]]);
});

it('shards without a known owner take turns, and share a command once it is known', () => {
  let owner: string | undefined;
  const { remote, clock, inFlight } = lead('bcd', 0, () => owner);
  for (const number of [1, 2, 3]) {
    expect(inFlight()).toEqual([[number]]);
    remote.end(false);
    clock.advance(100);
  }
  owner = 'west';
  remote.end(false);
  clock.settle();
  expect(inFlight()).toEqual([[2, 3]]);
});
