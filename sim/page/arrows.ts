/** The messages of a run, as arrows from sender to receiver. */
import type { ServerId } from '../../machines/entry.js';
import type { TraceEvent } from '../trace.js';

export interface Arrow {
  /** The index of the event in which the message arrived or was lost. */
  readonly event: number;
  readonly from: number;
  readonly to: number;
  /** The times at which it was sent, and arrived or was lost, in virtual ms. */
  readonly sentAt: number;
  readonly at: number;
  readonly about: 'election' | 'entries' | 'snapshot';
  readonly isLost?: true;
}

/** Returns the arrows in order of arrival. */
export function arrowsOf(servers: readonly ServerId[], trace: readonly TraceEvent[]): Arrow[] {
  return trace.flatMap((traceEvent, event): Arrow[] => {
    if (traceEvent.type === 'lost') {
      const [from, to] = [servers.indexOf(traceEvent.from), servers.indexOf(traceEvent.to)];
      const sentAt = sentMs(trace, traceEvent.cause, traceEvent.from) ?? traceEvent.at;
      const about = categoryOf(traceEvent.event);
      return [{ event, from, to, sentAt, at: traceEvent.at, about, isLost: true }];
    }
    if (traceEvent.type !== 'step' || traceEvent.from === undefined) return [];
    const [from, to] = [servers.indexOf(traceEvent.from), servers.indexOf(traceEvent.server)];
    const sentAt = sentMs(trace, traceEvent.cause, traceEvent.from) ?? traceEvent.at;
    return [{ event, from, to, sentAt, at: traceEvent.at, about: categoryOf(traceEvent.event) }];
  });
}

/** Returns the time of the causing event, if that is a step of the sender. */
function sentMs(trace: readonly TraceEvent[], cause: number, sender: ServerId): number | undefined {
  const step = trace[cause - 1];
  return step?.type === 'step' && step.server === sender ? step.at : undefined;
}

function categoryOf(messageType: string): Arrow['about'] {
  if (messageType.startsWith('AppendEntries')) return 'entries';
  return messageType.startsWith('InstallSnapshot') ? 'snapshot' : 'election';
}
