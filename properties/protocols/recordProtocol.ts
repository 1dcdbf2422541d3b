/** Replays a case of a protocol, and records what the run page shows. */
import { outlineOf } from '../../services/replicated/listing/describeMachines.js';
import type { Frame } from '../../sim/analysis/runRecording.js';
import type { StateChange } from '../../sim/analysis/stateChanges.js';
import { truncate } from '../../sim/analysis/truncate.js';
import { valueText } from '../../sim/clients/formatValue.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { TraceEvent } from '../../sim/trace.js';
import { protocolPageRun } from '../../ui/runPage/protocolViewModel.js';
import type { PageRun } from '../../ui/runPage/runViewModel.js';
import { ProtocolSimulation } from './playProtocol.js';
import type { Protocol } from './protocol.js';

const valueLengthMax = 160;

export function recordProtocol(protocol: Protocol, testCase: Case<unknown>): PageRun {
  const trace: TraceEvent[] = [];
  const frames = new Map<number, Frame>();
  const ends: { server: string; at: number }[] = [];
  const lastFields = new Map<string, ReadonlyMap<string, string>>();
  const run = new ProtocolSimulation(protocol, testCase, {
    onEvent: (event) => void trace.push(event),
    onStep: ({ id, state, snapshot }) => {
      const entries = Object.entries<unknown>(snapshot.context ?? {});
      const fields = new Map(entries.map(([name, value]) => [name, textOf(value)]));
      frames.set(trace.length, { state, changes: changesOf(lastFields.get(id), fields) });
      lastFields.set(id, fields);
    },
    onCrash: ({ id }, at) => void ends.push({ server: id, at }),
  }).finish();
  const servers = Object.keys(protocol.nodes);
  const charts = Object.values(protocol.nodes).map(({ machine }) => outlineOf(machine.root));
  return protocolPageRun({ ...testCase, servers, run, trace, frames, ends }, charts);
}

function changesOf(
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string>,
): StateChange[] {
  return [...after].flatMap(([name, text]): StateChange[] => {
    const oldText = before?.get(name) ?? '';
    if (oldText === text) return [];
    return [[name, truncate(oldText, valueLengthMax), truncate(text, valueLengthMax)]];
  });
}

function textOf(value: unknown): string {
  try {
    return valueText(value instanceof Set || value instanceof Map ? [...value] : value) ?? '';
  } catch {
    // JSON cannot represent a bigint or a cycle.
    return String(value);
  }
}
