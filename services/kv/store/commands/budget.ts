/**
 * Enforces the limits of an entry on one command, script or transaction.
 *
 * The budget runs the command's steps, adds up what the meter counts during them, and checks the
 * limits after each step. Where a command pauses depends only on replicated state, so all servers
 * make the same checks.
 */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { limitError, outOfMemoryError } from '../../../platform/redis/protocol/errors.js';
import type { Reply } from '../../../platform/redis/protocol/reply.js';
import { stepsPerPause, workMeter } from '../../../platform/redis/protocol/workMeter.js';
import type { EntryLimits } from '../entryLimits.js';
import type { Keyspace } from '../keyspace.js';

const stepLimitError = limitError(
  'ERR the command exceeded the limit of steps; nothing was done: do less work in one call',
);
const allocationLimitError = limitError(
  'ERR the command exceeded the limit of memory; nothing was done: do less work in one call',
);

/** Ends a command, script or transaction, and rolls it back. A script cannot catch it. */
export class LimitReached extends Error {
  readonly reply: Reply;

  constructor(reply: Reply) {
    super('the command has exceeded a limit');
    this.name = 'LimitReached';
    this.reply = reply;
  }
}

/** Ends a trial (`../preparedKeyspace.ts`) at work that is too long for it and cannot pause. */
export class TrialTooLong extends Error {}

export class Budget {
  /** The metered steps up to the latest check. */
  steps = 0;
  /** Set by a script with the flag `allow-oom`. */
  ignoresGrowth = false;
  #bytes = 0;
  #stepsMax: number;
  readonly limits: EntryLimits;
  readonly #keyspace: Keyspace;
  /** The size beyond which the data must not grow. A command that shrinks it always passes. */
  readonly #contentBytesMax: number;
  /** The meter's counters at the latest check. */
  #meteredSteps = 0;
  #meteredBytes = 0;

  constructor(limits: EntryLimits, keyspace: Keyspace) {
    this.limits = limits;
    this.#stepsMax = limits.stepsMax;
    this.#keyspace = keyspace;
    this.#contentBytesMax = Math.max(keyspace.contentBytes, ceilingOf(limits, keyspace));
  }

  beginScript(): void {
    this.#stepsMax = this.limits.level6?.scriptStepsMax ?? this.#stepsMax;
  }

  /** Runs a command's steps. Throws `LimitReached`. */
  *enforce(start: () => Reply | Steps<Reply>): Steps<Reply> {
    for (let steps: Steps<Reply> | undefined; ; yield) {
      // Other commands have used the meter during the pause.
      this.#meteredSteps = workMeter.steps;
      this.#meteredBytes = workMeter.bytes;
      this.restartPause();
      try {
        const result = steps ?? start();
        const step = result instanceof Uint8Array ? undefined : (steps = result).next();
        this.check();
        if (step === undefined) return result as Reply;
        if (step.done === true) return step.value;
      } finally {
        workMeter.pauseAt = Infinity;
      }
    }
  }

  /** Lets the running command work for a full interval before its next pause is due. */
  restartPause(): void {
    workMeter.pauseAt = workMeter.steps + stepsPerPause;
  }

  /** Throws `LimitReached` if the running command has exceeded a limit. */
  check(): void {
    this.steps += workMeter.steps - this.#meteredSteps;
    this.#bytes += workMeter.bytes - this.#meteredBytes;
    this.#meteredSteps = workMeter.steps;
    this.#meteredBytes = workMeter.bytes;
    if (this.#keyspace.contentBytes > this.#contentBytesMax && !this.ignoresGrowth)
      throw new LimitReached(outOfMemoryError);
    if (this.#bytes > this.limits.allocatedBytesMax) throw new LimitReached(allocationLimitError);
    if (this.steps > this.#stepsMax) throw new LimitReached(stepLimitError);
  }
}

function ceilingOf({ contentBytesMax, level6 }: EntryLimits, { contentBytes }: Keyspace): number {
  if (level6 === undefined) return contentBytesMax;
  const { burstContentBytesMax, smallGrowthBytes } = level6;
  return contentBytes <= contentBytesMax
    ? Math.max(contentBytesMax, burstContentBytesMax)
    : Math.min(contentBytes + smallGrowthBytes, burstContentBytesMax);
}
