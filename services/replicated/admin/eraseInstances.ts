/**
 * Erases forgotten instances from the files of all servers. Every step is idempotent.
 *
 * 1. It waits until no outbox has a message from or to the instances.
 * 2. The group of each instance removes the data from its receipts.
 * 3. It checks that no shard has moved meanwhile, so no group has a copy from before.
 * 4. Each group drops the results that its sessions have cached until then, after a grace period.
 *    The replicated state is then free of the instances.
 * 5. Each member replaces its log and its snapshots with a new snapshot (`awaitPurge.ts`).
 *
 * All groups take part, because any may have owned an instance, or logged a message from it.
 */
import { asError, RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import type {
  EraseRequest,
  EraseResult,
  InstanceName,
} from '../../platform/operations/admin/actorAdmin.js';
import { jsonShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { type ActorConnection, groupsOf } from '../client/followChanges.js';
import { sendRequest } from '../client/sendRequest.js';
import { toStored } from '../model/state/commandCodec.js';
import { addressOf } from '../model/state/instance.js';
import { shardCount } from '../model/state/shardMapping.js';
import { assertFields, type Catalog, invalidCursor } from './adminRequests.js';
import {
  appendPurge,
  awaitPurge,
  describeSilentMembers,
  erasureLimits,
  type NamedGroup,
} from './awaitPurge.js';

const keysMax = 1_000;
const requestsAtOnce = 32;

export async function eraseInstances(
  connection: ActorConnection,
  request: EraseRequest,
  readCatalog: () => Promise<Catalog>,
): Promise<EraseResult> {
  assertFields('erase', request, 'cursor' in Object(request) ? ['cursor'] : ['machine', 'keys']);
  const clock = connection.clock ?? systemClock();
  const groupNames = connection.groupNames?.() ?? [];
  const groups = (await groupsOf(connection)).map((group, n) => ({
    name: groupNames[n] ?? `group ${n + 1}`,
    connection: group,
    clock,
  }));
  if ('cursor' in request) return awaitPurges(groups, indexesOf(request.cursor, groups));
  const { machine, keys } = request;
  if (!Array.isArray(keys) || keys.length === 0 || keys.length > keysMax)
    throw new RangeError(`keys must be a list of 1 to ${keysMax} keys`);
  try {
    const catalog = await readCatalog();
    const names = keys.map((key: string) => catalog.resolve({ machine, key }));
    const problems = await eraseFromState(connection, groups, names, clock);
    if (problems.length > 0) return { isComplete: false, problems };
    const marks = await Promise.all(groups.map((group) => appendPurge(group)));
    await sleep(clock, erasureLimits.resultGraceMs);
    const indexes = await Promise.all(groups.map((group, n) => appendPurge(group, marks[n])));
    return await awaitPurges(groups, indexes);
  } catch (error) {
    if (error instanceof RangeError) throw error;
    const silent = await Promise.all(groups.map(describeSilentMembers));
    return { isComplete: false, problems: [asError(error).message, ...silent.flat()] };
  }
}

/** Resolves with the obstacles, if there are any. */
async function eraseFromState(
  connection: ActorConnection,
  groups: readonly NamedGroup[],
  names: readonly InstanceName[],
  clock: Clock,
): Promise<readonly string[]> {
  const endMs = clock.monotonicMs() + erasureLimits.obstacleWaitMs;
  const readWaiting = () => keysWhere(names, (name) => hasMessages(groups, name));
  for (; ; await sleep(clock, backoffMs('unavailable'))) {
    const owners = await readOwners(groups);
    const waitingBefore = await readWaiting();
    // This comes second, because the last message may have created the instance again.
    const existing = await keysWhere(
      names,
      async (name) => !(await eraseReceipts(connection, name)),
    );
    if (existing.length > 0) return existing.map((key) => `${key} exists; forget it first`);
    // The groups are read at different moments, between which a message may have bounced.
    const waiting = waitingBefore.length > 0 ? waitingBefore : await readWaiting();
    const problems = waiting.map(
      (key) => `a message from or to ${key} waits for delivery; see \`actors list --deploy\``,
    );
    if (owners === undefined || owners !== (await readOwners(groups)))
      problems.push('shards are moving, or their group is out of reach; see `raftchart shards`');
    if (problems.length === 0 || clock.monotonicMs() >= endMs) return problems;
  }
}

/** Resolves with false if the instance exists. */
async function eraseReceipts(connection: ActorConnection, name: InstanceName): Promise<boolean> {
  const command = toStored({ kind: 'erase', ...name });
  let result: { readonly exists?: true; readonly isPartial?: true };
  do result = await sendRequest(connection, 'execute', command);
  while (result.isPartial);
  return result.exists !== true;
}

async function keysWhere(
  names: readonly InstanceName[],
  test: (name: InstanceName) => Promise<boolean>,
): Promise<readonly string[]> {
  const keys: string[] = [];
  for (let first = 0; first < names.length; first += requestsAtOnce) {
    const batch = names.slice(first, first + requestsAtOnce);
    const results = await Promise.all(batch.map(test));
    for (const [n, { key }] of batch.entries()) if (results[n]) keys.push(key);
  }
  return keys;
}

async function hasMessages(groups: readonly NamedGroup[], name: InstanceName): Promise<boolean> {
  const query = { inspect: 'messages', address: addressOf(name.machine, name.key) };
  const replies = await Promise.all(
    groups.map((it) => sendRequest<{ inspected: unknown[] }>(it.connection, 'query', query)),
  );
  return replies.some(({ inspected }) => inspected.length > 0);
}

/** Returns a text that changes with each move. Undefined unless all shards rest in these groups. */
async function readOwners(groups: readonly NamedGroup[]): Promise<string | undefined> {
  const statuses: ShardStatus[] = [];
  for (const { connection } of groups) {
    try {
      const response = await connection.query(jsonShardCodec.statusQuery as never);
      statuses.push(jsonShardCodec.readAnswer(response) as ShardStatus);
    } catch (error) {
      // A group without shards rejects this query.
      const isRejected = error instanceof RaftError && error.code === 'RAFT_APPLY_THREW';
      if (isRejected && groups.length === 1) return '';
      throw error;
    }
  }
  const ranges = statuses.flatMap(({ owned }) => owned);
  const count = ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  if (count !== shardCount || statuses.some((it) => it.open.length > 0 || it.recovery))
    return undefined;
  return JSON.stringify(statuses.map(({ owned, nextMove }) => [owned, nextMove]));
}

async function awaitPurges(
  groups: readonly NamedGroup[],
  indexes: readonly number[],
): Promise<EraseResult> {
  const outcomes = await Promise.all(groups.map((group, n) => awaitPurge(group, indexes[n]!)));
  const problems = outcomes.flatMap((it) => it.problems);
  const cursor = groups.map(({ name }, n) => `${encodeURIComponent(name)}:${indexes[n]}`).join();
  const isAtWork = outcomes.some((it) => it.isAtWork);
  return { isComplete: problems.length === 0, problems, ...(isAtWork && { cursor }) };
}

/** The cursor lists `<group>:<index of its purge>`. */
function indexesOf(cursor: string, groups: readonly NamedGroup[]): readonly number[] {
  const pairs = typeof cursor === 'string' ? cursor.split(',').map((it) => it.split(':')) : [];
  return groups.map(({ name }) => {
    const index = Number(pairs.find(([group]) => group === encodeURIComponent(name))?.[1]);
    if (!Number.isSafeInteger(index) || index < 1) throw invalidCursor();
    return index;
  });
}
