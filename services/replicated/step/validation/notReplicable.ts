/** The error for machines that cannot be replicated. */
import { RaftError } from '../../../../actors/raftError.js';

export interface Finding {
  /** The name under which the machine is replicated. */
  readonly machine: string;
  /** Where the problem is: the id of the state, and the location within that state. */
  readonly state: string;
  readonly reason: string;
  readonly remedy: string;
}

/** Thrown by `replicate` before anything starts. Its message has one line per finding. */
export class NotReplicable extends RaftError {
  readonly findings: readonly Finding[];

  constructor(findings: readonly Finding[]) {
    const lines = ['Not replicable:', ...findings.map(formatFinding)];
    super('RAFT_NOT_REPLICABLE', 'notDone', lines.join('\n'));
    this.name = 'NotReplicable';
    this.findings = findings;
  }
}

function formatFinding({ machine, state, reason, remedy }: Finding): string {
  return `- machine ${machine}, ${state}: ${reason}; ${remedy}`;
}
