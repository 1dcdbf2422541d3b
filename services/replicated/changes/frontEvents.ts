/** The events that a replicated actor emits in addition to those of its machine. */
import type { EventObject } from 'xstate';

/** Emitted when the actor has missed changes, with the state that follows the gap. */
export interface CompactedEvent {
  readonly type: '@compacted';
}

/**
 * Emitted by the actor whose event was rejected, or by all actors of the instance if a timer or an
 * activity sent the event.
 */
export interface RejectedEvent {
  readonly type: '@rejected';
  readonly event: EventObject;
  readonly error: Error;
}
