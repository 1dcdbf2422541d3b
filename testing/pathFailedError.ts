/** The error of a model-based test whose system diverges from its machine. */
import type { EventObject } from 'xstate';
import { eventsText } from './formatState.js';

/** Thrown if the system under test behaves differently from the machine that specifies it. */
export class PathFailed extends Error {
  /** The events that were sent until the system and the machine first differed. */
  readonly events: readonly EventObject[];
  constructor(events: readonly EventObject[], cause: unknown) {
    const whenText = events.length === 0 ? 'at the beginning' : `after ${eventsText(events)}`;
    super(`${whenText}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    this.name = 'PathFailed';
    this.events = events;
  }
}
