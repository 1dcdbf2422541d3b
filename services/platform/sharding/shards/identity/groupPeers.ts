/** The requests that one group sends to another to compare and repair their states. */
import type {
  ParticipantResult,
  TransactionCommand,
} from '../../transactions/transactionCommand.js';
import type { ShardOrder, ShardVerdict } from '../controlCommands.js';
import type { ShardStatus } from '../shardStatus.js';

/** Requests to other groups. Each calls `done` once, asynchronously, with undefined on failure. */
export interface GroupPeers {
  /** Reads a group's status linearizably. */
  status(group: string, done: (status: ShardStatus | undefined) => void): void;
  control(
    group: string,
    command: ShardOrder,
    done: (verdict: ShardVerdict | undefined) => void,
  ): void;
  endTransaction(
    group: string,
    command: Extract<TransactionCommand<never, never>, { order: 'end' }>,
    done: (result: ParticipantResult<unknown> | undefined) => void,
  ): void;
}

/** Runs `request` for all groups concurrently. Calls `done` with the results in group order. */
export function requestFromAll<T>(
  groups: readonly string[],
  request: (group: string, done: (result: T) => void) => void,
  done: (results: ReadonlyMap<string, T>) => void,
): void {
  const results = new Map<string, T>();
  if (groups.length === 0) return done(results);
  for (const group of groups) {
    request(group, (result) => {
      if (results.set(group, result).size === groups.length)
        done(new Map(groups.map((name) => [name, results.get(name)!])));
    });
  }
}
