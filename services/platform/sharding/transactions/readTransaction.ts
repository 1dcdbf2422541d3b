/**
 * Read-only cross-group transactions: optimistic reads with validation, without log entries.
 *
 * The read phase reads every part from any replica, even a stale one. The validation phase starts
 * after all reads have returned, and asks each group at a linearizable point whether the shards are
 * unchanged. If all groups confirm, the values were all current at the moment between the two
 * phases. Write-locked and migrating shards fail validation, because they may already have changed
 * in another group.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { ShardReading } from './shardChanges.js';

export interface ReadPart<Q> {
  readonly group: string;
  readonly query: Q;
  readonly shards: readonly number[];
}

export interface IndexedResult<A> {
  readonly index: number;
  readonly answer: A;
}

/**
 * The result of reading from one group, or the reason why there is none. `elsewhere`: the group
 * does not serve the shards now. `silent`: the group does not respond.
 */
export type PartReadResult<A> = IndexedResult<A> | 'elsewhere' | 'silent';

export interface ReadTransactionOptions<Q, A, T> {
  readonly clock: Pick<Clock, 'schedule'>;
  /**
   * Splits the read by group. Called for each attempt, because shards move. Returns undefined if a
   * move has left one query with shards in several groups.
   */
  parts(): readonly ReadPart<Q>[] | undefined;
  /** Reads one group's part. The first attempt may read stale state, but a retry must not. */
  readPart(part: ReadPart<Q>, isFirst: boolean, onRead: (result: PartReadResult<A>) => void): void;
  join(partResults: readonly A[]): T;
  /** Checks that the shards are unchanged. Reports undefined if the group does not respond. */
  validate(
    group: string,
    reading: ShardReading,
    onValidated: (isUnchanged: boolean | undefined) => void,
  ): void;
}

export type ReadOutcome<T> =
  /** The read succeeded. `isRepeated` means that it took more than one attempt. */
  | { readonly type: 'read'; readonly whole: T; readonly isRepeated: boolean }
  /** Concurrent writes invalidated every attempt. The caller can fall back to taking locks. */
  | { readonly type: 'changing' }
  | { readonly type: 'silent'; readonly group: string };

/**
 * The maximum number of attempts to read and validate. From the second attempt on, the waits are 1,
 * 2, 4 and 8 ms. Waiting is better than falling back to a locking read, which blocks all other
 * locking reads of the same shards.
 */
const attemptsMax = 6;

/** Runs a read-only transaction and calls `done` once. */
export function readTransaction<Q, A, T>(
  options: ReadTransactionOptions<Q, A, T>,
  done: (outcome: ReadOutcome<T>) => void,
): void {
  new ReadAttempt(options, done, 1).begin();
}

/**
 * A group's response to a read or a validation: true for success, false for failure, or the group's
 * name if it did not respond.
 */
type PhaseResponse = boolean | string;

class ReadAttempt<Q, A, T> {
  readonly #options: ReadTransactionOptions<Q, A, T>;
  readonly #done: (outcome: ReadOutcome<T>) => void;
  readonly #attemptNumber: number;

  constructor(
    options: ReadTransactionOptions<Q, A, T>,
    done: (outcome: ReadOutcome<T>) => void,
    attempt: number,
  ) {
    this.#options = options;
    this.#done = done;
    this.#attemptNumber = attempt;
  }

  begin(): void {
    const options = this.#options;
    const parts = options.parts();
    if (parts === undefined) return this.#done({ type: 'changing' });
    const results: IndexedResult<A>[] = [];
    const onResponse = this.#collectResponses(parts.length, () => {
      this.#validate(parts, results, options.join(results.map(({ answer }) => answer)));
    });
    for (const [partIndex, part] of parts.entries()) {
      options.readPart(part, this.#attemptNumber === 1, (result) => {
        if (typeof result === 'object') results[partIndex] = result;
        onResponse(result === 'silent' ? part.group : result !== 'elsewhere');
      });
    }
  }

  #validate(
    parts: readonly ReadPart<Q>[],
    results: readonly IndexedResult<A>[],
    joinedResult: T,
  ): void {
    const isRepeated = this.#attemptNumber > 1;
    const onValidated = this.#collectResponses(parts.length, () =>
      this.#done({ type: 'read', whole: joinedResult, isRepeated }),
    );
    for (const [partIndex, { group, shards }] of parts.entries()) {
      const { index } = results[partIndex]!;
      this.#options.validate(group, { index, shards }, (isUnchanged) =>
        onValidated(isUnchanged ?? group),
      );
    }
  }

  /** Collects `count` responses. Calls `onSuccess` if all succeed; otherwise retries or fails. */
  #collectResponses(count: number, onSuccess: () => void): (response: PhaseResponse) => void {
    let pendingCount = count;
    let combined: PhaseResponse = true;
    return (response) => {
      if (response !== true && typeof combined !== 'string') combined = response;
      if (--pendingCount > 0) return;
      if (combined === true) onSuccess();
      else if (typeof combined === 'string') this.#done({ type: 'silent', group: combined });
      else this.#retry();
    };
  }

  #retry(): void {
    const attempt = this.#attemptNumber;
    const nextAttempt = new ReadAttempt(this.#options, this.#done, attempt + 1);
    if (attempt === attemptsMax) this.#done({ type: 'changing' });
    // The first attempt may have failed only because it read a stale replica, so retry at once.
    else if (attempt === 1) nextAttempt.begin();
    else scheduleRetry(this.#options.clock, 'transaction', () => nextAttempt.begin(), attempt - 2);
  }
}
