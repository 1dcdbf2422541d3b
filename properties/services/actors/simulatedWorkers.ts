/**
 * Runs the production workers in virtual time. While the clients send events, each worker now and
 * then crashes, freezes for longer than its lease, or stops cleanly. A new one replaces it.
 */
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { OfferedAttempt } from '../../../services/replicated/leader/activities/activityRun.js';
import type { WorkerPort } from '../../../services/replicated/leader/activities/groupWorker.js';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { GroupClient } from '../../../sim/groups/groupClients.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import { draw, purposes } from '../../../sim/random.js';
import { exactClock } from '../../../sim/time/exactClock.js';

export interface SimulatedWorkersOptions {
  readonly machines: Replicated<any>;
  readonly count: number;
  readonly seed: number;
  /** The virtual time after which no worker fails, in ms. */
  readonly faultsEndMs: number;
  readonly intercept: (attempt: OfferedAttempt, group: string) => boolean;
}

export const leaseMs = 800;
const drainMs = 200;
/** The simulated network has no long polls, so a watch is a query after this many ms. */
const pollMs = 60;
export const firstClientId = 20;

export function startWorkers(options: SimulatedWorkersOptions, context: WorkloadContext): void {
  const { machines, count, seed, faultsEndMs, intercept } = options;
  const { groups } = context;
  const base = exactClock(context.clock);
  const start = (slot: number, generation: number, client: GroupClient): void => {
    const choose = (purpose: number, below: number) =>
      draw(seed, purposes.activity, slot, generation, purpose) % below;
    /** The callbacks that wait for the end of a freeze. A crash is a freeze that never ends. */
    let held: (() => void)[] | undefined;
    const whenRunning = (run: () => void): void => {
      if (held === undefined) run();
      else held.push(run);
    };
    const clock: Clock = {
      monotonicMs: () => base.monotonicMs(),
      wallMs: () => base.wallMs(),
      defer: (run) => base.defer(() => whenRunning(run)),
      schedule(ms, run) {
        let isCancelled = false;
        base.schedule(ms, () => whenRunning(() => isCancelled || run()));
        return () => void (isCancelled = true);
      },
    };
    const workers = [...groups.keys()].map((group) => {
      const send = (kind: 'command' | 'query', request: object, done: (result: any) => void) =>
        void client.send(group, kind, request, (outcome) =>
          clock.defer(() =>
            done(outcome.type === 'done' ? jsonCodec.decode(outcome.bytes) : undefined),
          ),
        );
      const port: WorkerPort = {
        execute: (command, done) => send('command', command, done),
        watch(query, done) {
          let isCancelled = false;
          clock.schedule(pollMs, () =>
            send('query', query, (changes) => isCancelled || done(changes)),
          );
          return () => void (isCancelled = true);
        },
      };
      const settings = {
        worker: `w${slot + 1}.${generation}`,
        concurrency: 4,
        leaseMs,
        clock,
        port,
      };
      return machines.createWorker({
        ...settings,
        intercept: (attempt) => intercept(attempt, group),
      });
    });
    const retire = (): void => {
      for (const worker of workers) {
        worker.drain(() => {});
        clock.schedule(drainMs, () => worker.leave(() => {}));
      }
    };
    const thaw = (): void => {
      const callbacks = held!;
      held = undefined;
      for (const run of callbacks) run();
      retire();
    };
    const lifetimeMs = 500 + choose(0, 3_000);
    if (context.clock.nowMs + lifetimeMs >= faultsEndMs) return;
    base.schedule(lifetimeMs, () => {
      const fault = (['crash', 'freeze', 'stop'] as const)[choose(1, 3)];
      context.tracer.timeline.begin('workerFault', { worker: `w${slot + 1}.${generation}` });
      if (fault === 'stop') retire();
      else held = [];
      if (fault === 'freeze') base.schedule(leaseMs + choose(2, leaseMs), thaw);
      base.schedule(choose(3, 2 * leaseMs), () => start(slot, generation + 1, client));
    });
  };
  const colocatedWith = groups.values().next().value?.servers.length;
  for (let slot = 0; slot < count; slot++) {
    const client = new GroupClient({
      client: firstClientId + slot,
      groups,
      colocatedWith,
      clock: base,
      timeoutMs: leaseMs,
    });
    start(slot, 1, client);
  }
}
