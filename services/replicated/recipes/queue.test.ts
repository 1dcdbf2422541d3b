import { describe, expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { acquire } from './acquire.js';
import { claimLimits } from './claim.js';
import { itemsMax, queue } from './queue.js';
import { queueOf } from './queueClient.js';
import { semaphore, waitersMax } from './semaphore.js';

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

describe.each([
  ['queue', queue, 'take', 'giveBack', 'taken'],
  ['semaphore', semaphore(2), 'acquire', 'release', 'holders'],
])('of the holders a and b in a %s', (name, machine, take, release, field) => {
  const leave = name === 'queue' ? 'leave' : 'release';

  it.each([
    [{ type: take }, 150, 'a1'],
    [{ type: 'renew', token: 1 }, 150, 'a1'],
    [{ type: 'renew', token: 2 }, 150, ''],
    [{ type: release, token: 1 }, 0, 'b2'],
    [{ type: release, token: 3 }, 0, 'a1,b2'],
    [{ type: leave }, 0, 'b2'],
  ])('%j from a leaves, after %i ms, "%s"', (event, ms, holders) => {
    const log = new InstancesLog(machine);
    const send = (fields: object, at = 0) =>
      log.send({ holder: 'h', claim: 'a', leaseMs: 100, ...fields } as never, at);
    for (const value of [1, 2, 3]) send({ type: 'push', value });
    for (const claim of 'ab') send({ type: take, claim });
    send({ ...event, leaseMs: 200 });
    send({ type: 'nothing' }, ms);
    const held = Object(log.state()!.context)[field];
    expect(held.map(({ claim, token }: any) => claim + token).join()).toBe(holders);
  });
});

it('an item that nobody holds cannot be acknowledged', () => {
  expect(() => new InstancesLog(queue).send({ type: 'acknowledge', token: 1 } as never)).toThrow(
    'no item is held',
  );
});

it('a semaphore limits its permits and its waiters', () => {
  for (const permits of [0, 1_001]) expect(() => semaphore(permits)).toThrow(RangeError);
  expect(semaphore(1_000).id).toBe('semaphore');
  const log = new InstancesLog(semaphore(1));
  const join = (n: number) =>
    log.send({ type: 'acquire', holder: 'h', claim: `${n}`, leaseMs: 100, mayWait: true } as never);
  for (let n = 0; n <= waitersMax; n++) join(n);
  expect(() => join(-1)).toThrow('clients are waiting');
});

it.each([
  ['leave', (logic: never) => queueOf(logic).take()],
  ['release', (logic: never) => acquire(logic)],
])(
  'a client whose request may have been applied sends `%s` before it fails',
  async (type, request) => {
    const error = new RaftError('RAFT_STOPPED', 'unknown', 'stopped');
    const execute = vi.fn().mockRejectedValue(error);
    await expect(request({ execute } as never)).rejects.toBe(error);
    expect(execute.mock.lastCall![0]).toEqual({ type, claim: execute.mock.calls[0]![0].claim });
  },
);

it.each([1, claimLimits.leaseMsMax])(
  'a claim of %i ms with the longest names ends exactly then',
  (leaseMs) => {
    const log = new InstancesLog(semaphore(1));
    const request = { type: 'acquire', claim: 'c'.repeat(64), holder: 'h'.repeat(128), leaseMs };
    expect(() => log.send({ ...request, claim: '' } as never)).toThrow('1 to 64 characters');
    log.send(request);
    expect(
      [leaseMs - 1, leaseMs].map((at) => log.send({ type: 'nothing' }, at).snapshot.value),
    ).toEqual(['held', 'free']);
  },
);
