/** Delivers the errors of replicated actors only to observers that handle errors. */
import type { AnyActorScope } from 'xstate';
import { observersOf } from '../../machines/xstateInternals.js';

/**
 * Gives every observer a no-op error handler. XState rethrows unobserved errors globally, so a
 * deliberately stopped connection or a failed instance would crash every process that watches it.
 */
export function suppressUnhandledError(self: AnyActorScope['self']): void {
  self.subscribe({ error: () => {} });
  for (const observer of observersOf(self)) observer.error ??= () => {};
}

/**
 * Makes an error snapshot active. The actor learns of a failure from its subscription, once its
 * observers are attached, and the instance may have been retried since the snapshot was taken.
 */
export function withoutError<S extends object>(snapshot: S): S {
  const { status } = snapshot as { readonly status?: string };
  return status === 'error' ? { ...snapshot, status: 'active', error: undefined } : snapshot;
}
