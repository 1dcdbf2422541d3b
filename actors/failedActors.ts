/** Defines how `events$` and `status()` report replicated actors that are in trouble. */

/** An instance of a replicated machine that has failed. */
export interface FailedInstance {
  readonly machine: string;
  readonly key: string;
  /** The error message. Either the instance's machine or one of its activities threw the error. */
  readonly error: string;
  /** Where the error was thrown. Only an event has it, and only on a server that ran the code. */
  readonly stack?: string;
}

/**
 * Why a message between instances was dropped:
 *
 * - `droppable`: it had that option, and nobody took it.
 * - `discarded`: it was a dead letter that an operator has discarded, or whose instance was
 *   forgotten.
 * - `final`: it waited in the inbox of an instance that was forgotten, and its sender did not take
 *   it back. Below feature level 10, its receiver may also have ended.
 * - `missing`, `unhandled`, `failed`, `threw`, `expired`: only below feature level 10, which keeps
 *   messages for fewer reasons, up to a limit, and until their receiver is removed.
 * - `lateOutput`: a child had ended before its cancellation arrived, and its parent did not take
 *   the output, which was `undefined`. Below feature level 10, it may be any output.
 */
export type DropReason = (typeof dropReasons)[number];

export const dropReasons = [
  'final',
  'missing',
  'unhandled',
  'failed',
  'threw',
  'expired',
  'discarded',
  'lateOutput',
  'droppable',
] as const;

/** Trouble that fails no instance. Only a server that runs the machines emits these events. */
export type InstanceWarning =
  /** An attempt of an activity threw. Without `retryInMs` it was the last. */
  | (FailedInstance & {
      readonly type: 'activityFailed';
      readonly activity: string;
      readonly attempt: number;
      readonly retryInMs?: number;
    })
  /** A machine threw on an event or a message, which therefore had no effect. */
  | (FailedInstance & { readonly type: 'eventRejected'; readonly eventType: string })
  /**
   * A step was stopped at its time limit, so a library that it used may be in an invalid state.
   * The process should be restarted. `isReloading` is always false, and `error` is never set.
   */
  | { readonly type: 'stepInterrupted'; readonly isReloading: boolean; readonly error?: string }
  /** This server's machines cannot take the instances over, so the server is not ready. */
  | { readonly type: 'machinesUnfit'; readonly reason: string }
  /**
   * A message, a parent or a watcher's event has not created an instance, because only `start`
   * creates a workflow (`missing`), or because the key is used (`ended`). Each server reports a
   * machine once for each reason.
   */
  | {
      readonly type: 'instanceNotCreated';
      readonly machine: string;
      readonly key: string;
      readonly reason: 'missing' | 'ended';
    }
  /** Memory is short, so `count` finished instances are removed before `finalKeptMs` is over. */
  | { readonly type: 'finishedRemovedEarly'; readonly count: number }
  /** Accepted work waits for memory. `work` is one example, and `advice` says what to free. */
  | { readonly type: 'workWaitsForMemory'; readonly work: string; readonly advice?: string }
  /** A worker lacks activities of the active charts, or in development has outdated code. */
  | { readonly type: 'workerDiffers'; readonly worker: string; readonly reason: string }
  /** A message that this instance did not apply has become a dead letter. */
  | (FailedInstance & { readonly type: 'deadLetterKept'; readonly eventType: string })
  /** `count` messages for this instance were dropped. `eventType` is that of the first. */
  | {
      readonly type: 'messagesDropped';
      readonly machine: string;
      readonly key: string;
      readonly eventType: string;
      readonly reason: DropReason;
      readonly count: number;
    }
  /** The oldest of the activities that wait to start has been due for `ms`. */
  | {
      readonly type: 'activityWaiting';
      readonly machine: string;
      readonly key: string;
      readonly activity: string;
      readonly ms: number;
    }
  /** Timers wait to fire, and the earliest was due `ms` ago. */
  | { readonly type: 'timersLate'; readonly ms: number }
  /** `count` messages between instances wait for delivery, the oldest for `ms`. */
  | { readonly type: 'messagesWaiting'; readonly count: number; readonly ms: number };

/** The failed instances that still need an operator's attention. */
export interface Failures {
  readonly count: number;
  /** Up to 100 of the failed instances, oldest failure first. */
  readonly first: readonly FailedInstance[];
}
