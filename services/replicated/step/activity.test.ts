import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type AnyActorLogic, type AnyStateMachine, createActor, createMachine } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { type ReplicateOptions, replicate } from '../replicate.js';
import { startWorker } from '../server/client/nodeWorker.js';
import { activity, type InstanceCall } from './activity.js';

function invoking(src: AnyActorLogic, id = 'chart'): AnyStateMachine {
  return createMachine({
    id,
    initial: 'charging',
    states: {
      charging: { invoke: { src, onDone: 'paid', onError: 'declined' } },
      paid: { type: 'final' },
      declined: { type: 'final' },
    },
  });
}

describe.each(['the leader', 'a worker'])('an activity on %s', (place) => {
  const workerOnly = place === 'a worker';

  /** Runs the order `eu/7` to its end, and returns its state. */
  async function run(order: AnyStateMachine, options: ReplicateOptions<any>): Promise<unknown> {
    const machines = replicate({ order }, options);
    const cluster = await createCluster({ servers: 1, stateMachine: machines });
    const worker = workerOnly ? startWorker(machines, cluster, { log() {} }) : undefined;
    onTestFinished(async () => {
      await worker?.stop();
      await cluster.stop();
    });
    const logic = machines.actor(cluster, 'order', 'eu/7');
    await logic.start();
    await eventually(async () => expect((await logic.read()).status).toBe('done'));
    return (await logic.read()).value;
  }

  it('learns its instance, even inside a child of a renamed machine', slow, async () => {
    const calls: InstanceCall[] = [];
    const charge = activity(async (call) => calls.push(call), { workerOnly });
    await run(invoking(invoking(charge)), { storedAs: { order: 'purchase' } });
    const [call] = calls as [InstanceCall];
    expect([call.machine, call.key, call.id.length]).toEqual(['order', 'eu/7', 33]);
    expect(Object.keys(call).sort()).toEqual(['attempt', 'id', 'input', 'signal', 'token']);
  });

  it.each([
    [2, 'paid'],
    [9, 'declined'],
  ])('that fails %i times is retried if `when` throws', slow, async (failureCount, state) => {
    const when = (error: any): boolean => error.response.status !== 402;
    const work = vi.fn(async ({ attempt }: InstanceCall) => {
      if (attempt <= failureCount) throw new Error('socket hang up');
    });
    const charge = activity(work, { workerOnly, retry: { attempts: 3, delayMs: 1, when } });
    const onActionError = vi.fn();
    expect(await run(invoking(charge), { onActionError })).toBe(state);
    expect(work).toHaveBeenCalledTimes(3);
    const report = [
      { message: expect.stringMatching(/^retry\.when .*'status'/u), cause: expect.any(TypeError) },
      { machine: 'order', key: 'eu/7' },
    ];
    expect(onActionError.mock.calls).toMatchObject([report, report]);
  });
});

it('outside a cluster, the root actor stands for the instance', () => {
  const names: string[] = [];
  const charge = activity(async ({ machine, key }) => names.push(machine, key));
  createActor(invoking(invoking(charge), 'order'), { id: '7' }).start();
  createActor(charge, { id: 'alone' }).start();
  expect(names).toEqual(['order', '7', '', 'alone']);
});
