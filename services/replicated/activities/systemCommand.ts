/**
 * System commands: log entries other than events, proposed by the leader or an operator. The field
 * `duty` is their type tag in the log.
 */
import type { Packed } from '../packing/pack.js';

export type Duty =
  /** The leader of the entry's term claims these activities. */
  | { readonly duty: 'claim'; readonly numbers: readonly number[] }
  | Settled
  /** The leader's state digest after the command at `index`. */
  | { readonly duty: 'check'; readonly index: number; readonly digest: string }
  /**
   * Switches the log to the version of the machines, or the rules, encoded in `release` (see
   * `rules.ts`).
   */
  | {
      readonly duty: 'upgrade';
      readonly release: number;
      /** The change number up to which all instances were checked; absent if they were not. */
      readonly since?: number;
    }
  | Treatment;

/** Resumes a failed instance (`retry`), or removes any instance (`forget`). */
export interface Treatment {
  readonly duty: 'retry' | 'forget';
  readonly machine: string;
  readonly key: string;
}

/** The outcome of an activity. */
export interface Settled {
  readonly duty: 'settle';
  readonly number: number;
  /** The token of the claim under which the activity ran. */
  readonly token: number;
  readonly output?: Packed;
  /** Set instead of `output` if the activity failed. */
  readonly error?: Packed;
}

/** Returns undefined for an event command. Throws for a malformed or unknown system command. */
export function dutyOf(command: unknown): Duty | undefined {
  const { duty } = Object(command) as { readonly duty?: unknown };
  if (duty === undefined) return undefined;
  const read = readers[duty as Duty['duty']];
  const known = read?.(command as never);
  if (known === undefined) throw new Error(`invalid system command: ${JSON.stringify(command)}`);
  return known;
}

const readers: { readonly [D in Duty['duty']]: (of: Duty & { duty: D }) => Duty | undefined } = {
  claim: (of) => (Array.isArray(of.numbers) && of.numbers.every(isCount) ? of : undefined),
  settle: (of) => (isCount(of.number) && isCount(of.token) ? of : undefined),
  check: (of) => (isCount(of.index) && typeof of.digest === 'string' ? of : undefined),
  upgrade: (of) => (isCount(of.release) && of.release > 0 ? of : undefined),
  // The address is validated when the command is applied, as for events.
  retry: (of) => of,
  forget: (of) => of,
};

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
