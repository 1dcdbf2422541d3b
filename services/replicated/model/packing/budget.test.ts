import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine, emit, raise, spawnChild } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { reply } from '../../step/messages/reply.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { pack, packJson } from './pack.js';

/** Each value would take terabytes as JSON, or a gigabyte as a dense array. */
const doubled = (depth: number): unknown =>
  depth ? Array(2).fill(doubled(depth - 1)) : 'x'.repeat(9_999);
const hugeValues = { 'a tree': doubled(40), 'a sparse array': Object.assign([], { 400000000: 1 }) };

it.each([
  [[1, 'a', null, true]],
  [{ a: { b: [] }, c: {} }],
  [new Map([[1, new Set([2, 3])]])],
  [[undefined, new Date(0), 7n, new Uint8Array(3), -0]],
])('the budget admits %o up to its exact length', (value) => {
  const { length } = JSON.stringify(pack(value, 'value'));
  const restore = overrideLimits({ replyLengthMax: length });
  expect(packJson(value, 'value', 'replyLengthMax')).toHaveLength(length);
  restore();
  onTestFinished(overrideLimits({ replyLengthMax: length - 1 }));
  expect(() => packJson(value, 'value', 'replyLengthMax')).toThrow(
    `replyLengthMax is ${length - 1}`,
  );
});

it('a bigint of far too many digits is refused', () => {
  expect(() => pack(1n << 100_000_000n, 'value')).toThrow('more than 10000 digits');
});

describe.each(Object.entries(hugeValues))('%s that is far too large', (_, value) => {
  const event = () => ({ type: 'big', value });

  it.each([
    ['a context', assign({ value: () => value }), 'stateLengthMax'],
    ['a reply', reply(() => value), 'replyLengthMax'],
    ['an emitted event', emit(event), 'resultBytesMax'],
    ['a message', sendToInstance('m', 'other', event), 'resultBytesMax'],
    ['the event of a timer', raise(event, { delay: 1 }), 'resultBytesMax'],
    ['an input', spawnChild('work', { input: () => value }), 'resultBytesMax'],
  ])('rejects a step as %s', (_place, actions, limit) => {
    const actors = { work: activity(async () => {}) };
    const machine = createMachine({ on: { go: { actions } } } as never, { actors } as never);
    const step = () =>
      new DraftedInstance(versionCodeOf(machine)).deliver({ event: { type: 'go' }, call: 'plain' });
    expect(step).toThrow(limit);
  });

  async function run(work: () => Promise<unknown>) {
    const keep = { actions: assign(({ event }: any) => ({ seen: event.output ?? event.error })) };
    const job = createMachine({
      invoke: { src: activity(work), onDone: keep, onError: keep },
    } as never);
    const machines = replicate({ job });
    const cluster = createTestCluster({ servers: 1, stateMachine: machines });
    const logic = machines.actor(cluster, 'job', '7') as any;
    await cluster.settled(logic.start());
    await cluster.advance(100);
    return { logic, settled: (call: Promise<any>) => cluster.settled(call) };
  }

  it('fails the instance as an output, and `retry` delivers the other fields', async () => {
    const { logic, settled } = await run(async () => ({ value, id: 7 }));
    expect((await settled(logic.read())).error.code).toBe('ACTIVITY_OUTPUT');
    expect((await settled(logic.retry())).snapshot.context.seen).toEqual({ id: 7 });
  });

  it.each([new RangeError('no'), { message: 'no' }])(
    'is left out of the thrown %o',
    async (thrown) => {
      const { logic, settled } = await run(() =>
        Promise.reject(Object.assign(thrown, { value, status: 409 })),
      );
      const { seen } = (await settled(logic.read())).context;
      expect([seen.message, seen.status, 'value' in seen]).toEqual(['no', 409, false]);
      await expect(settled(logic.execute(event()))).rejects.toThrow('valueLengthMax');
    },
  );
});

it('the type of an event has at most 1,024 characters', () => {
  const instance = new DraftedInstance(versionCodeOf(createMachine({ on: { '*': {} } })));
  expect(instance.send({ type: 'x'.repeat(1_024) }).handled).toBe(true);
  expect(() => instance.send({ type: 'x'.repeat(1_025) })).toThrow('the limit is 1024');
});
