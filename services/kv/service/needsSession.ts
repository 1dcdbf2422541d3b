/** Selects the commands that go to a group of other processes in a session. */
import { isClientWrite } from '../store/commands/commandTraits.js';
import { decodeStep } from './entryLimiter.js';

/**
 * Whether a repeat of the command would take effect again, or would lack the first result. Of a
 * transaction's steps, `begin` and `run` are not idempotent, and `close` returns its results once.
 */
export function needsSession(command: Uint8Array): boolean {
  const step = decodeStep(command);
  if (step === undefined) return isClientWrite(command);
  // An empty `run` is a liveness probe.
  if (step.order === 'run') return step.commands.length > 0;
  return step.order === 'begin' || step.order === 'close';
}
