/**
 * Collects the changes of all groups, as the witness of a history. A transaction across groups is
 * one commit, at the moment of its decision: its other parts are locked until they are applied.
 */
import { pushAll } from '../../../machines/basics/arrays.js';
import type { TransactionCommand } from '../../../services/platform/sharding/transactions/transactionCommand.js';
import type { Change, Commit } from '../../../sim/linearizability/witness.js';

export class CommitRecorder {
  readonly commits: (Commit & { readonly changes: Change[] })[] = [];
  readonly #clock: { readonly nowMs: number };
  readonly #changesByTransaction = new Map<string, Change[]>();

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  /** Records the changes of one command, even if it has none. */
  add(changes: readonly Change[], transaction?: string): void {
    const earlier = this.#changesByTransaction.get(transaction ?? '');
    if (earlier !== undefined) return pushAll(earlier, changes);
    if (transaction === undefined && changes.length === 0) return;
    const commit = { atMs: this.#clock.nowMs, changes: [...changes] };
    this.commits.push(commit);
    if (transaction !== undefined) this.#changesByTransaction.set(transaction, commit.changes);
  }

  /**
   * Moves the changes of `parts` since a transaction's decision into its commit. Call it before a
   * participant applies its part, which sees those changes: a key can expire while it is locked.
   */
  absorb(transaction: string, parts: readonly string[]): void {
    const own = this.#changesByTransaction.get(transaction);
    if (own === undefined) return;
    const { commits } = this;
    const isLocked = ({ part }: Change): boolean => parts.includes(part);
    const decision = commits.findLastIndex(({ changes }) => changes === own);
    for (const { changes } of commits.slice(decision + 1)) {
      for (const change of changes.splice(0)) (isLocked(change) ? own : changes).push(change);
    }
  }

  /** Forgets the transactions that a lost group has begun, because it may reuse their ids. */
  forget(group: string): void {
    for (const name of this.#changesByTransaction.keys())
      if (name.startsWith(`${group} `)) this.#changesByTransaction.delete(name);
  }
}

/** Names the transaction across groups to which a command in the log of `group` belongs, if any. */
export function transactionOf(
  group: string,
  order: TransactionCommand<unknown, unknown> | undefined,
): string | undefined {
  if (order === undefined || !('transaction' in order)) return undefined;
  return `${'from' in order ? order.from : group} ${order.transaction}`;
}
