/** Short descriptions of trace events. */

import { valueText } from '../clients/valueText.js';
import type { Fault } from '../faults/fault.js';
import type { ClientEvent, FaultEvent, StepEvent, TraceEvent } from '../trace.js';

/** Returns the title of an event, such as `RequestVoteRequest from s1` or `client 3 requests 5`. */
export function titleOf(one: TraceEvent): string {
  switch (one.type) {
    case 'step':
      return one.from === undefined ? one.event : `${one.event} from ${one.from}`;
    case 'lost':
      return `${one.event} from ${one.from} to ${one.to} is lost`;
    case 'fault':
      return `fault: ${faultWords(one)}`;
    case 'healed':
      return `healed: ${faultWords(one)}`;
    default:
      return clientWords(one);
  }
}

/** Describes what a step changed, compared with the server's previous step. */
export function changeWords(before: StepEvent | undefined, after: StepEvent): string[] {
  const { role, term, votedFor, lastIndex, commitIndex } = after;
  if (before === undefined || after.event === 'Restart') {
    return [`${role} of term ${term}`, `log up to ${lastIndex}`, `committed ${commitIndex}`];
  }
  const words: string[] = [];
  if (before.term !== term) words.push(`term ${term}`);
  if (before.role !== role) words.push(role === 'leader' ? 'LEADS' : `is ${role}`);
  const hasVoted = before.votedFor !== votedFor || before.term !== term;
  if (votedFor !== undefined && hasVoted) words.push(`votes for ${votedFor}`);
  if (before.lastIndex !== lastIndex) {
    words.push(`log ${lastIndex < before.lastIndex ? 'TRUNCATED to' : 'up to'} ${lastIndex}`);
  }
  if (before.commitIndex !== commitIndex) words.push(`commits ${commitIndex}`);
  return words;
}

/** Formats a fault, such as `isolate s2` or `delay 30 % maxMs 40`. */
export function faultWords({ fault, server }: Pick<FaultEvent, 'fault' | 'server'>): string {
  if (fault.kind === 'partition') {
    return `partition ${fault.side.map((number) => `s${number + 1}`).join(', ')}`;
  }
  const { kind, ...rest } = fault as Fault & Record<string, unknown>;
  const amounts = Object.entries(rest).flatMap(([name, value]) => {
    if (name === 'server') return [];
    return name === 'percent' ? `${String(value)} %` : `${name} ${JSON.stringify(value)}`;
  });
  return [kind, ...(server === undefined ? [] : [server]), ...amounts].join(' ');
}

/** Formats the input of an operation, such as `5` or `read`. */
export function inputWords(input: unknown): string {
  return input === undefined ? 'read' : textOf(input);
}

/** Formats a client's input or output. */
export function textOf(value: unknown): string {
  const text = typeof value === 'string' ? value : (valueText(value) ?? 'nothing');
  return text.length <= shownMax ? text : `${text.slice(0, shownMax)}...`;
}

/** Maximum length of a displayed value. */
const shownMax = 120;

function clientWords({ type, client, input, outcome, output }: ClientEvent): string {
  if (type === 'asked') return `client ${client} requests ${inputWords(input)}`;
  const answer = output === undefined ? '' : `: ${textOf(output)}`;
  return `client ${client}: ${outcome}${answer}`;
}
