/**
 * The parts of `result` that native clients and the web client share.
 *
 * A wait begins at a version at which the instance is known to be active, and settles with the
 * first *end* after it: a change that leaves the instance final, failed or removed. That version
 * comes from a linearizable read, or from the `start` just before the call. A server stays silent
 * until it has passed the version, so one that lags cannot report an earlier instance or failure.
 */
import type { AnyMachineSnapshot } from 'xstate';
import { Deadline } from '../../../actors/client/deadline.js';
import { errorMessageOf, RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { checkCallOptions } from './checkOptions.js';

/** The options of `result`. Neither has any effect on the instance. */
export interface ResultOptions {
  /** How long to wait before rejecting with RAFT_TIMEOUT, in ms. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Whether a state ends a wait. Undefined stands for an instance that does not exist. */
export function isEnd(state: { readonly status: string } | undefined): boolean {
  return state?.status !== 'active';
}

/** The state of an instance at one version. */
interface VersionedSnapshot {
  readonly version: number;
  readonly snapshot: AnyMachineSnapshot;
}

/**
 * Resolves with the state at the first end after a version, or from the present on if that is
 * undefined. It resolves with undefined if the instance does not exist.
 */
type WaitForEnd = (
  after: number | undefined,
  signal: AbortSignal,
) => Promise<AnyMachineSnapshot | undefined>;

/** Reads the instance like `read`, which rejects with the reason `ended` for a used key. */
type Read = (signal: AbortSignal) => Promise<unknown>;

/** Serves the calls of `result` on one actor logic. */
export class ResultCalls {
  readonly #address: string;
  readonly #clock: Clock;
  readonly #waitForEnd: WaitForEnd;
  readonly #read: Read;
  #started: VersionedSnapshot | undefined;

  constructor(address: string, clock: Clock, waitForEnd: WaitForEnd, read: Read) {
    this.#address = address;
    this.#clock = clock;
    this.#waitForEnd = waitForEnd;
    this.#read = read;
  }

  /**
   * Lets the calls in this event-loop tick continue from the result of a `start`. By a later tick,
   * the caller may have learned that another instance has taken the key.
   */
  onStarted(started: VersionedSnapshot): void {
    this.#started = started;
    this.#clock.defer(() => this.forgetStart());
  }

  forgetStart(): void {
    this.#started = undefined;
  }

  async call(options: ResultOptions | undefined): Promise<AnyMachineSnapshot> {
    if (typeof options === 'number')
      throw new TypeError('result takes an object of options, such as { timeoutMs: 5000 }');
    checkCallOptions('result', options);
    const { timeoutMs = Infinity, signal } = options ?? {};
    if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
      throw new RangeError(`timeoutMs: ${timeoutMs} is not a positive number`);
    signal?.throwIfAborted();
    const snapshot = await this.#endWithin(new Deadline(this.#clock, options));
    if (snapshot === undefined) throw rejection('missing', `${this.#address} does not exist`);
    if (snapshot.status !== 'error') return snapshot;
    const [summary, detail] = [`${this.#address} has failed`, errorMessageOf(snapshot.error)];
    // A web handler replaces the error with that summary, unless the app explains it.
    throw rejection(
      'failed',
      detail === summary ? summary : `${summary}: ${detail}`,
      snapshot.error,
    );
  }

  async #endWithin(deadline: Deadline): Promise<AnyMachineSnapshot | undefined> {
    const started = this.#started;
    if (started?.snapshot.status === 'done') return started.snapshot;
    const after = isEnd(started?.snapshot) ? undefined : started!.version;
    const controller = new AbortController();
    try {
      return await deadline.wait(this.#end(after, controller.signal));
    } catch (error) {
      controller.abort(error);
      throw error;
    }
  }

  /** Rejects for a used key, because `missing` would tell the caller that the work never began. */
  async #end(after: number | undefined, signal: AbortSignal): ReturnType<WaitForEnd> {
    const snapshot = await this.#waitForEnd(after, signal);
    if (snapshot !== undefined) return snapshot;
    try {
      await this.#read(signal);
    } catch (error) {
      if (!(error instanceof RaftError && error.reason === 'missing')) throw error;
    }
    return undefined;
  }
}

function rejection(reason: 'missing' | 'failed', message: string, cause?: unknown): RaftError {
  const error = new RaftError('RAFT_APPLY_THREW', 'notDone', message, { cause });
  return Object.assign(error, { origin: 'library', reason });
}
