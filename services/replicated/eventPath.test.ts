import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createCluster } from '../../actors/cluster.js';
import { eventually } from '../../testSupport/eventually.js';
import { replicate } from './replicate.js';
import { activity } from './step/activity.js';
import { sendToInstance } from './step/messages/sendToInstance.js';

it("a machine's assign runs at most 35 frames deep, outside the legacy code", async () => {
  const { stackTraceLimit } = Error;
  onTestFinished(() => void Object.assign(Error, { stackTraceLimit }));
  Error.stackTraceLimit = 100;
  const stacks: string[] = [];
  const actions = assign(() => ({ count: stacks.push(new Error('here').stack!) }));
  const m = createMachine({
    entry: sendToInstance('other', 'k', { type: 'go' }),
    after: { 1: { actions } },
    invoke: { src: activity(async () => {}), onDone: { actions } },
    on: { go: { actions } },
  });
  const machines = replicate({ m, other: createMachine({ on: { go: { actions } } }) });
  const cluster = await createCluster({ servers: 3, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  for (const id of [undefined, 'a']) {
    const go = (key: string) => machines.actor(cluster, 'm', key).execute({ type: 'go' }, { id });
    await go('alone');
    await Promise.all(['in', 'one', 'batch'].map(go));
  }
  await eventually(() => expect(stacks.length).toBeGreaterThanOrEqual(20));
  for (const stack of stacks) {
    // Node adds this frame once any test of the process has enabled async hooks.
    const frames = stack.split('\n').filter((line) => !line.includes('callbackTrampoline'));
    expect(frames.length - 1, stack).toBeLessThanOrEqual(35);
    expect(stack).not.toMatch(/legacy|Applier/u);
  }
});
