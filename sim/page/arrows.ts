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
  return trace.flatMap((one, event): Arrow[] => {
    if (one.type === 'lost') {
      const [from, to] = [servers.indexOf(one.from), servers.indexOf(one.to)];
      const sentAt = sentMs(trace, one.cause, one.from) ?? one.at;
      const about = aboutOf(one.event);
      return [{ event, from, to, sentAt, at: one.at, about, isLost: true }];
    }
    if (one.type !== 'step' || one.from === undefined) return [];
    const [from, to] = [servers.indexOf(one.from), servers.indexOf(one.server)];
    const sentAt = sentMs(trace, one.cause, one.from) ?? one.at;
    return [{ event, from, to, sentAt, at: one.at, about: aboutOf(one.event) }];
  });
}

/** Returns the time of the causing event, if that is a step of the sender. */
function sentMs(trace: readonly TraceEvent[], cause: number, sender: ServerId): number | undefined {
  const step = trace[cause - 1];
  return step?.type === 'step' && step.server === sender ? step.at : undefined;
}

function aboutOf(message: string): Arrow['about'] {
  if (message.startsWith('AppendEntries')) return 'entries';
  return message.startsWith('InstallSnapshot') ? 'snapshot' : 'election';
}
