/**
 * Defines system commands: log entries that come from the leader or an operator and are not events.
 * The field `duty` says which kind of command an entry is.
 */
import type { Packed } from '../packing/pack.js';

export type SystemCommand =
  /** Claims these activities for the leader of the entry's term, which then runs them. */
  | { readonly duty: 'claim'; readonly numbers: readonly number[] }
  | SettleCommand
  /**
   * Carries the digest of the leader's state after the command at `index`. The other servers
   * compare it with their own digests.
   */
  | { readonly duty: 'check'; readonly index: number; readonly digest: string }
  /**
   * Switches the log to a new version of the machines or of the step semantics. `release` encodes
   * both (see `semanticsVersions.ts`).
   */
  | {
      readonly duty: 'upgrade';
      readonly release: number;
      /**
       * The store's change number at the time when the instances were checked for compatibility
       * with the new version. Absent if they were not checked.
       */
      readonly since?: number;
    }
  | OperatorCommand;

/** Resumes a failed instance (`retry`), or removes any instance (`forget`). */
export interface OperatorCommand {
  readonly duty: 'retry' | 'forget';
  readonly machine: string;
  readonly key: string;
}

export interface SettleCommand {
  readonly duty: 'settle';
  readonly number: number;
  /** The fencing token of the claim under which the activity ran. */
  readonly token: number;
  readonly output?: Packed;
  /** Set instead of `output` if the activity failed. */
  readonly error?: Packed;
}

/**
 * Parses a system command. Returns undefined if the command carries an ordinary event, and throws
 * if it is a malformed or unknown system command.
 */
export function parseSystemCommand(command: unknown): SystemCommand | undefined {
  const { duty } = Object(command) as { readonly duty?: unknown };
  if (duty === undefined) return undefined;
  const parse = parsers[duty as SystemCommand['duty']];
  const parsed = parse?.(command as never);
  if (parsed === undefined) throw new Error(`invalid system command: ${JSON.stringify(command)}`);
  return parsed;
}

const parsers: {
  readonly [D in SystemCommand['duty']]: (
    command: SystemCommand & { duty: D },
  ) => SystemCommand | undefined;
} = {
  claim: (command) =>
    Array.isArray(command.numbers) && command.numbers.every(isCount) ? command : undefined,
  settle: (command) => (isCount(command.number) && isCount(command.token) ? command : undefined),
  check: (command) =>
    isCount(command.index) && typeof command.digest === 'string' ? command : undefined,
  upgrade: (command) => (isCount(command.release) && command.release > 0 ? command : undefined),
  // The machine name and key of `retry` and `forget` are validated later, when the command is
  // applied.
  retry: (command) => command,
  forget: (command) => command,
};

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
