/** Defines the entries of a client history, which records every request and its outcome. */
import type { OutcomeType } from '../../machines/state/outcome.js';

/** A client request and its outcome. */
export interface Operation<C = unknown, R = unknown> {
  readonly client: number;
  readonly kind: 'command' | 'query';
  /** The command or query; undefined for a query of the whole state. */
  readonly input: C | undefined;
  /** Invocation time, in virtual ms. */
  readonly called: number;
  /** Completion time, in virtual ms; undefined while the operation is pending. */
  returned?: number;
  output?: R;
  /** Whether an undefined `output` is the result itself. Otherwise it stands for any result. */
  returnedUndefined?: boolean;
  outcome: OutcomeType;
}

export function recordResult<R>(operation: Operation<unknown, R>, result: R): void {
  operation.output = result;
  if (result === undefined) operation.returnedUndefined = true;
}

/** Returns the history entry of a request that was just issued, and has no outcome yet. */
export function pendingOperation<C, R>(request: Omit<Operation<C, R>, 'outcome'>): Operation<C, R> {
  return { ...request, outcome: 'unknown' };
}
