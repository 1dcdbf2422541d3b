/** Lists and counts instances across all groups. Each shard counts once, even while it migrates. */

import { warnOnce } from '../../../actors/basics/warnings.js';
import { Deadline } from '../../../actors/client/deadline.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import { systemClock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import type { InstanceSummary } from '../../platform/operations/admin/actorAdmin.js';
import type { PackedState } from '../model/packing/packedState.js';
import { type VersionTag } from '../model/state/instanceCommand.js';
import { precedes } from '../model/state/sortKeys.js';
import { type ScanFilter } from '../reads/listing/listFilter.js';
import {
  allShards,
  type InstanceCounts,
  type ScanQuery,
  type ScanResult,
  type StateCount,
  summarize,
} from '../reads/listing/scanInstances.js';
import { type ActorConnection, groupsOf } from './followChanges.js';
import { sendRequest } from './sendRequest.js';

export interface ListedState extends VersionTag {
  readonly address: string;
  readonly snapshot: PackedState;
  /** Replaces `snapshot` if the query has `isSummary`. */
  readonly summary?: InstanceSummary;
}

interface SortedState extends ListedState {
  /** Where the list has this instance. In an unsorted list, that is its address. */
  readonly position: string;
}

const timeoutMsDefault = 5_000;

export async function listInstances(
  connection: ActorConnection,
  query: Omit<ScanQuery, 'scan'> & { readonly limit: number },
  options?: ReadOptions,
): Promise<{
  readonly states: readonly SortedState[];
  readonly next: string | undefined;
  readonly isMigrating?: true;
  /** Why the filter cannot match some of the stored values. */
  readonly warning: string | undefined;
}> {
  const states = new Map<string, SortedState>();
  const isDescending = query.sort?.isDescending;
  const compare = (a: string, b: string): number => (precedes(a, b, isDescending) ? -1 : 1);
  const clock = connection.clock ?? systemClock();
  const deadline = new Deadline(clock, options);
  let next = query.after;
  let isMigrating = false;
  let warning: string | undefined;
  do {
    const limit = query.limit - states.size;
    const scanQuery = { ...query, scan: 'list', limit, after: next } as const;
    const results = await scanAllShards(connection, scanQuery, deadline.nextOptions());
    [next] = results.flatMap((result) => result.next ?? []).sort(compare);
    isMigrating ||= results.some((result) => result.isMigrating);
    warning ??= results.find((result) => result.warning !== undefined)?.warning;
    const listedStates = results
      .flatMap(({ instances, positions, release: machinesVersion = 1 }) =>
        instances.map(
          (state, n) =>
            ({
              release: machinesVersion,
              position: positions?.[n] ?? state.address,
              ...state,
            }) as SortedState,
        ),
      )
      .filter(({ position }) => next === undefined || !precedes(next, position, isDescending))
      .sort((a, b) => compare(a.position, b.position));
    if (listedStates.length > limit) next = listedStates[limit - 1]!.position;
    for (const state of listedStates.slice(0, limit)) {
      // If a value has changed between two queries, the page has only the later position.
      states.delete(state.address);
      states.set(state.address, state);
    }
    // A server in this process responds at once, so its previews would add up to one long pause.
    if (isMigrating && options?.consistency === 'local') await sleep(clock, 0);
  } while (next !== undefined && states.size < query.limit);
  return { states: [...states.values()], next, warning, ...(isMigrating && { isMigrating }) };
}

export async function countInstances(
  connection: ActorConnection,
  filter: ScanFilter,
  options?: ReadOptions,
): Promise<InstanceCounts> {
  const { counts, isMigrating } = await countStates(connection, filter, options);
  return { ...summarize(counts), ...(isMigrating && { isMigrating }) };
}

export async function countStates(
  connection: ActorConnection,
  filter: ScanFilter,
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
      if (
        result.shards.length === 0 ||
        !result.shards.every((scannedShard) => missingShards.has(scannedShard))
      )
        continue;
      assertIndexed(result);
      for (const shard of result.shards) missingShards.delete(shard);
      acceptedResults.push(result);
      if (result.warning !== undefined) warnOnce(result.warning);
    }
    // A group that did not answer does not matter if the others serve all shards.
    if (missingShards.size === 0) return acceptedResults;
    for (const response of responses) if (response.status === 'rejected') throw response.reason;
    await sleep(clock, backoffMs('handover'), options.signal);
    if (clock.monotonicMs() >= deadlineMs) {
      const reason = `no group of this connection serves shard ${[...missingShards][0]}`;
      throw new RaftError('RAFT_TIMEOUT', 'notDone', reason);
    }
  }
}

function assertIndexed({ unindexedPath: path }: ScanResult): void {
  if (path === undefined) return;
  const remedy = `add '${path}' to this machine's \`indexes\` in replicate(), and deploy that`;
  throw new RangeError(`an order or a range needs an index on context.${path}; ${remedy}`);
}
