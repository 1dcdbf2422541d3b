/** Runs user code of a replicated machine with the time and the randomness of a log entry. */
import {
  areTrapsEnabled,
  NotDeterministic,
  withLogTime,
  withTraps,
} from './sandbox/nondeterminismGuards.js';
import { earlierReleaseReason } from './state/instanceCommand.js';
import { type StepContext, withStepContext } from './validation/stepContext.js';

/** Why a feature of rules 4 is refused under earlier rules. Clients retry if they see this text. */
export const olderServerReason = `${earlierReleaseReason}, or has not connected yet`;

export interface SandboxOptions {
  readonly context: StepContext;
  /** Gives steps with the same context different random values. */
  readonly salt: string;
  /** The `traps` option of `replicate`. */
  readonly traps: boolean | undefined;
  /** Whether rules 4 apply. */
  readonly isSystem: boolean;
}

export function inSandbox<T>({ context, salt, traps, isSystem }: SandboxOptions, run: () => T): T {
  const { at, seed, isSimulated } = context;
  if (isSystem || !areTrapsEnabled(traps, isSimulated)) {
    return withStepContext(context, () => withLogTime({ at, seed, salt }, isSystem, run));
  }
  try {
    return withStepContext(context, () => withTraps(run));
  } catch (error) {
    if (error instanceof NotDeterministic) error.message += `, while ${olderServerReason}`;
    throw error;
  }
}
