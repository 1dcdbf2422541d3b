/** The system under test (SUT) of a model-based test. */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  SnapshotFrom,
} from 'xstate';
import type { RaftError } from '../../actors/raftError.js';
import { type AfterEventType, afterEventType } from '../../machines/xstate/xstateInternals.js';
import type { DoubtOptions, Doubts } from '../../properties/search/doubts.js';
import { messageOf } from './formatState.js';
import type { ModelState } from './model/model.js';

/**
 * Every event of a test: the machine's own, and those of timers, waits, actors and child machines.
 * Declare the parameter of `send` with this type to tell them apart.
 */
export type TestEvent<M extends AnyStateMachine> =
  | EventFromLogic<M>
  | { readonly type: AfterEventType; readonly ms?: number }
  | {
      readonly type: `xstate.done.actor.${string}`;
      readonly output?: unknown;
      readonly isStale?: boolean;
    }
  | {
      readonly type: `xstate.error.actor.${string}`;
      readonly error?: unknown;
      readonly isStale?: boolean;
    }
  | { readonly type: `xstate.snapshot.${string}`; readonly snapshot?: unknown }
  | { readonly type: 'raftchart.toChild'; readonly child: string; readonly event: EventObject };

/**
 * The event that only lets time pass. It looks like a timer's event, so a system that advances its
 * clock for timer events needs no extra code for it.
 */
export const waitEvent: EventObject = { type: afterEventType('wait', 0) };

/** Returns a wait as an entry of the list that `testEvents` replays. */
export function waitOf(ms: number): EventObject {
  return { ...waitEvent, ms } as EventObject;
}

/** What the function that creates a system under test gets. */
export interface SutTools {
  /**
   * Returns a promise for the result of the chart's actor `id`. The test settles it just before it
   * calls `send` with that result: in time, late, after a newer request, or with an error.
   */
  request<Output = any>(this: void, id: string): Promise<Output>;
}

/** The system under test, one per path. Its methods are awaited, and an error fails the path. */
export interface Sut<M extends AnyStateMachine> {
  /**
   * Advances the system's time by `afterMs`, and then performs `event`. For a timer's event, such
   * as `xstate.after.1000.order.placed`, only advance the time. Do the same for the event
   * `xstate.after.0.wait`, which is a plain wait during which no timer should fire. For an event
   * that the machine ignores, it may reject as `execute` does, with the reason `unhandled`.
   */
  send(event: EventFromLogic<M>, time: { readonly afterMs: number }): unknown;
  /**
   * Compares the system with the machine's current state. If they differ, throw or return false.
   */
  check(expected: SnapshotFrom<M>): unknown;
  /** If set, the `meta.test` of each active state is called with this value and the snapshot. */
  readonly testContext?: unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
}

/** A system as `adaptSystem` presents it. `next` is the machine's state after the event. */
export interface AnySut extends Omit<Sut<AnyStateMachine>, 'send'> {
  send(
    event: EventObject,
    time: { readonly afterMs: number },
    next: AnyMachineSnapshot,
    isLate?: boolean,
  ): unknown;
  /** Receives the doubts of the path. */
  readonly doubts: Doubts;
  /** Whether the test itself settles the request that `result` ends. */
  settles(result: EventObject): boolean;
  /** Returns how often the system has called `request` with each id. */
  requestCounts(): readonly (readonly [id: string, count: number])[];
  /** Whether the system is known to have no way to let time pass. */
  readonly lacksClock?: boolean;
}

export interface RunOptions extends DoubtOptions {
  /** Ends the test: the current system stops, and the test rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Runs one path on `sut`, and then stops it. An error of `stop` never replaces a failure. */
export async function runAndStop<T>(
  sut: AnySut,
  { signal }: RunOptions,
  run: (sut: AnySut) => Promise<T>,
): Promise<T> {
  let result: T;
  try {
    result = await run(signal === undefined ? sut : abortable(sut, signal));
    signal?.throwIfAborted();
  } catch (error) {
    try {
      await sut.stop?.();
    } catch (stopError) {
      if (error instanceof Error && error !== signal?.reason)
        error.message += `\nstop also failed: ${messageOf(stopError)}`;
    }
    signal?.throwIfAborted();
    throw error;
  }
  await sut.stop?.();
  return result;
}

/** Wraps a system so that its calls fail once `signal` aborts, even a call that is pending. */
function abortable(sut: AnySut, signal: AbortSignal): AnySut {
  const call = (method: () => unknown): unknown => {
    signal.throwIfAborted();
    const result = method();
    if (!isThenable(result)) return result;
    return new Promise((resolve, reject) => {
      const abort = () => reject(signal.reason);
      if (signal.aborted) abort();
      signal.addEventListener('abort', abort);
      void Promise.resolve(result)
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', abort));
    });
  };
  return {
    ...sut,
    send: (event, time, next, isLate) => call(() => sut.send(event, time, next, isLate)),
    check: (expected) => call(() => sut.check(expected)),
  };
}

/**
 * Returns the result of a system's `send` for a step of the model. A replicated instance rejects an
 * event that no transition takes, and so agrees with a model that takes none either.
 */
export function allowUnhandled(sent: unknown, { lines }: Pick<ModelState, 'lines'>): unknown {
  if (lines.length > 0 || !isThenable(sent)) return sent;
  return Promise.resolve(sent).catch((error: unknown) => {
    const { code, reason } = Object(error) as Partial<RaftError>;
    if (code !== 'RAFT_APPLY_THREW' || reason !== 'unhandled') throw error;
  });
}

export function isThenable(value: unknown): boolean {
  return typeof (Object(value) as { then?: unknown }).then === 'function';
}

/** Calls `send` without the warning that XState prints if a finished actor is sent `event`. */
export function withoutStoppedWarning(event: EventObject, send: () => unknown): unknown {
  const { warn } = console;
  console.warn = (...parts: unknown[]) => {
    if (!String(parts[0]).includes(`"${event.type}" was sent to stopped`))
      warn.apply(console, parts);
  };
  try {
    return send();
  } finally {
    console.warn = warn;
  }
}
