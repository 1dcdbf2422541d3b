/** Turns a recording into the lanes, arrows and bars of the timeline. */
import type { Arrow, Lane, Span, TimelineModel } from '../../components/timelineTypes.js';
import { clientName, faultText, operationText } from '../faultText.js';
import { type Recording, roleIn, serverName } from '../recording.js';

/** Fault kinds that need no label, because they already appear as hatching or as a new lane. */
const unlabelledKinds = new Set(['kill', 'crash', 'pause', 'change']);

export function timelineModel(recording: Recording, foldsHeartbeats: boolean): TimelineModel {
  const { events, messages, operations, violations, verdict, endMs } = recording;
  const shownServers = events
    .at(-1)!
    .servers.flatMap(({ status }, n) => (status === 'spare' ? [] : n));
  const arrows = messages.flatMap((message): Arrow | [] => {
    const { kind, sentAt, dueAt, term, lostAfter } = message;
    const [from, to] = [shownServers.indexOf(message.from), shownServers.indexOf(message.to)];
    if ((kind === 'heartbeat' && foldsHeartbeats) || from < 0 || to < 0) return [];
    const style = ({ vote: 'dashed', entries: 'solid', heartbeat: 'faint' } as const)[kind];
    return { from, to, fromMs: sentAt, toMs: dueAt, term, style, lostAfter };
  });
  const clients = [...new Set(operations.map(({ client }) => client))].sort((a, b) => a - b);
  return {
    extent: { fromMs: 0, toMs: endMs },
    lanes: shownServers.map((server) => laneOf(recording, server, foldsHeartbeats)),
    arrows,
    clients: clients.map((client) => ({
      name: clientName(client),
      bars: operations
        .filter((operation) => operation.client === client)
        .map((operation) => ({
          fromMs: operation.called,
          toMs: operation.returned ?? endMs,
          label: operationText(operation),
          outcome: operation.outcome,
          pointMs: operation.pointMs,
        })),
    })),
    violations: [
      ...violations.map(({ at, law }) => ({ atMs: at, label: law })),
      ...(verdict?.type === 'violated' ? [{ atMs: verdict.at, label: 'Linearizability' }] : []),
    ],
  };
}

function laneOf(recording: Recording, server: number, foldsHeartbeats: boolean): Lane {
  const { events, messages, faults, endMs } = recording;
  const spans: (Omit<Span, 'toMs'> & { toMs: number })[] = [];
  for (const { at, servers } of events) {
    const { status, term, ...state } = servers[server]!;
    if (status === 'spare' || (spans.length === 0 && status !== 'up')) continue;
    const [role, absence, last] = [
      roleIn(state),
      status === 'up' ? undefined : status,
      spans.at(-1),
    ];
    if (last?.role === role && last.term === term && last.absence === absence) continue;
    if (last !== undefined) last.toMs = at;
    spans.push({ fromMs: at, toMs: endMs, role, term, absence });
  }
  return {
    name: serverName(server),
    spans,
    ticks: messages.flatMap(({ from, kind, isResponse, sentAt }) =>
      foldsHeartbeats && from === server && kind === 'heartbeat' && !isResponse ? sentAt : [],
    ),
    faults: faults
      .filter((fault) => (fault.server ?? 0) === server)
      .map((fault) => ({
        fromMs: fault.at,
        toMs: Math.min(endMs, fault.healedAt),
        label: unlabelledKinds.has(fault.fault.kind) ? '' : faultText(fault),
      })),
  };
}
