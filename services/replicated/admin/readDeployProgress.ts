/**
 * Joins the groups' reports (`deployReport.ts`) into the progress of a deploy. Each request has a
 * timeout, so a group that is down hides no other.
 */
import { Deadline } from '../../../actors/client/deadline.js';
import { asError } from '../../../actors/raftError.js';
import { systemClock } from '../../../actors/time/clock.js';
import type { VersionStatus } from '../../../actors/versionStatus.js';
import { waitTexts } from '../../platform/operations/admin/activityWaits.js';
import type {
  WaitingActivities,
  WorkerSummary,
} from '../../platform/operations/admin/actorAdmin.js';
import {
  type CodeName,
  codeText,
  type DeployProgress,
  type DeployWait,
  type GroupProgress,
  type ProcessProgress,
} from '../../platform/operations/admin/deployProgress.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { jsonShardCodec } from '../../platform/sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { type ActorConnection, groupsOf } from '../client/followChanges.js';
import type { DeployReport } from '../leader/inspection/deployReport.js';
import { describeMismatch } from '../log/sharding/chartsInUse.js';
import { allShards } from '../reads/listing/scanInstances.js';

/** It exceeds the second for which a server waits for a silent member. */
const timeoutMs = 2_500;
/** Younger messages are in flight, and do not count as waiting, in ms. */
const messageAgeMsMin = 1_000;

interface Group extends DeployReport {
  readonly name: string;
  readonly servesReads: boolean;
  readonly workers: readonly WorkerSummary[];
  readonly activities: readonly WaitingActivities[];
  readonly shards: ShardStatus | undefined;
}

export async function readDeployProgress(connection: ActorConnection): Promise<DeployProgress> {
  const names = connection.groupNames?.() ?? [];
  const replies = await Promise.all(
    (await groupsOf(connection)).map((group, position) =>
      readGroup(connection, group, names[position] ?? `group ${position + 1}`),
    ),
  );
  const known = replies.filter((reply) => 'members' in reply);
  const groups = replies.map((reply) => ('members' in reply ? progressOf(reply, known) : reply));
  return { isComplete: groups.every(({ waits }) => waits.length === 0), groups };
}

async function readGroup(
  connection: ActorConnection,
  group: ActorConnection,
  name: string,
): Promise<Group | GroupProgress> {
  const abortController = new AbortController();
  const { signal } = abortController;
  const deadline = new Deadline(connection.clock ?? systemClock(), { timeoutMs });
  const read = (query: unknown) =>
    deadline
      .wait(group.query(query as never, { consistency: 'local', signal }))
      .catch(() => undefined);
  try {
    const [report, workers, status] = await Promise.all([
      deadline.wait(
        group.watch({ inspect: 'deploy' } as never, { signal }) as Promise<DeployReport>,
      ),
      read({ inspect: 'workers' }),
      // A group without shards rejects this query.
      read(jsonShardCodec.statusQuery),
    ]);
    const shards = status && (jsonShardCodec.readAnswer(status) as ShardStatus);
    return {
      ...report,
      name,
      servesReads: workers !== undefined,
      workers: workers?.inspected ?? [],
      activities: workers?.waiting ?? [],
      shards,
    };
  } catch (error) {
    const text = `the group does not respond (${asError(error).message}); start its servers`;
    return { name, processes: [], waits: [{ kind: 'group', text }] };
  } finally {
    abortController.abort('the report is complete');
  }
}

