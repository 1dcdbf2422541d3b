/** The progress of a deploy, as `raftchart actors list --deploy` and the console show it. */

/** A version of the machines, and the hash of their charts. Either is absent if it is unknown. */
export interface CodeName {
  readonly version?: number | undefined;
  readonly charts?: string | undefined;
}

/** A server or a worker, with its newest code. */
export interface ProcessProgress extends CodeName {
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'worker';
  /** Whether that code is the group's active one. */
  readonly code: 'active' | 'other' | 'unknown';
  /** A server's start. It tells apart edits that keep the charts, such as one of an action. */
  readonly startedAtMs?: number | undefined;
}

export interface DeployWait {
  readonly kind:
    | 'group'
    | 'server'
    | 'worker'
    | 'switch'
    | 'migration'
    | 'messages'
    | 'activities'
    | 'moves';
  /** What waits for what, and the remedy if the operator must act. */
  readonly text: string;
}

/** A group, with its active code. One that does not respond has only a name and a wait. */
export interface GroupProgress extends CodeName {
  readonly name: string;
  /** The number of instances, and how many of them follow the active code. */
  readonly instances?: { readonly total: number; readonly migrated: number };
  readonly processes: readonly ProcessProgress[];
  readonly waits: readonly DeployWait[];
}

export interface DeployProgress {
  /** Whether all processes and instances have the same charts, and nothing waits for any. */
  readonly isComplete: boolean;
  readonly groups: readonly GroupProgress[];
}

export function codeText({ version, charts }: CodeName): string {
  if (version === undefined) return 'unknown';
  if (version === 0) return 'no charts yet';
  return `version ${version}${charts === undefined ? '' : `, charts ${charts.slice(0, 8)}`}`;
}
