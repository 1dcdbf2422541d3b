/** `startWorker`: the library form of `raftchart worker`. It keeps a `GroupWorker` per group. */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import process from 'node:process';
import { oneLine } from '../../../../actors/basics/sanitizeText.js';
import { urgentCall } from '../../../../actors/client/asyncClient.js';
import { type Clock, systemClock } from '../../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../../actors/time/retry.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { EventLogger } from '../../../platform/operations/monitoring/eventLogging.js';
import {
  type MonitoringHandler,
  workerMonitoring,
} from '../../../platform/operations/monitoring/nodeMonitoringHandler.js';
import type { ActorConnection } from '../../client/followChanges.js';
import type { GroupWorker, WorkerPort } from '../../leader/activities/groupWorker.js';
import { Diagnostics } from '../../leader/diagnostics.js';
import { callListener } from '../../model/callListener.js';
import { type ClaimChanges, workerLimits } from '../../model/workerProtocol.js';
import type { Replicated } from '../../replicate.js';

/** The options of {@link startWorker}. */
export interface ActivityWorkerOptions {
  /** The most attempts that the worker runs at a time for each group. Default: 64. */
  readonly concurrency?: number | undefined;
  /**
   * After this many ms without a heartbeat, other workers take the attempts over. It must exceed
   * the longest time for which activities block the event loop. Default: 15,000.
   */
  readonly leaseMs?: number | undefined;
  /** How long `stop` waits for running attempts, in ms. Default: 5,000. */
  readonly drainMs?: number | undefined;
  /** Receives a line about failed attempts or requests. Default: `console.error`. */
  readonly log?: ((line: string) => void) | undefined;
  /** @internal The wall time at which the machines were loaded. Default: that of the call. */
  readonly startedAtMs?: number | undefined;
}

/** A running worker. */
export interface ActivityWorker extends AsyncDisposable {
  /** The name under which the console shows the worker. */
  readonly id: string;
  /** Resolves once every group knows the worker. */
  readonly ready: Promise<void>;
  /** Serves the worker's `/live`, `/ready` and `/metrics` in your HTTP server. */
  readonly monitoring: Omit<MonitoringHandler, 'drain' | 'close'>;
  /** Gives running attempts `drainMs` to end, and hands the others back. Idempotent. */
  stop(): Promise<void>;
}

const knownOptions: KnownOptions<ActivityWorkerOptions> = {
  concurrency: true,
  leaseMs: true,
  drainMs: true,
  log: true,
  startedAtMs: true,
};

/**
 * Runs the activities of the machines in this process, for all groups behind a connection. While a
 * worker is connected, the leaders run none themselves.
 *
 * @example
 * ```ts
 * import { activity, createCluster, replicate } from 'raftchart';
 * import { startWorker } from 'raftchart/node';
 * import { setup } from 'xstate';
 *
 * const render = activity(async () => console.log('rendered'), { workerOnly: true }); // rendered
 * const report = setup({ actors: { render } }).createMachine({
 *   initial: 'busy',
 *   states: { busy: { invoke: { src: 'render', onDone: 'ready' } }, ready: { type: 'final' } },
 * });
 * const machines = replicate({ report });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const worker = startWorker(machines, cluster); // Or pass the result of `connect`.
 * const may = machines.actor(cluster, 'report', 'may');
 * await may.start();
 * await may.result();
 * await worker.stop();
 * await cluster.stop();
 * ```
 */
