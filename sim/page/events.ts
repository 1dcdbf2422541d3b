/** The events of a run, with the descriptions that the page shows. */
import type { ServerId } from '../../machines/entry.js';
import type { GuardAnswer, StepEvent, TraceEvent } from '../trace.js';
import type { Film } from './film.js';
import type { StateChange } from './stateChanges.js';
import { changeLabels, titleOf } from './words.js';

export interface PageEvent {
  readonly at: number;
  /** The number of the event that caused this one; 0 if there is none. */
  readonly cause: number;
  readonly type: TraceEvent['type'];
  /** The lane of the server, from 0; -1 if the event has no server. */
  readonly lane: number;
  readonly title: string;
  /** A summary of what the event changed; omitted if nothing. */
  readonly says?: string;
  /** Set for a milestone: leadership was won or lost, or a fault started or healed. */
  readonly isTurn?: true;
  /** For a step, the server's state afterwards. */
  readonly role?: string;
  readonly state?: string;
  readonly term?: number;
  readonly lastIndex?: number;
  readonly commitIndex?: number;
  readonly changes?: readonly StateChange[];
  readonly guards?: readonly GuardAnswer[];
  /** For a client event, the index of the operation in the history. */
  readonly operation?: number;
}

export function pageEvents({ servers, frames }: Film, trace: readonly TraceEvent[]): PageEvent[] {
  const lastSteps = new Map<ServerId, StepEvent>();
  return trace.map((event): PageEvent => {
    const { at, cause, type } = event;
    const lane = servers.indexOf(serverOf(event) ?? '');
    const common = { at, cause, type, lane, title: titleOf(event) };
    if (event.type === 'asked' || event.type === 'settled')
      return { ...common, operation: event.operation };
    if (event.type === 'lost') return common;
    if (event.type !== 'step') return { ...common, isTurn: true };
    const before = lastSteps.get(event.server);
    lastSteps.set(event.server, event);
    const { role, term, lastIndex, commitIndex, guards } = event;
    const summary = changeLabels(before, event).join(', ');
    const isMilestone = (before?.role === 'leader') !== (role === 'leader');
    const frame = frames.get(event.number);
    return {
      ...common,
      ...(summary !== '' && { says: summary }),
      ...(isMilestone && { isTurn: isMilestone }),
      role,
      state: frame?.state ?? role,
      term,
      lastIndex,
      commitIndex,
      ...(frame && frame.changes.length > 0 && { changes: frame.changes }),
      ...(guards && { guards }),
    };
  });
}

/** Returns the server of an event. A loss belongs to the sender. */
function serverOf(event: TraceEvent): ServerId | undefined {
  if (event.type === 'lost') return event.from;
  return 'server' in event ? event.server : undefined;
}