const counted = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? '' : 's'}`;

function codeOf(versions: VersionStatus | undefined): CodeName {
  return { version: versions?.deployed, charts: versions?.chartSets?.[0] };
}

/** A group without charts will take any code. */
function isSameCode(a: CodeName, b: CodeName): boolean {
  if (a.version === 0 || b.version === 0) return true;
  const [own, other] = [a.charts ?? '', b.charts ?? ''];
  // The id of a worker's charts lacks the suffix for the context fields.
  return a.version === b.version && (own.startsWith(other) || other.startsWith(own));
}

function progressOf(group: Group, all: readonly Group[]): GroupProgress {
  const { name, version, charts, members } = group;
  const { total, pending, refused } = group.instances;
  const rowOf = (id: string, role: ProcessProgress['role'], own: CodeName): ProcessProgress => {
    const code = isSameCode(own, group) ? 'active' : 'other';
    return {
      id,
      role,
      version: own.version,
      charts: own.charts,
      code: own.version ? code : 'unknown',
    };
  };
  const servers = members.map(({ id, versions }) => ({
    ...rowOf(id, versions?.isLeading ? 'leader' : 'follower', codeOf(versions)),
    startedAtMs: versions?.startedAtMs,
  }));
  const workers = group.workers
    .filter(({ isLost }) => !isLost)
    .map((it) => rowOf(it.id, 'worker', it));
  const other = all.find((it) => !isSameCode(it, group));
  const texts: Record<DeployWait['kind'], readonly (string | false | undefined)[]> = {
    group: [
      !group.hasLeader && 'the group has no leader; start a majority of its servers',
      group.hasLeader && group.isReplaying && 'the server that reports is replaying its log',
      group.hasLeader &&
        !group.servesReads &&
        'the group serves no reads, so its workers are unknown',
      other &&
        `${other.name} runs ${codeText(other)}; finish or roll back the deploy in all groups`,
    ],
    server: members.map(({ id, versions }) => serverWait(id, versions, group)),
    worker: workers.map(
      ({ id, code }) =>
        code === 'other' && `${id} has other charts; deploy the same code to servers and workers`,
    ),
    switch: switchWaits(group),
    migration: [
      pending > 0 && `the leader has yet to adapt ${counted(pending, 'instance')}`,
      refused > 0 &&
        `${counted(refused, 'instance')} did not fit and failed; ` +
          'see `actors list --condition failed`, and deploy charts that fit, or forget each',
    ],
    messages: messageWaits(group, all),
    // The other reasons come from load, and not from a deploy.
    activities: group.activities
      .filter(({ waitsFor }) => waitsFor === 'code' || waitsFor === 'worker')
      .map(
        (it) =>
          `${counted(it.count, 'attempt')} of ${it.machine}/${it.activity}, ` +
          `waiting for ${waitTexts[it.waitsFor]}`,
      ),
    moves: moveWaits(group, all),
  };
  const waits = Object.entries(texts).flatMap(([kind, list]) =>
    list.flatMap((text) => (text ? { kind: kind as DeployWait['kind'], text } : [])),
  );
  const instances = { total, migrated: total - pending - refused };
  return { name, version, charts, instances, processes: [...servers, ...workers], waits };
}

function serverWait(
  id: string,
  versions: VersionStatus | undefined,
  group: Group,
): string | undefined {
  if (versions === undefined) return `${id} does not respond; start it`;
  const { blockedBy, notReady, deployed, chartSets = [] } = versions;
  if (blockedBy === undefined) return notReady && `${id} ${notReady}`;
  const problem = `${id} cannot take over: ${blockedBy.replaceAll('\n', ' ')}`;
  if (deployed < group.version || versions.isSuperseded) return problem;
  const remedy = `${problem}. Or change or forget these instances, or roll back`;
  return group.members.some((it) => chartSets.includes(it.versions?.fittedCharts ?? ''))
    ? `${remedy}. They stopped fitting after the check, ` +
        'and fail if you restart the other servers anyway'
    : remedy;
}

/**
 * Says for each inactive code on the servers what it waits for; see `leader/deploys/deployment.ts`.
 */
function switchWaits(group: Group): string[] {
  const { members } = group;
  const waits = new Map<string, string>();
  for (const { id, versions } of members) {
    const code = codeOf(versions);
    if (versions === undefined || isSameCode(code, group)) continue;
    if (versions.isSuperseded || versions.deployed < group.version) {
      waits.set(id, `${id} has the previous code; restart it with ${codeText(group)}`);
      continue;
    }
    const lacking = members.filter((it) => !isSameCode(codeOf(it.versions), code));
    const hasBefore = versions.chartSets?.includes(group.charts ?? '');
    let awaited = hasBefore ? '`upgrade()` or `autoUpgrade`' : 'the check of the instances';
    if (lacking.length > 0)
      awaited = `a restart of ${lacking.map((it) => it.id).join(', ')} with that code`;
    waits.set(codeText(code), `${codeText(code)} waits for ${awaited}`);
  }
  return [...waits.values()];
}

const includes =
  (shard: number) =>
  ({ first, last }: Shards) =>
    first <= shard && shard <= last;

function plannedOwnerOf({ shards }: Group, shard: number): string | undefined {
  return shards?.plan.ranges.find(includes(shard))?.group;
}

function messageWaits(group: Group, all: readonly Group[]): string[] {
  const byReceiver = new Map<string, { count: number; ageMs: number }>();
  for (const { shard, count, ageMs } of group.messages) {
    const owner = all.find(({ shards }) => shards?.owned.some(includes(shard)));
    const name = owner?.name ?? plannedOwnerOf(group, shard) ?? group.name;
    const sum = byReceiver.get(name) ?? { count: 0, ageMs };
    byReceiver.set(name, { count: sum.count + count, ageMs: Math.max(sum.ageMs, ageMs) });
  }
  return [...byReceiver].flatMap(([name, { count, ageMs }]) => {
    if (ageMs < messageAgeMsMin) return [];
    const receiver = all.find((it) => it.name === name);
    let awaited = 'capacity, a moving shard, or a paused receiver';
    if (!receiver?.hasLeader || !group.hasLeader) awaited = 'a leader in both groups';
    else if (!isSameCode(receiver, group)) awaited = 'the same code in both groups';
    const seconds = Math.round(ageMs / 1_000);
    return `${counted(count, 'message')} to ${name}, waiting up to ${seconds} s for ${awaited}`;
  });
}

function moveWaits(group: Group, all: readonly Group[]): string[] {
  const destinations = allShards
    .filter((shard) => group.shards?.owned.some(includes(shard)))
    .map((shard) => plannedOwnerOf(group, shard));
  return all.flatMap(({ name, chartsInUse }) => {
    const count = destinations.filter((it) => it === name).length;
    const mismatch = count > 0 && describeMismatch(group.chartsInUse, chartsInUse);
    return mismatch ? `${counted(count, 'shard')} cannot move while ${name} has ${mismatch}` : [];
  });
}
