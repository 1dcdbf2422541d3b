import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { encodeVersions } from '../semanticsVersions.js';
import { pack } from './pack.js';
import { withBufferPaths, withBuffers } from './tagPaths.js';

class Stack extends Array<number> {}

const upload = createMachine({
  context: { initial: Buffer.of(1) },
  invoke: {
    src: activity(async () => Buffer.of(2)),
    onDone: { actions: assign(({ event }) => ({ output: event.output })) },
  },
  on: {
    put: {
      actions: assign(({ context, event }) => ({
        sent: event.value,
        made: Buffer.of(4),
        texts: [context.initial.toString('hex'), event.value[0].toString('hex')],
      })),
    },
    stack: { actions: assign(() => ({ stack: Stack.of(1) })) },
  },
} as any);
const value = [Buffer.of(0xab), Uint8Array.of(3), { $buffer: 'text' }];

describe('a value keeps its class or is refused', () => {
  it('in contexts, events and the outputs of activities', async () => {
    const machines = replicate({ upload });
    const cluster = createTestCluster({ stateMachine: machines });
    onTestFinished(() => cluster.stop());
    const logic = machines.actor(cluster, 'upload', 'k');
    await cluster.settled(logic.start());
    await cluster.advance(100);
    const { snapshot } = await cluster.settled(logic.execute({ type: 'put', value }));
    const [initial, output, made] = [Buffer.of(1), Buffer.of(2), Buffer.of(4)];
    const texts = ['01', 'ab'];
    expect(snapshot.context).toStrictEqual({ initial, output, sent: value, made, texts });
    await expect(cluster.settled(logic.execute({ type: 'stack' }))).rejects.toThrow('of Stack');
  });

  it.each([Array, Map, Set, Date, Uint8Array])('if it extends %o', (Base) => {
    class Derived extends (Base as new () => object) {}
    expect(() => pack([new Derived()], 'v')).toThrow('v[0]: an object of Derived cannot');
  });

  it('except in a log of feature level 4, which stores the base class', () => {
    const log = new InstancesLog(upload);
    log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 4 }) });
    const command = { machine: 'm', key: 'k', event: pack({ type: 'put', value }, 'event') };
    expect(() => log.apply(command)).toThrow('$buffer is not a type tag');
    log.apply(withBufferPaths(command));
    expect(log.send({ type: 'stack' }).snapshot.context).toEqual({
      initial: { $bytes: 'AQ==' },
      sent: [{ $bytes: 'qw==' }, { $bytes: 'Aw==' }, { $object: { $buffer: 'text' } }],
      made: { $bytes: 'BA==' },
      texts: ['1', '171'],
      stack: [1],
    });
  });

  it('and a path to anything but bytes is ignored', () => {
    const command = { event: { a: 1 }, buffers: [7, ['__proto__'], ['event', 'a', 'b'], []] };
    expect(withBuffers(command)).toEqual(command);
  });
});
