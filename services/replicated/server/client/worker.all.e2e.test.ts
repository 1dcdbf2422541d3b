import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { context, propagation, trace } from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type AnyActorLogic,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  setup,
} from 'xstate';
import { createCluster } from '../../../../actors/cluster.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
import { replicate } from '../../replicate.js';
import { type ActivityCall, type ActivityOptions, activity } from '../../step/activity.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { serveMachines } from '../nodeServeMachines.js';
import { localServer, patient, stoppedLater } from '../testSupport/localServer.fixture.js';
import { startWorker } from './nodeWorker.js';

const machinesWith = (work: AnyActorLogic, onEntry = (): void => {}) => {
  const job = setup({ actors: { work } }).createMachine({
    context: { output: undefined as unknown },
    initial: 'idle',
    states: {
      idle: { on: { go: 'working' } },
      working: {
        entry: onEntry,
        invoke: {
          src: 'work',
          input: ({ self }: { self: unknown }) => ({ parent: self }),
          onDone: { target: 'done', actions: assign({ output: ({ event }) => event.output }) },
          onError: 'failed',
        },
        on: { cancel: 'idle', progress: { actions: assign({ output: 'half' }) } },
      },
      done: {},
      failed: {},
    },
  });
  const desk = createMachine({
    on: { order: { actions: sendToInstance('job', 'a', { type: 'go' }) } },
  });
  return replicate({ job, desk }, { effects: 'leader' });
};

/** Returns machines whose attempts the test ends. */
function manual(options?: ActivityOptions) {
  const calls: (ActivityCall<any> & Record<'resolve' | 'reject', (value: unknown) => void>)[] = [];
  const work = activity(
    (call) =>
      new Promise((resolve, reject) => {
        trace.getTracer('test').startSpan('bank').end();
        calls.push({ ...call, resolve, reject });
      }),
    options,
  );
  const call = (number: number) =>
    eventually(() => calls[number - 1] ?? expect.fail('no such call'));
  return { machines: machinesWith(work), calls, call };
}

const { machines: names } = manual();
const send = (to: ActorConnection, type: string, key = 'a') =>
  names.actor(to, 'job', key).execute({ type }, patient);
const reaches = (to: ActorConnection, fields: object) =>
  eventually(async () => expect(await names.actor(to, 'job', 'a').read()).toMatchObject(fields));
const clusterOf = async (stateMachine: typeof names, servers = 1) =>
  stoppedLater(await createCluster({ servers, stateMachine }));
const quiet = { drainMs: 0, leaseMs: 600_000, log: () => {} };

describe('an activity', () => {
  it('whose result cannot be stored fails its instance, and a retry does not run it', async () => {
    const { machines, call, calls } = manual();
    const cluster = await clusterOf(machines);
    await send(cluster, 'go');
    (await call(1)).resolve({ id: 7, response: new Response('paid') });
    const error = {
      code: 'ACTIVITY_OUTPUT',
      message: expect.stringContaining('.response: an object of'),
    };
    await reaches(cluster, { status: 'error', value: 'working', error });
    const { snapshot } = await machines.actor(cluster, 'job', 'a').retry(patient);
    expect(snapshot).toMatchObject({ value: 'done', context: { output: { id: 7 } } });
    expect(calls).toHaveLength(1);
  });

  it.each([activity, fromPromise, fromCallback])('has a clean context (%#)', async (create) => {
    const tenant = new AsyncLocalStorage<string>();
    onTestFinished(() => tenant.disable());
    const seen: unknown[] = [];
    const look = (): void => {
      seen.push(tenant.getStore());
      tenant.enterWith('another activity');
    };
    const machines = machinesWith((create as (run: unknown) => AnyActorLogic)(look), look);
    const cluster = await tenant.run('the first caller', () => clusterOf(machines));
    await Promise.all(['a', 'b'].map((key) => tenant.run(key, () => send(cluster, 'go', key))));
    await eventually(() => expect(seen).toHaveLength(4));
    expect(seen.filter(Boolean)).toEqual([]);
  });

  it('may end while its server stops, and no other begins meanwhile', async () => {
    const { machines, call, calls } = manual();
    const { server, options } = await localServer(machines, { drainMs: 600_000 });
    await send(server, 'go');
    const running = await call(1);
    const stopped = server.stop();
    await send(server, 'go', 'b');
    running.resolve('kept');
    await stopped;
    expect(calls).toHaveLength(1);
    const restarted = stoppedLater(await serveMachines(machines, { ...options, drainMs: 0 }));
    await reaches(restarted, { value: 'done', context: { output: 'kept' } });
    expect((await call(2)).attempt).toBe(1);
  });
});

