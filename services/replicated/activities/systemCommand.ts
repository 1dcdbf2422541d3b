/** System commands: log entries from the leader or an operator, tagged by the field `duty`. */
import type { Packed } from '../packing/pack.js';

export type SystemCommand =
  /** The leader of the entry's term claims these activities. */
  | { readonly duty: 'claim'; readonly numbers: readonly number[] }
  | SettleCommand
  /** The leader's state digest after the command at `index`. */
  | { readonly duty: 'check'; readonly index: number; readonly digest: string }
  /** Switches the log to the machine version or the rules in `release` (see `rules.ts`). */
  | {
      readonly duty: 'upgrade';
      readonly release: number;
      /**
       * The change number up to which instances were checked for compatibility; absent if
       * unchecked.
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
  /** The token of the claim under which the activity ran. */
  readonly token: number;
  readonly output?: Packed;
  /** Set instead of `output` if the activity failed. */
  readonly error?: Packed;
}

/** Returns undefined for an event command. Throws for a malformed or unknown system command. */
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
  // The address is validated when the command is applied, as for events.
  retry: (command) => command,
  forget: (command) => command,
};

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
