/**
 * Why an event or a command was rejected. The library throws a {@link Rejection}. Any other error
 * of a step is the machine's own, whatever its text says.
 */
import type { RejectionReason, SchemaIssue } from '../../../actors/raftError.js';

export class Rejection extends Error {
  /** It is private, because a state may hold an error, and must not gain a field in a replay. */
  readonly #reason: RejectionReason;

  constructor(reason: RejectionReason, message?: string, options?: ErrorOptions) {
    super(message, options);
    this.#reason = reason;
  }

  get reason(): RejectionReason {
    return this.#reason;
  }
}

/** An event or an input does not match its schema. The call's id stays unused. */
export class SchemaRejection extends Rejection {
  readonly issues: readonly SchemaIssue[];

  constructor(message: string, issues: readonly SchemaIssue[]) {
    super('invalid', message);
    this.issues = issues;
  }
}

const temporaryReasons: ReadonlySet<RejectionReason> = new Set([
  'failed',
  'paused',
  'needsInput',
  'missing',
  'unhandled',
  'overloaded',
  'unfit',
  'moved',
]);

/** Whether the same event may succeed later. Its id then stays unused. */
export function isTemporary(reason: RejectionReason): boolean {
  return temporaryReasons.has(reason);
}

/** The error for an activity that failed when its machine has no `onError` for it. */
export class UnhandledActivityError extends Error {}
