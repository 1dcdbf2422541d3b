/** The events of a run, with the descriptions that the page shows. */
import type { ServerId } from '../../machines/entry.js';
import type { GuardAnswer, StepEvent, TraceEvent } from '../trace.js';
import type { Film } from './film.js';
import type { StateChange } from './stateChanges.js';
import { changeWords, titleOf } from './words.js';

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
  const last = new Map<ServerId, StepEvent>();
  return trace.map((one): PageEvent => {
    const { at, cause, type } = one;
    const lane = servers.indexOf(serverOf(one) ?? '');
    const happened = { at, cause, type, lane, title: titleOf(one) };
    if (one.type === 'asked' || one.type === 'settled')
      return { ...happened, operation: one.operation };
    if (one.type === 'lost') return happened;
    if (one.type !== 'step') return { ...happened, isTurn: true };
    const before = last.get(one.server);
    last.set(one.server, one);
    const { role, term, lastIndex, commitIndex, guards } = one;
    const says = changeWords(before, one).join(', ');
    const isTurn = (before?.role === 'leader') !== (role === 'leader');
    const frame = frames.get(one.number);
    return {
      ...happened,
      ...(says !== '' && { says }),
      ...(isTurn && { isTurn }),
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
function serverOf(one: TraceEvent): ServerId | undefined {
  if (one.type === 'lost') return one.from;
  return 'server' in one ? one.server : undefined;
}
