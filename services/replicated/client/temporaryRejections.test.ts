import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { encodeVersions } from '../model/semanticsVersions.js';
import type { SendResult } from '../model/state/instanceCommand.js';
import { messageLimits } from '../model/state/outbox.js';
import { replicate } from '../replicate.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';

let isBroken = false;
const check: any = assign(() => {
  if (isBroken) throw new Error('no');
  return {};
});
const counter = createMachine({
  context: ({ input }: any) => ({ count: input.counts.length }),
  initial: 'idle',
  on: {
    add: { actions: [check, assign({ count: ({ context }) => context.count + 1 })] },
    arm: '.armed',
    tell: { actions: sendToInstance('m', 'other', { type: 'add' }) },
  },
  states: { idle: {}, armed: { after: { 0: { target: 'idle', actions: check } } } },
});
const start = { input: { counts: [] } };
const [add, arm] = [{ type: 'add' }, { type: 'arm' }];

describe('an event with an id', () => {
  const send = (log: InstancesLog, events: object[], fields = {}) => {
    const command = { duty: 'send', machine: 'm', key: 'k', events, id: 'e1', ...fields };
    return log.apply(command) as unknown as SendResult;
  };

  it('is applied once when it is resent after a temporary rejection', slow, async () => {
    const machines = replicate({ m: counter });
    const cluster = createTestCluster({ stateMachine: machines });
    onTestFinished(() => cluster.stop());
    const logic = machines.actor(cluster, 'm', 'k');
    const execute = (id?: string) => cluster.settled(logic.execute(add, { id }));
    const temporary = { code: 'RAFT_APPLY_THREW', outcome: 'notDone' };
    await expect(execute('e1')).rejects.toMatchObject(temporary);
    await cluster.settled(logic.start(start));
    isBroken = true;
    await expect(execute('e2')).rejects.toMatchObject({ message: 'no', outcome: 'done' });
    await cluster.settled(logic.execute(arm));
    await expect(execute('e1')).rejects.toMatchObject(temporary);
    await expect(execute()).rejects.toMatchObject(temporary);
    isBroken = false;
    await cluster.settled(logic.retry());
    await expect(execute('e2')).rejects.toMatchObject({ message: 'no', outcome: 'done' });
    await execute('e1');
    expect((await execute('e1')).snapshot?.context).toEqual({ count: 1 });
  });

  it('keeps a temporary rejection in a log of feature level 4', () => {
    const log = new InstancesLog(counter);
    log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 4 }) });
    send(log, [add]);
    send(log, [], { id: 'start', start });
    expect(send(log, [add])).toMatchObject({
      duplicate: true,
      snapshot: { context: { count: 0 } },
    });
  });

  it('is not applied again when the rest of its command is, also after a move', () => {
    const log = new InstancesLog(counter).adoptNewestSemantics();
    const events = [add, { type: 'tell' }];
    const usualLimits = { ...messageLimits };
    onTestFinished(() => void Object.assign(messageLimits, usualLimits));
    Object.assign(messageLimits, { outboxLengthMax: 0, reservedLengthPerShard: 0 });
    const waiting = [{ handled: true }, { error: expect.stringContaining('try again later') }];
    expect(send(log, events, { start }).outcomes).toEqual(waiting);
    Object.assign(messageLimits, usualLimits);
    const outcomes = [{ handled: true }, { handled: true }];
    const applied = { outcomes, created: true, snapshot: { context: { count: 1 } } };
    expect(send(log, events, { start })).toMatchObject(applied);
    const other = new InstancesLog(counter);
    other.instances.take(log.instances.give({ first: 0, last: 255 }, undefined, 1e6).piece, 1);
    expect(send(other, events, { start })).toMatchObject({ ...applied, duplicate: true });
  });
});