describe('a worker', () => {
  it('retries, reports, is cancelled, and keeps its attempt when the leader stops', async () => {
    const options = { retry: { attempts: 2, delayMs: 1 }, workerOnly: true };
    const [onServers, { machines, call, calls }] = [manual(options), manual(options)];
    const cluster = await clusterOf(onServers.machines, 3);
    await send(cluster, 'go');
    const worker = stoppedLater(startWorker(machines, cluster, quiet));
    const aborted = once((await call(1)).signal, 'abort');
    await send(cluster, 'cancel');
    await aborted;

    await send(cluster, 'go');
    (await call(2)).reject(new Error('busy'));
    const last = await call(3);
    last.input.parent.send({ type: 'progress' });
    await reaches(cluster, { context: { output: 'half' } });
    await eventually(() => cluster.leader()!.stop());
    const admin = actorAdmin(cluster);
    await eventually(async () =>
      expect((await admin.machines()).workers).toEqual([
        { id: worker.id, running: 1, isLost: false },
      ]),
    );
    last.resolve('paid');
    await reaches(cluster, { value: 'done', context: { output: 'paid' } });
    expect([calls.length, last.attempt, onServers.calls]).toEqual([3, 2, []]);
  });

  it('that stops hands its attempt back, which is no interruption', async () => {
    const [onServers, onWorker] = [manual({ interruptionsMax: 1 }), manual()];
    const cluster = await clusterOf(onServers.machines);
    const worker = startWorker(onWorker.machines, cluster, quiet);
    await worker.ready;
    await send(cluster, 'go');
    const first = await onWorker.call(1);
    await worker.stop();
    expect(await onServers.call(1)).toMatchObject({ id: first.id, attempt: 2 });
    expect(first.signal.aborted).toBe(true);
  });

  it('that is cut off loses its attempt to another, and its outcome is ignored', async () => {
    const [onServers, lost, next] = [manual({ workerOnly: true }), manual(), manual()];
    const cluster = await clusterOf(onServers.machines);
    let outcomeCount = 0;
    // If the cut came later, a stall could end the short lease while the worker still hears of it.
    const isCutOff = () => lost.calls.length > 0;
    const connection: ActorConnection = {
      query: (query) => cluster.query(query),
      watch: (query) =>
        cluster.watch(query).then((it) => (isCutOff() ? new Promise(() => {}) : it)),
      async execute(command: any) {
        if (isCutOff() && command.duty === 'heartbeat') throw new Error('cut off');
        const result = await cluster.execute(command);
        if (command.duty === 'settle') outcomeCount++;
        return result;
      },
    };
    stoppedLater(startWorker(lost.machines, connection, { ...quiet, leaseMs: 300 }));
    await send(cluster, 'go');
    const first = await lost.call(1);
    stoppedLater(startWorker(next.machines, cluster, quiet));
    const second = await next.call(1);
    first.resolve('stale');
    await eventually(() => expect(outcomeCount).toBeGreaterThan(0));
    second.resolve('fresh');
    await reaches(cluster, { value: 'done', context: { output: 'fresh' } });
    expect([second.id, second.token > first.token]).toEqual([first.id, true]);
  });
});

describe('with the OpenTelemetry SDK', () => {
  it('one trace runs through a message, a failover and the attempts of a worker', async () => {
    const exporter = new InMemorySpanExporter();
    new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
    onTestFinished(() => [trace, context, propagation].forEach((api) => api.disable()));
    const options = { retry: { attempts: 2, delayMs: 1 } };
    const [onServers, onWorker] = [manual(options), manual(options)];
    // With long timeouts, a busy machine causes no other election.
    const settings = { electionTimeoutMinMs: 2_000, electionTimeoutMaxMs: 3_000 };
    const cluster = stoppedLater(
      await createCluster({ servers: 3, stateMachine: onServers.machines, settings }),
    );
    // A worker is ready once the log has reached the floor.
    const probe = startWorker(onWorker.machines, cluster, quiet);
    await probe.ready.then(() => probe.stop());
    const caller = await trace.getTracer('test').startActiveSpan('request', async (span) => {
      await names.actor(cluster, 'desk', 'front').execute({ type: 'order' }, patient);
      return span.spanContext();
    });
    await onServers.call(1);
    await send(cluster, 'progress');
    await stoppedLater(startWorker(onWorker.machines, cluster, quiet)).ready;
    await cluster.leader()!.stop();
    (await onWorker.call(1)).reject(new Error('busy'));
    (await onWorker.call(2)).resolve('paid');
    const childrenOf = (spanId: string) =>
      exporter.getFinishedSpans().filter((span) => span.parentSpanContext?.spanId === spanId);
    await eventually(() =>
      expect(childrenOf(caller.spanId).at(-1)!.name).toMatch(/^job xstate.done/u),
    );
    const rows = childrenOf(caller.spanId).map((span) => [
      span.name,
      span.attributes['raftchart.attempt'] ?? span.attributes['raftchart.cause'],
      span.status.message,
      childrenOf(span.spanContext().spanId).length,
    ]);
    expect(rows.slice(0, -1)).toEqual([
      ['desk order', 'event', undefined, 0],
      ['job go', 'message', undefined, 0],
      ['activity work', 1, 'this server lost leadership', 1],
      ['activity work', 2, 'busy', 1],
      ['activity work', 3, undefined, 1],
    ]);
    const traceIds = exporter.getFinishedSpans().map((span) => span.spanContext().traceId);
    expect(new Set(traceIds)).toEqual(new Set([caller.traceId]));
  });
});
