/**
 * What the fronts of the recipes have in common: a clock and chance of their own, names for claims,
 * and patience with what may be asked again.
 */
import { type AnyStateMachine, createActor, type SnapshotFrom } from 'xstate';
import type { CallOptions } from '../../actors/client/promisingClient.js';
import { RaftError } from '../../actors/raftError.js';
import { type Random, systemRandom } from '../../actors/random.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';

export interface OwnerOptions {
  /** Ends the waiting: what was asked for rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** The machine's. */
  readonly clock?: Clock | undefined;
  /** The machine's. */
  readonly random?: Random | undefined;
}

/** Who could not be reached is asked again after so long, ms. */
const againMs = 100;

/** One front at work. */
export class Owner {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
  /** Its own, and of nobody else: not of an earlier run of the same program either. */
  readonly claim: string;

  constructor({ clock = systemClock(), random = systemRandom(), signal }: OwnerOptions) {
    this.clock = clock;
    this.signal = signal;
    const parts = Array.from({ length: 4 }, () => random.integer(2 ** 32, 'claim'));
    this.claim = parts.map((part) => part.toString(16).padStart(8, '0')).join('');
  }

  /**
   * Sends an event that does nothing more when it comes twice, until it is known to have come.
   * Answers what it has made of the instance, and when it was sent, by the owner's steady clock.
   * What was answered later than `withinMs` is asked again: what rests on it may be over. Where it
   * `isWhole`, a call under way is not given up when the signal aborts: who would not know what it
   * has could not give it back.
   */
  async insist<M extends AnyStateMachine>(
    logic: ReplicatedLogic<M>,
    event: Parameters<ReplicatedLogic<M>['execute']>[0],
    options: { readonly withinMs?: number; readonly isWhole?: boolean } = {},
  ): Promise<{ readonly snapshot: SnapshotFrom<M>; readonly sentMs: number }> {
    const { withinMs = Infinity, isWhole = false } = options;
    for (;;) {
      this.signal?.throwIfAborted();
      const sentMs = this.clock.monotonicMs();
      const call: CallOptions = isWhole ? {} : { signal: this.signal };
      try {
        const { snapshot } = await logic.execute(event, call);
        if (this.clock.monotonicMs() - sentMs < withinMs) return { snapshot, sentMs };
        continue;
      } catch (error) {
        this.signal?.throwIfAborted();
        if (!mayAskAgain(error)) throw error;
      }
      await this.pause(againMs);
    }
  }

  /** Waits for so long, ms, or until the signal aborts. */
  pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        cancel();
        this.signal?.removeEventListener('abort', end);
        resolve();
      };
      const cancel = this.clock.schedule(ms, end);
      this.signal?.addEventListener('abort', end, { once: true });
    });
  }

  /**
   * Watches an instance until `found` finds something in it, for so long at most, ms. Undefined
   * says that it did not, or that the signal aborted.
   */
  watch<M extends AnyStateMachine, T>(
    logic: ReplicatedLogic<M>,
    forMs: number,
    found: (snapshot: SnapshotFrom<M>) => T | undefined,
  ): Promise<T | undefined> {
    if (this.signal?.aborted === true) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const actor = createActor(logic);
      const end = (what: T | undefined) => {
        cancel();
        this.signal?.removeEventListener('abort', abort);
        actor.stop();
        resolve(what);
      };
      const abort = () => end(undefined);
      const cancel = this.clock.schedule(forMs, abort);
      this.signal?.addEventListener('abort', abort, { once: true });
      actor.subscribe({
        next: (snapshot) => {
          const what = found(snapshot as SnapshotFrom<M>);
          if (what !== undefined) end(what);
        },
        // Who watches nothing any more has its own patience to end it.
        error: () => {},
      });
      actor.start();
    });
  }
}

/** Whether it may have been lost on the way, and another try is worth it. */
export function mayAskAgain(error: unknown): boolean {
  return error instanceof RaftError && error.outcome !== 'done' && !final.has(error.code);
}

const final = new Set(['RAFT_STOPPED', 'RAFT_TOO_LARGE', 'RAFT_WRONG_CLUSTER', 'RAFT_VERSION']);
