/**
 * Commands that are no events: what a server that leads has put into the log by itself, and what an
 * operator asks for.
 */
import type { Packed } from '../packing/pack.js';

export type Duty =
  /** The leader of the entry's term is about to do these activities. */
  | { readonly duty: 'claim'; readonly numbers: readonly number[] }
  | Settled
  /** What the state digest was after the command at `index`, where the entry's leader has it. */
  | { readonly duty: 'check'; readonly index: number; readonly digest: string }
  /**
   * From here on the log is for this version of the machines; or, where there are rules in the
   * number (`rules.ts`), at those.
   */
  | {
      readonly duty: 'upgrade';
      readonly release: number;
      /** All instances were looked at as of this change; missing: they were not. */
      readonly since?: number;
    }
  | Treatment;

/** What becomes of an instance: one that has failed goes on, or any is removed. */
export interface Treatment {
  readonly duty: 'retry' | 'forget';
  readonly machine: string;
  readonly key: string;
}

/** What has come of an activity. */
export interface Settled {
  readonly duty: 'settle';
  readonly number: number;
  /** Of the claim under which it was done. */
  readonly token: number;
  readonly output?: Packed;
  /** Instead of an output. */
  readonly error?: Packed;
}

/** The duty that a command is, if it is one. Throws for what is a duty of no known kind. */
export function dutyOf(command: unknown): Duty | undefined {
  const { duty } = Object(command) as { readonly duty?: unknown };
  if (duty === undefined) return undefined;
  const read = readers[duty as Duty['duty']];
  const known = read?.(command as never);
  if (known === undefined) throw new Error(`there is no such duty: ${JSON.stringify(command)}`);
  return known;
}

const readers: { readonly [D in Duty['duty']]: (of: Duty & { duty: D }) => Duty | undefined } = {
  claim: (of) => (Array.isArray(of.numbers) && of.numbers.every(isCount) ? of : undefined),
  settle: (of) => (isCount(of.number) && isCount(of.token) ? of : undefined),
  check: (of) => (isCount(of.index) && typeof of.digest === 'string' ? of : undefined),
  upgrade: (of) => (isCount(of.release) && of.release > 0 ? of : undefined),
  // Whom they are for is looked at when they are carried out, as with events.
  retry: (of) => of,
  forget: (of) => of,
};

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
