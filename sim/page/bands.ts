/** The faults of a run, as bands with a time range and the lanes that they affect. */
import type { ServerId } from '../../machines/entry.js';
import type { FaultEvent, TraceEvent } from '../trace.js';
import { faultWords } from './words.js';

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
  const healed = new Map<number, number>();
  for (const one of trace) if (one.type === 'healed') healed.set(one.count, one.at);
  return trace.flatMap((one, event): Band[] => {
    if (one.type !== 'fault') return [];
    const to = healed.get(one.count) ?? endMs;
    const lanes = lanesOfFault(servers, one);
    return [{ name: faultWords(one), kind: one.fault.kind, from: one.at, to, lanes, event }];
  });
}

function lanesOfFault(servers: readonly ServerId[], { fault, server }: FaultEvent): number[] {
  if (server !== undefined) return [servers.indexOf(server)];
  const all = [...servers.keys()];
  return fault.kind === 'partition' ? all.filter((lane) => fault.side.includes(lane)) : all;
}
