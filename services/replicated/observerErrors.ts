/** Failures of replicated actors, which are told to those alone who listen for errors. */
import type { AnyActorScope } from 'xstate';
import { observersOf } from '../../machines/xstateInternals.js';

/**
 * An error that nobody listens for XState throws at the whole process; but programs stop
 * connections on purpose, and an instance that fails would end all processes that watch it. So it
 * is told to those alone who listen for errors.
 */
export function excuse(self: AnyActorScope['self']): void {
  self.subscribe({ error: () => {} });
  for (const observer of observersOf(self)) observer.error ??= () => {};
}

/**
 * An instance that has failed is told to its actors by those who watch it, once they listen; and
 * somebody may have let it go on since the snapshot was taken.
 */
export function waking<S extends object>(snapshot: S): S {
  const { status } = snapshot as { readonly status?: string };
  return status === 'error' ? { ...snapshot, status: 'active', error: undefined } : snapshot;
}
