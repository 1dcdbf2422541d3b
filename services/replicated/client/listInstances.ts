/** Lists and counts instances across all groups. Each shard counts once, even while it migrates. */

import { warnOnce } from '../../../actors/basics/warnings.js';
import { Deadline } from '../../../actors/client/deadline.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import { systemClock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import type { InstanceSummary } from '../../operations/admin/actorAdmin.js';
import type { PackedState } from '../model/packing/packedState.js';
import { earlierReleaseReason, type ReleaseTag } from '../model/state/instanceCommand.js';
import {
  allShards,
  type InstanceCounts,
  type InstanceFilter,
  type ScanQuery,
  type ScanResult,
  type StateCount,
  summarize,
} from '../reads/listing/scanInstances.js';
import { type ActorConnection, groupsOf } from './followChanges.js';
import { rejectionTextOf, sendRequest } from './sendRequest.js';

export interface ListedState extends ReleaseTag {
  readonly address: string;
  readonly snapshot: PackedState;
  /** Replaces `snapshot` if the query has `isSummary`. */
  readonly summary?: InstanceSummary;
}

const timeoutMsDefault = 5_000;

export async function listInstances(
  connection: ActorConnection,
  query: Omit<ScanQuery, 'scan'> & { readonly limit: number },
  options?: ReadOptions,
): Promise<{
  readonly states: readonly ListedState[];
  readonly next: string | undefined;
  readonly isMigrating?: true;
}> {
  const states: ListedState[] = [];
  const clock = connection.clock ?? systemClock();
  const deadline = new Deadline(clock, options);
  let next = query.after;
  let isMigrating = false;
  do {
    const limit = query.limit - states.length;
    const scanQuery = { ...query, scan: 'list', limit, after: next } as const;
    const results = await scanAllShards(connection, scanQuery, deadline.nextOptions());
    next = lowestCursor(results);
    isMigrating ||= results.some((result) => result.isMigrating);
    const listedStates = results
      .flatMap(({ instances, release = 1 }) =>
        instances.map((state) => ({ release, ...state }) as ListedState),
      )
      .filter(({ address }) => next === undefined || address <= next)
      .sort((a, b) => (a.address < b.address ? -1 : 1));
    if (listedStates.length > limit) next = listedStates[limit - 1]!.address;
    for (const state of listedStates.slice(0, limit)) states.push(state);
    // A server in this process responds at once, so its previews would add up to one long pause.
    if (isMigrating && options?.consistency === 'local') await sleep(clock, 0);
  } while (next !== undefined && states.length < query.limit);
  return { states, next, ...(isMigrating && { isMigrating }) };
}

function lowestCursor(results: readonly ScanResult[]): string | undefined {
  return results.flatMap(({ next }) => next ?? []).sort()[0];
}

export async function countInstances(
  connection: ActorConnection,
  filter: InstanceFilter,
  options?: ReadOptions,
): Promise<InstanceCounts> {
  const { counts, isMigrating } = await countStates(connection, filter, options);
  return { ...summarize(counts), ...(isMigrating && { isMigrating }) };
}

export async function countStates(
  connection: ActorConnection,
  filter: InstanceFilter,
  options?: ReadOptions,
): Promise<{ readonly counts: readonly StateCount[]; readonly isMigrating: boolean }> {
  let isMigrating = false;
  const counts: StateCount[] = [];
  const deadline = new Deadline(connection.clock ?? systemClock(), options);
  const scan = async (query: ScanQuery): Promise<void> => {
    const results = await scanAllShards(connection, query, deadline.nextOptions());
    for (const result of results) for (const count of result.counts) counts.push(count);
    isMigrating ||= results.some((result) => result.isMigrating);
    const unfinishedScans = results.filter(({ next }) => next !== undefined);
    await Promise.all(
      unfinishedScans.map(({ shards, next }) => scan({ ...query, shards, after: next })),
    );
  };
  await scan({ ...filter, scan: 'count' });
  return { counts, isMigrating };
}

/**
 * Returns results that cover each shard of the query exactly once. A migrating shard may appear in
 * no response or in two, so the groups are queried again for the shards that are not covered yet.
 */
async function scanAllShards(
  connection: ActorConnection,
  query: ScanQuery,
  options: ReadOptions = {},
): Promise<readonly ScanResult[]> {
  const clock = connection.clock ?? systemClock();
  const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? timeoutMsDefault);
  const deadline = new Deadline(clock, options);
  const missingShards = new Set(query.shards ?? allShards);
  const acceptedResults: ScanResult[] = [];
  for (let { shards } = query; ; shards = [...missingShards]) {
    const groups = await groupsOf(connection);
    const attemptOptions = deadline.nextOptions();
    const responses = await Promise.allSettled(
      groups.map((group) =>
        sendRequest<ScanResult>(group, 'query', { ...query, shards }, attemptOptions),
      ),
    );
    for (const response of responses) {
      if (response.status === 'rejected') continue;
      const result = response.value;
      if (query.context !== undefined && result.hasContextFilter !== true)
        throw new RaftError(
          'RAFT_VERSION',
          'notDone',
          `cannot filter by context: ${earlierReleaseReason}`,
        );
      if (
        result.shards.length === 0 ||
        !result.shards.every((scannedShard) => missingShards.has(scannedShard))
      )
        continue;
      for (const shard of result.shards) missingShards.delete(shard);
      acceptedResults.push(result);
      if (result.warning !== undefined) warnOnce(result.warning);
    }
    // A group that did not answer does not matter if the others serve all shards.
    if (missingShards.size === 0) return acceptedResults;
    for (const response of responses)
      if (response.status === 'rejected') throw withClearerMessage(response.reason);
    await sleep(clock, backoffMs('handover'), options.signal);
    if (clock.monotonicMs() >= deadlineMs) {
      const reason = `no group of this connection serves shard ${[...missingShards][0]}`;
      throw new RaftError('RAFT_TIMEOUT', 'notDone', reason);
    }
  }
}

/** Replaces the misleading error that a raftchart 0.2.0 server returns for a list query. */
export function withClearerMessage(cause: unknown): unknown {
  if (rejectionTextOf(cause, 'noListQuery') === undefined) return cause;
  return new RaftError('RAFT_VERSION', 'notDone', `cannot list: ${earlierReleaseReason}`, {
    cause,
  });
}
