/** Short descriptions of trace events. */

import { truncate } from '../../sim/analysis/truncate.js';
import { valueText } from '../../sim/clients/formatValue.js';
import type { ClientEvent, FaultEvent, StepEvent, TraceEvent } from '../../sim/trace.js';

/** Returns the title of an event, such as `RequestVoteRequest from s1` or `client 3 requests 5`. */
export function titleOf(event: TraceEvent): string {
  switch (event.type) {
    case 'step':
      return event.from === undefined ? event.event : `${event.event} from ${event.from}`;
    case 'lost':
      return `${event.event} from ${event.from} to ${event.to} is lost`;
    case 'fault':
      return `fault: ${faultLabel(event)}`;
    case 'healed':
      return `healed: ${faultLabel(event)}`;
    default:
      return clientLabel(event);
  }
}

/** Describes what a step changed, compared with the server's previous step. */
export function changeLabels(before: StepEvent | undefined, after: StepEvent): string[] {
  const { role, term, votedFor, lastIndex, commitIndex } = after;
  if (before === undefined || after.event === 'Restart') {
    return [`${role} of term ${term}`, `log up to ${lastIndex}`, `committed ${commitIndex}`];
  }
  const labels: string[] = [];
  if (before.term !== term) labels.push(`term ${term}`);
  if (before.role !== role) labels.push(role === 'leader' ? 'LEADS' : `is ${role}`);
  const hasVoted = before.votedFor !== votedFor || before.term !== term;
  if (votedFor !== undefined && hasVoted) labels.push(`votes for ${votedFor}`);
  if (before.lastIndex !== lastIndex) {
    labels.push(`log ${lastIndex < before.lastIndex ? 'TRUNCATED to' : 'up to'} ${lastIndex}`);
  }
  if (before.commitIndex !== commitIndex) labels.push(`commits ${commitIndex}`);
  return labels;
}

/** Formats a fault, such as `isolate s2` or `delay 30 % maxMs 40`. */
export function faultLabel({ fault, server }: Pick<FaultEvent, 'fault' | 'server'>): string {
  if (fault.kind === 'partition') {
    return `partition ${fault.side.map((number) => `s${number + 1}`).join(', ')}`;
  }
  const { kind, ...rest } = fault as FaultEvent['fault'] & Record<string, unknown>;
  const parameters = Object.entries(rest).flatMap(([name, value]) => {
    if (name === 'server') return [];
    return name === 'percent' ? `${String(value)} %` : `${name} ${JSON.stringify(value)}`;
  });
  return [kind, ...(server === undefined ? [] : [server]), ...parameters].join(' ');
}

/** Formats the input of an operation, such as `5` or `read`. */
export function inputLabel(input: unknown): string {
  return input === undefined ? 'read' : valueLabel(input);
}

export function valueLabel(value: unknown): string {
  const text = typeof value === 'string' ? value : (valueText(value) ?? 'nothing');
  return truncate(text, valueLengthMax);
}

const valueLengthMax = 120;

function clientLabel({ type, client, input, outcome, output }: ClientEvent): string {
  if (type === 'asked') return `client ${client} requests ${inputLabel(input)}`;
  const outputText = output === undefined ? '' : `: ${valueLabel(output)}`;
  return `client ${client}: ${outcome}${outputText}`;
}
