/** The faults of a run, as bands with a time range and the lanes that they affect. */
import type { ServerId } from '../../machines/entry.js';
import type { FaultEvent, TraceEvent } from '../trace.js';
import { faultLabel } from './words.js';

export interface Band {
  readonly name: string;
  readonly kind: string;
  /** In virtual ms. `to` is the end of the run if the fault never healed. */
  readonly from: number;
  readonly to: number;
  /** The affected lanes, from 0. A fault without a target affects all. */
  readonly lanes: readonly number[];
  /** The index of the event that started the fault. */
  readonly event: number;
}

/** Returns the bands in order of their start. */
export function bandsOf(
  servers: readonly ServerId[],
  trace: readonly TraceEvent[],
  endMs: number,
): Band[] {
  const healedAtMs = new Map<number, number>();
  for (const traceEvent of trace)
    if (traceEvent.type === 'healed') healedAtMs.set(traceEvent.count, traceEvent.at);
  return trace.flatMap((traceEvent, event): Band[] => {
    if (traceEvent.type !== 'fault') return [];
    const to = healedAtMs.get(traceEvent.count) ?? endMs;
    const lanes = lanesOfFault(servers, traceEvent);
    return [
      {
        name: faultLabel(traceEvent),
        kind: traceEvent.fault.kind,
        from: traceEvent.at,
        to,
        lanes,
        event,
      },
    ];
  });
}

function lanesOfFault(servers: readonly ServerId[], { fault, server }: FaultEvent): number[] {
  if (server !== undefined) return [servers.indexOf(server)];
  const allLanes = [...servers.keys()];
  return fault.kind === 'partition'
    ? allLanes.filter((lane) => fault.side.includes(lane))
    : allLanes;
}
