/** Tests the requests between the processes of a cluster that hosts machines. */

import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { encodeHealth } from '../../platform/redis/protocol/groupHealth.js';
import { errorReply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { machineService } from './machineService.js';

const all = { first: 0, last: 255 };

/** Returns the first group, with one instance. `peer` stands for any other group. */
function start(memory?: object) {
  const instances = replicate({ m: createMachine({}) })('s1') as unknown as Instances;
  const service = machineService(() => instances);
  const peer = { query: vi.fn(), execute: vi.fn() };
  const store = service.createStore({
    group: 'main',
    memory,
    neighbours: { connectionTo: () => peer },
    platform: { createPromise: (run: () => void) => new Promise(run) },
  } as never);
  let index = 0;
  const apply = (command: Uint8Array) =>
    service.encodeValue!(
      store.stateMachine.apply(command, { index: ++index, term: 1, at: 0, random: () => 0 }),
    );
  apply(jsonCodec.encode({ machine: 'm', key: 'k', event: { type: 'go' } }));
  const query = (bytes: Uint8Array) =>
    (store.hooks[0]!.answerQuery!(bytes) ?? store.peek(bytes)) as Uint8Array;
  return { codec: service.codec, instances, store, peer, apply, query };
}

it('a group reports its instances, their size and its shards, also to a joining server', () => {
  const { codec, query } = start();
  expect(codec.readCount(query(codec.countQuery))).toBe(1);
  expect(codec.readSizes(query(codec.sizesQuery([all])))).toMatchObject([{ keys: 1 }]);
  for (const sender of [codec, slotCodec])
    expect(sender.readAnswer(query(sender.statusQuery))).toMatchObject({ owned: [all] });
});

it('a group understands the end of a transaction, and an error is no response to it', () => {
  const { codec, apply } = start();
  const transactions = codec.transactions!;
  const end = { order: 'end', from: 'a', transaction: 1, floor: 0, isDone: false } as const;
  const command = transactions.order(end);
  expect([transactions.readOrder(command), codec.readOrder(command)]).toEqual([end, undefined]);
  const replies = [apply(command), transactions.answer({ verdict: 'over' }), errorReply('1')];
  expect(replies.map((reply) => transactions.readAnswer(reply)?.verdict)).toEqual([
    'ended',
    'over',
    undefined,
  ]);
});

it('the instances get the memory limit of their process', () => {
  const memory = {};
  expect(start(memory).instances.memory).toBe(memory);
});

it('a command that is not JSON is no control command', () => {
  expect(start().codec.readOrder(Uint8Array.of(1, 2))).toBeUndefined();
});

describe('a planned move', () => {
  const done = (value: Uint8Array) => ({ type: 'done', value });
  const [down, healthy] = [{ type: 'notDone' }, done(encodeHealth({}))];

  it.each([
    ['is healthy', undefined, healthy, true],
    ['is down', down, healthy, false],
    ['replies with an error', done(errorReply('ERR')), healthy, false],
    ['hosts keys', done(Uint8Array.of(0)), healthy, false],
    ['does not respond to the probe', undefined, down, false],
    ['has a lower level', undefined, done(encodeHealth({ featureLevel: 9 })), false],
  ])('begins or keeps trying, if its destination %s', async (_, failure, health, begins) => {
    const { codec, instances, store, peer, apply } = start();
    const [clock, propose] = [new ManualClock(), vi.fn()];
    instances.prerequisiteOf = () => ({ level: 10 }) as never;
    apply(
      codec.order({
        order: 'plan',
        event: { type: 'join', groups: { main: ['a:1'], 'main/2': ['b:1'] } },
      }),
    );
    const followed = done(
      codec.answer({ verdict: 'followed', status: store.stateMachine.shardStatus() }),
    );
    peer.execute.mockImplementation((_command, respond) => respond(failure ?? followed));
    peer.query.mockImplementation((_query, respond) => respond(health));
    store.stateMachine.lead!({ term: 1, clock, propose });
    const requestCounts = [];
    for (let round = 0; round < 6; round++) {
      await setImmediate(clock.advance(500));
      requestCounts.push(peer.execute.mock.calls.length + peer.query.mock.calls.length);
    }
    expect(
      propose.mock.calls.some(([command]) => codec.readOrder(command)?.order === 'begin'),
    ).toBe(begins);
    expect(requestCounts[5]! > requestCounts[2]!).toBe(!begins);
  });
});
