/**
 * Keeps an unexpected exception in request routing from crashing the process.
 *
 * The routing's queues are shared by all connections, so an exception may leave them inconsistent,
 * for example with a slot that stays busy. The supervisor therefore replaces the routing. New
 * requests wait while the pending ones finish. A request that is still pending after `graceMs` was
 * interrupted by the exception. It fails with that error, which closes its connection.
 */
import { SequenceMap } from '../../../actors/pending/sequenceMap.js';
import type { Backpressure } from '../../../actors/routing/queryEvaluator.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import type { OnOutcome, PortOutcome } from '../../platform/redis/commandPort.js';

/** How long pending requests may take to finish after an exception, in ms. */
const graceMs = 1_000;

export interface RoutingEnvironment {
  readonly clock: Clock;
  readonly access: (group: string) => GroupAccess;
}

/** The environment of a supervised routing. Its clock and groups catch their callbacks' errors. */
export interface SupervisedEnvironment extends RoutingEnvironment {
  /** Like `access`, for the hot path. The caller must pass each callback through `guard`. */
  readonly unguardedAccess: RoutingEnvironment['access'];
  /** Wraps a callback, so that its exception starts a recovery, and a replacement silences it. */
  readonly guard: (done: OnOutcome) => OnOutcome;
}

/** A method of the routing that starts a request, and calls `done` once. */
type StartRequest<R> = (request: R, done: OnOutcome, whenWritable?: Backpressure) => void;

interface Recovery {
  readonly error: unknown;
  /** Whether the error has already been reported, as the outcome of a request. */
  readonly isReported: boolean;
  readonly cancelTimer: Cancel;
  /** Starts the requests that have arrived since the exception. */
  readonly waiting: (() => void)[];
}

export class RoutingSupervisor<T extends Record<keyof T, StartRequest<never>>> {
  /** Called with an exception that did not make any request fail, and would otherwise go unseen. */
  onError: (error: unknown) => void = () => {};
  readonly #environment: RoutingEnvironment;
  readonly #create: (environment: SupervisedEnvironment) => T;
  #routing: T;
  /** Incremented each time the routing is replaced, so that stale callbacks can be ignored. */
  #generation = 0;
  readonly #pending = new SequenceMap<OnOutcome>();
  #lastId = 0;
  #recovery: Recovery | undefined;

  /** `create` builds the router, which may use only the groups and clock of `environment`. */
  constructor(environment: RoutingEnvironment, create: (environment: SupervisedEnvironment) => T) {
    this.#environment = environment;
    this.#create = create;
    this.#routing = this.#createRouting();
  }

  /** Starts a request with a method of the routing. Calls `done` once, even if that throws. */
  run<K extends keyof T>(
    method: K,
    request: Parameters<T[K]>[0],
    done: OnOutcome,
    whenWritable?: Backpressure,
  ): void {
    if (this.#recovery !== undefined) {
      // A closure here would make every call allocate a scope for the arguments.
      this.#recovery.waiting.push(this.run.bind(this, method, request, done, whenWritable));
      return;
    }
    const id = ++this.#lastId;
    this.#pending.set(id, done);
    try {
      this.#routing[method](request, (outcome) => this.#settle(id, outcome), whenWritable);
    } catch (error) {
      this.#beginRecovery(error, true);
      this.#settle(id, errorOutcome(error));
    }
  }

  #settle(id: number, outcome: PortOutcome): void {
    this.#pending.take(id)?.(outcome);
    const recovery = this.#recovery;
    if (recovery !== undefined && this.#pending.size === 0)
      this.#environment.clock.defer(() => this.#replaceRouting(recovery));
  }

  #beginRecovery(error: unknown, isReported = false): void {
    if (this.#recovery !== undefined) return;
    const cancelTimer = this.#environment.clock.schedule(graceMs, () =>
      this.#replaceRouting(recovery),
    );
    const recovery: Recovery = { error, isReported, cancelTimer, waiting: [] };
    this.#recovery = recovery;
  }

  #replaceRouting(recovery: Recovery): void {
    if (this.#recovery !== recovery) return;
    recovery.cancelTimer();
    this.#generation++;
    const interrupted = this.#pending.takeAll();
    if (interrupted.length === 0 && !recovery.isReported) this.onError(recovery.error);
    for (const done of interrupted) done(errorOutcome(recovery.error));
    this.#routing = this.#createRouting();
    this.#recovery = undefined;
    for (const start of recovery.waiting) start();
  }

  #createRouting(): T {
    const { clock, access } = this.#environment;
    const generation = this.#generation;
    const guard =
      <A = void>(callback: (argument: A) => void) =>
      (argument: A) => {
        if (generation !== this.#generation) return;
        try {
          callback(argument);
        } catch (error) {
          this.#beginRecovery(error);
        }
      };
    const guardedAccess = new WeakMap<GroupAccess, GroupAccess>();
    const guardAccess = (group: GroupAccess): GroupAccess => ({
      execute: (command, done) => group.execute(command, guard(done)),
      query: (query, done, whenWritable) => group.query(query, guard(done), whenWritable),
      ...(group.peek && { peek: group.peek.bind(group) }),
      ...(group.flush && { flush: group.flush.bind(group) }),
    });
    return this.#create({
      guard,
      unguardedAccess: access,
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.wallMs(),
        schedule: (ms, run) => clock.schedule(ms, guard(run)),
        defer: (run) => clock.defer(guard(run)),
      },
      access(name) {
        const group = access(name);
        return guardedAccess.get(group) ?? guardedAccess.set(group, guardAccess(group)).get(group)!;
      },
    });
  }
}

function errorOutcome(error: unknown): PortOutcome {
  return { type: 'unknown', reason: 'the routing failed', error: error ?? new Error('no cause') };
}
