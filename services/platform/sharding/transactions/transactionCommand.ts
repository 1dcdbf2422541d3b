/**
 * The commands and responses of two-phase commit; `transact.ts` describes the protocol. The
 * participants store commands in their logs and transaction records in their snapshots, so field
 * names and values are part of the stored format.
 */
import type { FailureType } from '../../../../machines/state/outcome.js';
import type { ShardObjection } from '../shardable/shardable.js';

export interface TransactionPart<C> {
  readonly group: string;
  readonly commands: readonly C[];
}

/** The transaction record, which the first participant keeps until the transaction finishes. */
export interface TransactionRecord<C> {
  /** The transaction id: the index of its `begin` entry in the first participant's log. */
  readonly transaction: number;
  /** The first participant's incarnation: how many times it has left the shard plan. Default: 0. */
  readonly life?: number | undefined;
  /** When the transaction began, in log time (ms since 1970). */
  readonly at?: number | undefined;
  /** Each participant's commands, in ascending order of group name. At least two parts. */
  readonly parts: readonly TransactionPart<C>[];
}

/** The fields that identify a transaction in commands to participants other than the first. */
interface TransactionIdentity {
  /** The name of the first participant, which holds the transaction record. */
  readonly from: string;
  /** The transaction id: the index of its `begin` entry in the first participant's log. */
  readonly transaction: number;
  readonly life?: number | undefined;
  /** Low watermark: all of the first participant's transactions with lower ids have finished. */
  readonly floor: number;
}

/**
 * A command of the two-phase-commit protocol. `begin` prepares the first participant. `hold`
 * prepares each later participant except the last. `decide` requests the commit decision from the
 * last participant. `isDone` is true to commit and false to abort.
 */
export type TransactionCommand<C, R> =
  /** One-phase commit for a transaction with a single participant. Takes no locks. */
  | {
      readonly order: 'run';
      readonly commands: readonly C[];
      /** Set for a batch of independent commands, of which only the first few may be run. */
      readonly isDivisible?: true;
    }
  | { readonly order: 'begin'; readonly parts: readonly TransactionPart<C>[] }
  | (TransactionIdentity & { readonly order: 'hold'; readonly commands: readonly C[] })
  | (TransactionIdentity & {
      readonly order: 'decide';
      readonly commands: readonly C[];
      /** Whether all other participants are prepared. If false, the decision is to abort. */
      readonly isReady: boolean;
    })
  /** Commits or aborts at a participant other than the first and the last. */
  | (TransactionIdentity & { readonly order: 'end'; readonly isDone: boolean })
  /** Commits or aborts at the first participant, after all others, and deletes the record. */
  | {
      readonly order: 'close';
      readonly transaction: number;
      readonly isDone: boolean;
      /** The other groups' results. A recovery coordinator saves them for the original caller. */
      readonly answers?: ResultsByGroup<R> | undefined;
    };

/** A participant's response, or a delivery failure. `notDone`: the command had no effect. */
export type ParticipantResponse<R> =
  ParticipantResult<R> | { readonly verdict: FailureType; readonly reason: string };

export type CommandResult<R> = { readonly result: R } | { readonly error: string };

export type ResultsByGroup<R> = Readonly<Record<string, readonly CommandResult<R>[]>>;

/** The reason for a no vote: a redirect for a shard that has moved, or a failed precondition. */
export type AbortReason<R> = { readonly objection: ShardObjection } | { readonly refusal: R };

/** The deterministic result of applying a protocol command. `begun` and `held` are yes votes. */
export type ParticipantResult<R> =
  | {
      readonly verdict: 'begun';
      readonly transaction: number;
      readonly life?: number | undefined;
      readonly floor: number;
    }
  | { readonly verdict: 'held' }
  /** The command had no effect, because its shards are locked or migrating. */
  | { readonly verdict: 'busy'; readonly objection: ShardObjection }
  | { readonly verdict: 'refused'; readonly why: AbortReason<R> }
  /** The commit decision. The earliest decision is final, and repeated requests return it. */
  | {
      readonly verdict: 'decided';
      readonly isDone: boolean;
      readonly answers?: readonly CommandResult<R>[] | undefined;
      readonly why?: AbortReason<R> | undefined;
    }
  | { readonly verdict: 'ended'; readonly answers?: readonly CommandResult<R>[] | undefined }
  /** The transaction's outcome and all results, if the first participant still remembers them. */
  | {
      readonly verdict: 'closed';
      readonly isDone?: boolean | undefined;
      readonly answers?: ResultsByGroup<R> | undefined;
    }
  /** The command is stale: its transaction's id is below the low watermark. */
  | { readonly verdict: 'over' }
  | { readonly verdict: 'malformed'; readonly reason: string };
