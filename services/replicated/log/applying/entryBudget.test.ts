import { describe, expect, it, vi } from 'vitest';
import { assign, createActor, createMachine, enqueueActions, raise } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import type { Shardable } from '../../../platform/sharding/shardable/shardable.js';
import { sharded } from '../../../platform/sharding/shards/sharded.js';
import type { BatchResult, SendResult } from '../../model/state/instanceCommand.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { activity } from '../../step/activity.js';
import { HostedMachine } from '../../step/evaluation/hostedMachine.js';
import { createActivityLog } from '../../testSupport/activityLog.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { SimulatedClients } from '../../testSupport/simulatedClients.fixture.js';
import { claimActivities } from './activityClaims.js';

const count = assign(({ context }: any) => ({ count: context.count + 1 })) as any;
/** A step of this machine reads and writes 300,000 characters, so four use an entry's budget. */
const large = createMachine({
  context: { text: 'x'.repeat(300_000), count: 0 },
  on: {
    count: { actions: count },
    throw: { actions: assign(() => JSON.parse('')) },
    arm: { actions: raise({ type: 'count' }, { delay: 10 }) },
  },
});
const keys = Array.from({ length: 8 }, (_, n) => `k${n}`);
const event = { type: 'count' };
const createLog = () => new InstancesLog(large, { traps: false }).adoptNewestSemantics();

describe('an entry stops at its budget', () => {
  it('among the timers that are due', () => {
    const log = createLog();
    for (const key of keys) log.send({ type: 'arm' }, 0, key);
    log.instances.tick(10);
    expect(log.instances.size.timers).toBe(4);
    log.instances.tick(10);
    expect(log.instances.size.timers).toBe(0);
  });

  it('among the events of one actor, unless its sender would not resend the rest', slow, () => {
    const command = { duty: 'send', machine: 'm', key: 'k', events: keys.map(() => event) };
    const outcomesOf = (fields: object, log = createLog()) =>
      (log.apply({ ...command, ...fields }) as unknown as SendResult).outcomes;
    expect(outcomesOf({ isDivisible: true })).toHaveLength(4);
    expect(outcomesOf({})).toHaveLength(8);
    const oldLog = new InstancesLog(large);
    oldLog.apply({ duty: 'upgrade', release: 3e15 });
    expect(outcomesOf({ isDivisible: true }, oldLog)).toHaveLength(8);
  });

  it('in a batch whose events are rejected after their work', slow, () => {
    const log = createLog();
    for (const key of keys) log.send(event, 0, key);
    const commands = keys.map((key) => ({ machine: 'm', key, event: { type: 'throw' } }));
    expect((log.apply({ duty: 'batch', commands }) as unknown as BatchResult).results).toHaveLength(
      7,
    );
  });

  it('in a batch of a sharded client, but not in a transaction', () => {
    const resultCount = (fields: object) => {
      const neighbours = { execute: () => Promise.reject(new Error('unused')) };
      const machine = sharded(createLog().instances as Shardable<any, any, any, any>, {
        group: 'g',
        isFirst: true,
        neighbours,
      });
      const commands = keys.map((key) => ({ machine: 'm', key, event }));
      const entry = { index: 9, term: 1, at: 0, random: () => 0 };
      const result = machine.apply(
        { '@transactions': { order: 'run', commands, ...fields } } as never,
        entry,
      );
      return Object(result)['@transactions'].answers.length;
    };
    expect([resultCount({ isDivisible: true }), resultCount({})]).toEqual([4, 8]);
  });
});

it('an actor resends the events that an entry has left, in order', slow, async () => {
  const machine = createMachine({
    context: { text: 'x'.repeat(300_000), seen: [] as number[] },
    on: { add: { actions: assign({ seen: ({ context, event: { n } }) => [...context.seen, n] }) } },
  });
  const cluster = new SimulatedClients({ m: machine });
  await cluster.runUntil(1_000);
  const actor = createActor(cluster.program().logic<typeof machine>('m')).start();
  for (let n = 0; n < 7; n++) actor.send({ type: 'add', n });
  await cluster.runUntil(3_000);
  expect(actor.getSnapshot().context.seen).toEqual([0, 1, 2, 3, 4, 5, 6]);
  actor.stop();
});

describe('many activities of one instance', () => {
  const html = 'x'.repeat(10_000);
  const send = enqueueActions(({ enqueue }) => {
    for (const id of keys) enqueue.spawnChild('mail', { id, input: { html } });
  });
  const peek = assign(({ self }) => ({
    input: self.getSnapshot().children['k0']!.getSnapshot().input,
  }));
  const fanOut = createMachine(
    {
      context: { count: 0 },
      on: { send: { actions: send }, count: { actions: count }, peek: { actions: peek } },
    } as never,
    { actors: { mail: activity(async () => {}) } },
  );

  it('are claimed with one change of the instance, and keep the versions of single claims', () => {
    let readCount = 0;
    const input = {
      get html() {
        return `${++readCount}`;
      },
    };
    const store = new InstanceStore({ version: 0, lastNumber: 0, release: 1, rules: 4 });
    const activities = Array.from({ length: 200 }, (_, n) => ({
      id: `${n}`,
      source: 's',
      number: n + 1,
      input,
    }));
    store.change({
      address: 'm/k',
      text: '{}',
      timers: [],
      activities,
      release: 1,
      lastNumber: 200,
    });
    readCount = 0;
    const numbers = activities.map(({ number }) => number);
    expect(
      claimActivities(store, { kind: 'claim', numbers }, { term: 1, index: 1, at: 0 }),
    ).toHaveLength(200);
    expect([readCount, store.get('m/k')?.version]).toEqual([200, 201]);
  });

  it('have inputs that a later step does not serialize', () => {
    const { log, runs } = createActivityLog(fanOut, { traps: false });
    log.adoptNewestSemantics().becomeLeader().send({ type: 'send' });
    log.commit();
    runs[0]!.done({ output: 1 });
    const stringify = vi.spyOn(JSON, 'stringify');
    log.commit();
    const lengths = stringify.mock.results.map(({ value }) => String(value).length);
    stringify.mockRestore();
    expect(log.instances.size.activities).toBe(7);
    expect(lengths.reduce((sum, length) => sum + length)).toBeLessThan(html.length);
  });

  it('have inputs that a later step decodes only if it reads them', () => {
    const hosted = new HostedMachine({ name: 'm', machine: fanOut, input: () => 0, traps: false });
    const context = { at: 0, seed: 0 };
    const { state, started } = hosted.step(
      hosted.begin('k', context).state,
      { type: 'send' },
      context,
    )!;
    const read = vi.fn(() => 'text');
    const input = Object.defineProperty({}, 'html', { get: read, enumerable: true });
    const activities = started.map((item, number) => ({ ...item, number, input }));
    const deliver = (type: string) =>
      hosted.deliver({ key: 'k', state, timers: [], activities }, { event: { type } }, context);
    deliver('count');
    expect(read).not.toHaveBeenCalled();
    expect(deliver('peek').state.context).toMatchObject({ input: { html: 'text' } });
  });
});