export function startWorker(
  machines: Replicated<any>,
  connection: ActorConnection,
  options: ActivityWorkerOptions = {},
): ActivityWorker {
  assertKnownOptions('startWorker', options, knownOptions);
  if (typeof machines?.createWorker !== 'function')
    throw new TypeError('expected the result of replicate()');
  if (typeof connection?.watch !== 'function')
    throw new TypeError('expected a connection, such as the awaited result of connect()');
  const { concurrency, leaseMs, drainMs } = validateWorkerOptions(options);
  const log = (line: string): void =>
    callListener(
      () => (options.log ?? console.error)(oneLine(line, 2_000)),
      (error) => console.error('The log of a worker threw:', error),
    );
  const clock = connection.clock ?? systemClock();
  const id = `${hostname().slice(0, 64)}-${process.pid}-${randomUUID().slice(0, 8)}`;
  const logger = new EventLogger(() => clock.monotonicMs(), log);
  const workers = new Map<ActorConnection, GroupWorker>();
  const [diagnostics, { startedAtMs = clock.wallMs() }] = [new Diagnostics(), options];
  const respondedMs = new WeakMap<ActorConnection, number>();
  const stopping = new AbortController();
  const { promise: ready, resolve: onReady } = Promise.withResolvers<void>();
  const join = (group: ActorConnection): GroupWorker => {
    const port = portOf(group, log, () => {
      respondedMs.set(group, clock.monotonicMs());
      if ([...workers.keys()].every((other) => respondedMs.has(other))) onReady();
    });
    const settings = { worker: id, concurrency, leaseMs, startedAtMs, clock, port };
    return machines.createWorker(settings, (warning) => logger.onEvent(warning), diagnostics);
  };
  const notReady = (): string | undefined => {
    if (stopping.signal.aborted) return 'is stopping';
    if (workers.size === 0) return 'is starting';
    const oldestMs = clock.monotonicMs() - leaseMs;
    const silent = [...workers.keys()].filter(
      (it) => (respondedMs.get(it) ?? oldestMs) <= oldestMs,
    );
    if (silent.length === 0) return undefined;
    return `has no response from ${silent.length} of ${workers.size} groups`;
  };
  const monitoring = workerMonitoring(() => ({
    ...diagnostics.attemptStatistics(),
    notReady: notReady(),
    slots: concurrency * workers.size,
    running: [...workers.values()].reduce((sum, { attemptCount }) => sum + attemptCount, 0),
  }));
  const run = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      const groups = ((await connection.connections?.()) ?? [connection]) as ActorConnection[];
      for (const [group, worker] of workers)
        if (!groups.includes(group) && workers.delete(group)) worker.stop();
      for (const group of groups) if (!workers.has(group)) workers.set(group, join(group));
      await sleep(clock, backoffMs('progress'), stopping.signal);
    }
    await Promise.all([...workers.values()].map((worker) => retire(worker, clock, drainMs)));
  };
  const stopped = run();
  const stop = (): Promise<void> => {
    stopping.abort();
    return stopped;
  };
  return { id, ready, monitoring, stop, [Symbol.asyncDispose]: stop };
}

/** Returns the numeric options with their defaults. Throws a RangeError for an invalid one. */
export function validateWorkerOptions(options: ActivityWorkerOptions) {
  const { concurrency = 64, leaseMs = workerLimits.leaseMsDefault, drainMs = 5_000 } = options;
  const ranges = [
    ['concurrency', concurrency, 1, workerLimits.concurrencyMax],
    ['leaseMs', leaseMs, workerLimits.leaseMsMin, workerLimits.leaseMsMax],
    ['drainMs', drainMs, 0, 2 ** 31 - 1],
  ] as const;
  for (const [name, value, min, max] of ranges) {
    if (!Number.isInteger(value) || value < min || value > max)
      throw new RangeError(`${name}: ${value} is not an integer from ${min} to ${max}`);
  }
  return { concurrency, leaseMs, drainMs };
}

async function retire(worker: GroupWorker, clock: Clock, drainMs: number): Promise<void> {
  await sleep(clock, drainMs, undefined, (wake) => worker.drain(wake));
  await new Promise<void>((resolve) => worker.leave(resolve));
}

/** Logs the first of consecutive failures. */
function portOf(
  group: ActorConnection,
  log: (line: string) => void,
  onResult: () => void,
): WorkerPort {
  let isFailing = false;
  return {
    execute(command, done) {
      group.execute(command as never, urgentCall).then(
        (result) => {
          isFailing = false;
          onResult();
          done(result);
        },
        ({ message }: Error) => {
          const reason = message.replace(
            /^invalid system command.*/su,
            'workers need servers of raftchart 0.5',
          );
          if (!isFailing) log(`a request of this worker failed, and is repeated: ${reason}`);
          isFailing = true;
          done(undefined);
        },
      );
    },
    watch(query, done) {
      const controller = new AbortController();
      const { signal } = controller;
      void group
        .watch(query as never, { signal })
        .catch(() => undefined)
        .then((changes) => signal.aborted || done(changes as ClaimChanges | undefined));
      return () => controller.abort();
    },
  };
}
