/** Names of faults and client operations, as the playground shows them. */

import type { Operation } from '../../sim/run.js';
import { faultLabel } from '../runPage/labels.js';
import { type RecordedFault, serverName } from './recording.js';

/** Describes a fault in a few words, such as `S1 killed` or `S1 → S3 cut`. */
export function faultText({ fault, server }: Pick<RecordedFault, 'fault' | 'server'>): string {
  const name = server === undefined ? '' : serverName(server);
  switch (fault.kind) {
    case 'kill':
      return `${name} killed`;
    case 'crash':
      return `${name} lost power`;
    case 'pause':
      return `${name} paused`;
    case 'isolate':
      if (fault.peer === undefined) return `${name} isolated`;
      return `${name} ↔ ${serverName(fault.peer)} cut`;
    case 'mute':
      return `${name} → ${fault.peer === undefined ? 'all' : serverName(fault.peer)} cut`;
    case 'partition':
      return `${fault.side.map(serverName).join(', ')} cut off`;
    case 'slowDisk':
      return `${name} disk ${fault.extraMs} ms slower`;
    case 'stallDisk':
      return `${name} disk hangs`;
    case 'fullDisk':
      return `${name} disk full`;
    case 'failSync':
      return `${name} fsync fails`;
    case 'bitRot':
      return `${name} bit flipped`;
    case 'wipe':
      return `${name} disk wiped`;
    case 'drift':
      return `${name} clock ${Math.abs(fault.percent)} % ${fault.percent < 0 ? 'slow' : 'fast'}`;
    case 'clockJump':
      return `${name} wall clock ${fault.ms < 0 ? '' : '+'}${fault.ms / 1_000} s`;
    case 'impatient':
      return `${name} shortest timeouts`;
    case 'duplication':
      return `${fault.percent} % of messages duplicated`;
    case 'change':
      return `members to be ${fault.to.map(serverName).join(', ')}`;
    default:
      return faultLabel({ fault, server: name || undefined });
  }
}

const clientNames = ['alice', 'bob', 'carol', 'dave', 'erin'];

export function clientName(client: number): string {
  return clientNames[client] ?? `client ${client}`;
}

/** Describes a request, such as `add 5` or `read`. */
export function requestText(input: unknown): string {
  return typeof input === 'number' ? `add ${input}` : 'read';
}

/** Describes a request with its outcome, such as `add 5 → 12`. */
export function operationText(operation: Pick<Operation, 'input' | 'outcome' | 'output'>): string {
  const { input, outcome, output } = operation;
  if (outcome === 'done') return `${requestText(input)} → ${String(output)}`;
  return `${requestText(input)}: ${outcome === 'notDone' ? 'rejected' : 'outcome unknown'}`;
}
