/**
 * Finishes the transactions that a rolled-back log has orphaned. A lock is an orphan if the first
 * participant has no record of its transaction: either that group has lost the record, or the
 * lock's group has lost the entry that released it. No coordinator would ever release such a lock.
 *
 * This is the cooperative termination protocol of two-phase commit: the transaction commits if any
 * other group has committed it. Each group is asked by sending it an abort. If the group has
 * already committed, it returns the results. Otherwise the abort prevents a later commit.
 */

import type { ShardConfiguration } from '../shardConfiguration.js';
import { incarnationOf } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { type GroupPeers, requestFromAll } from './groupPeers.js';

/** A transaction's locks in the group `holder`. `from` is the transaction's first participant. */
export interface GroupLock {
  readonly holder: string;
  readonly from: string;
  readonly transaction: number;
}

export interface OrphansOptions {
  readonly peers: GroupPeers;
  readonly plan: ShardConfiguration;
  readonly statuses: ReadonlyMap<string, ShardStatus>;
  /** The locks seen before `statuses` was read. Only these locks can be declared orphans. */
  readonly earlierLocks: readonly GroupLock[];
  readonly log: (line: string) => void;
}

/** Returns the locks that `group` holds, and all locks of the transactions that `group` began. */
export function locksInvolving(
  group: string,
  statuses: ReadonlyMap<string, ShardStatus>,
): readonly GroupLock[] {
  return [...statuses].flatMap(([holder, { transactions = [] }]) =>
    transactions
      .filter(({ from }) => holder === group || from === group)
      .map(({ from, transaction }) => ({ holder, from, transaction })),
  );
}

/** Whether a group holds locks of a transaction. The first participant releases its locks last. */
export function holdsLocksOf(
  status: ShardStatus | undefined,
  { from, transaction }: Omit<GroupLock, 'holder'>,
): boolean {
  const { transactions = [] } = status ?? {};
  return transactions.some((lock) => lock.from === from && lock.transaction === transaction);
}

export function finishOrphans(options: OrphansOptions, done: () => void): void {
  const { statuses, earlierLocks } = options;
  const orphans = earlierLocks.filter(
    (lock) =>
      holdsLocksOf(statuses.get(lock.holder), lock) && !holdsLocksOf(statuses.get(lock.from), lock),
  );
  const byTransaction = new Map(orphans.map((lock) => [`${lock.transaction} ${lock.from}`, lock]));
  requestFromAll<void>(
    [...byTransaction.keys()],
    (key, onFinished) => finishOrphan(options, byTransaction.get(key)!, onFinished),
    done,
  );
}

function finishOrphan(options: OrphansOptions, lock: GroupLock, done: () => void): void {
  const { peers, plan, statuses, log } = options;
  const { from, transaction } = lock;
  const incarnation = incarnationOf(plan, from);
  const endCommand = (isDone: boolean) =>
    ({ order: 'end', from, transaction, life: incarnation, floor: 0, isDone }) as const;
  const laterGroups = [...statuses.keys()].filter((name) => name > from).sort();
  const holders = laterGroups.filter((name) => holdsLocksOf(statuses.get(name), lock));
  const finish = (isCommitted: boolean) => {
    const outcome = isCommitted ? 'commits' : 'aborts';
    const result = `it ${outcome} in ${holders.join()}`;
    log(`transaction ${transaction} of ${from} was interrupted; ${result}`);
    requestFromAll(
      holders,
      (name, onEnded) => peers.endTransaction(name, endCommand(isCommitted), onEnded),
      done,
    );
  };
  // The last participant decides, so it is asked before any abort can reach another participant.
  const groupsToAsk = laterGroups.filter((name) => !holders.includes(name));
  const askNext = (): void => {
    const nextGroup = groupsToAsk.pop();
    if (nextGroup === undefined) return finish(false);
    peers.endTransaction(nextGroup, endCommand(false), (result) => {
      if (result === undefined) done();
      else if (result.verdict === 'ended' && result.answers !== undefined) finish(true);
      else askNext();
    });
  };
  askNext();
}
