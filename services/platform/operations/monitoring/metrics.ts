/**
 * The table of metrics. `docs/3-reference/api/metrics.md` is generated from it, so a description
 * also names the labels that its metric adds.
 */

import { maxOf } from '../../../../machines/basics/arrays.js';
import { countShards } from '../../sharding/shardable/shardRanges.js';
import type { HistogramData } from './histogram.js';
import type { InstanceStatistics } from './machineOverview.js';
import type {
  CommandObservation,
  KvObservation,
  Observation,
  ServerObservation,
} from './observation.js';
import type { Labels, MetricFamily, Sample } from './prometheusText.js';

/** The resource usage of the process, as the platform reports it. */
export interface ProcessObservation {
  readonly startedMs: number;
  readonly cpuMs: number;
  readonly residentBytes: number;
  /** The total memory of the container or machine, in bytes. */
  readonly memoryBytesMax: number;
  readonly heapBytes: number;
  readonly heapBytesMax: number;
}

/** The state of a process that runs activities, summed over its groups. */
export interface WorkerObservation
  extends Pick<InstanceStatistics, 'attempts' | 'attemptDurations'> {
  /** Why the worker takes no work from some group. */
  readonly notReady: string | undefined;
  readonly slots: number;
  readonly running: number;
}

/** The value of a metric. If it is undefined, the sample is omitted. */
type Value = number | boolean | HistogramData | undefined;
/** A single value, or several values that are distinguished by an additional label. */
type Values = Value | { readonly label: string; readonly values: Readonly<Record<string, Value>> };
/** A metric's definition. The name has no prefix, and its suffix determines the type (`typeOf`). */
type Metric<T> = readonly [name: string, help: string, read: (subject: T) => Values];

const byLabel = (label: string, values: Readonly<Record<string, Value>> = {}) => ({
  label,
  values,
});

const byFollower =
  (read: (follower: ServerObservation['status']['followers'][string]) => number) =>
  ({ status }: ServerObservation) =>
    byLabel('follower', mapValues(status.followers, read));

const raftMetrics: readonly Metric<ServerObservation>[] = [
  ['ready', 'Whether the server is ready.', (s) => s.notReady === undefined],
  ['is_leader', 'Whether the server leads.', (s) => s.status.role === 'leader'],
  [
    'has_leader',
    'Whether the server knows a leader.',
    ({ status }) => status.leaderId !== undefined && status.role !== 'stopped',
  ],
  [
    'build_info',
    'Always 1, with the release of raftchart as `version`.',
    ({ status }) => byLabel('version', { [status.release ?? '']: 1 }),
  ],
  [
    'feature_level',
    'The feature level that the group may use.',
    (s) => s.status.featureLevel?.active,
  ],
  [
    'feature_level_supported',
    "The feature level of the server's release.",
    (s) => s.status.featureLevel?.supported,
  ],
  ['term', 'The current term.', (s) => s.status.term],
  ['term_changes_total', 'Changes of the term.', (s) => s.counts.termChanges],
  ['leader_changes_total', 'Elected leaders that the server saw.', (s) => s.counts.leaderChanges],
  ['elections_total', 'Elections that the server started.', (s) => s.counts.elections],
  [
    'members',
    'Members of the group, by `role`: voter, learner or leaving.',
    ({ status: { members } }) => {
      const count = (role: string) => members.filter((member) => member.role === role).length;
      return byLabel('role', {
        voter: count('voter'),
        learner: count('learner'),
        leaving: count('leaving'),
      });
    },
  ],
  ['last_index', 'The index of the last entry in the log.', (s) => s.status.lastIndex],
  ['commit_index', 'The index of the last committed entry.', (s) => s.status.commitIndex],
  ['applied_index', 'The index of the last applied entry.', (s) => s.status.lastApplied],
  [
    'commit_lag_entries',
    'Entries in the log that are not committed.',
    ({ status }) => status.lastIndex - status.commitIndex,
  ],
  [
    'apply_lag_entries',
    'Entries that the leader has committed and this server has not applied.',
    (s) => Math.max(0, s.knownCommitIndex - s.status.lastApplied),
  ],
  ['log_entries', 'Entries in the log.', ({ status }) => status.lastIndex - status.baseIndex],
  [
    'follower_lag_entries',
    'On the leader: the entries that a `follower` lacks.',
    byFollower((f) => f.lagEntries),
  ],
  [
    'follower_lag_seconds',
    'On the leader: the age of the oldest entry that a `follower` lacks.',
    byFollower((f) => f.lagMs / 1_000),
  ],
  [
    'follower_silent_seconds',
    'On the leader: the time since the last response of a `follower`.',
    byFollower((f) => f.silentMs / 1_000),
  ],
  ['sessions', 'Open sessions of native clients.', (s) => s.status.sessions],
  [
    'clock_offset_seconds',
    "How far the wall clock is ahead of the cluster's time; 0 up to one second.",
    (s) => (s.status.clockAheadMs ?? 0) / 1_000,
  ],
  ['stalls_total', 'Pauses of the process that delayed a timer.', (s) => s.counts.stalls],
];

const storageMetrics: readonly Metric<ServerObservation>[] = [
  [
    'sync_duration_seconds',
    'The time until a write to the log is durable. One write is timed at a time.',
    (s) => s.syncs,
  ],
  ['requests_waiting', 'Requests that wait for a busy leader.', (s) => s.overload.waiting],
  [
    'requests_refused_total',
    'Requests that the leader refused for overload. One may be a batch of calls.',
    (s) => s.overload.refused,
  ],
  ['disk_free_bytes', 'Free space for the data folder.', (s) => s.diskSpace?.freeBytes],
  ['disk_size_bytes', "The size of the folder's file system.", (s) => s.diskSpace?.totalBytes],
  ['disk_full', 'Whether the log has no space to grow.', (s) => s.status.disk === 'full'],
  ['disk_stalled', 'Whether a write to the log hangs.', (s) => s.status.disk === 'stalled'],
  ['snapshot_index', 'The last index in the newest snapshot.', (s) => s.status.snapshotIndex],
  ['snapshot_installing', 'Whether a snapshot is being installed.', (s) => s.isInstallingSnapshot],
  ['snapshots_taken_total', 'Snapshots of its own state.', (s) => s.counts.snapshotsTaken],
  ['snapshots_installed_total', 'Snapshots from a leader.', (s) => s.counts.snapshotsInstalled],
  [
    'snapshot_failures_total',
    'Snapshots that could not be taken, sent or received.',
    (s) => s.counts.snapshotFailures,
  ],
];

const shardMetrics: readonly Metric<ServerObservation>[] = [
  [
    'shards',
    'Shards (slots) that the group owns.',
    (s) => s.shards && countShards(s.shards.status.owned),
  ],
  ['moves_open', 'Moves away from the group in progress.', (s) => s.shards?.status.open.length],
  [
    'oldest_move_age_seconds',
    'The age of the oldest move in progress, or 0.',
    (s) => s.shards && oldestAgeSeconds(s.shards.status.open, s.clusterTimeMs),
  ],
  [
    'moves_blocked',
    'Groups to which the leader cannot move shards for now.',
    (s) => s.shards?.blocked.length,
  ],
  [
    'moves_total',
    'Moves away from the group that ended while this server led, by `outcome`: committed or ' +
      'aborted. Sum over all servers.',
    (s) => byLabel('outcome', { ...s.shards?.moves }),
  ],
  [
    'transactions_open',
    'Cross-group transactions with locks in the group.',
    (s) => s.shards?.lockHolders.length,
  ],
  [
    'oldest_transaction_age_seconds',
    'The age of the oldest lock of a transaction, or 0.',
    (s) => s.shards && oldestAgeSeconds(s.shards.lockHolders, s.clusterTimeMs),
  ],
  [
    'transactions_total',
    'Cross-group transactions that the group began, and that ended while this server led, by ' +
      '`outcome`: committed or aborted. A batch counts once. Sum over all servers.',
    (s) => byLabel('outcome', { ...s.shards?.transactions }),
  ],
];

const instanceMetrics: readonly Metric<ServerObservation>[] = [
  [
    'failed_instances',
    'Instances of replicated machines that have failed and need an operator.',
    (s) => s.status.failures?.count ?? 0,
  ],
  [
    'instance_failures_total',
    'Failures of instances, including those replayed at a start.',
    (s) => s.counts.instanceFailures,
  ],
  [
    'instances',
    'Instances, by `condition`: failed, retrying, paused or normal.',
    (s) => byLabel('condition', s.instances?.byCondition),
  ],
  [
    'activities',
    'Pending activities, by `phase`: running on this server, or waiting.',
    (s) => byLabel('phase', s.instances?.activities),
  ],
  [
    'activity_attempts_total',
    'Attempts of activities that ended on this server, by `outcome`: succeeded, retried or ' +
      'failed. Sum over all servers.',
    (s) => byLabel('outcome', s.instances?.attempts),
  ],
  [
    'activity_failures_max',
    'The most failed attempts of a pending activity, among up to 1,000 retrying instances.',
    (s) => s.instances?.failuresMax,
  ],
  [
    'activity_wait_seconds',
    'How long the oldest waiting activity has been due under this leader, or 0.',
    (s) => s.instances && (s.instances.activityWaitMs ?? 0) / 1_000,
  ],
  ['activity_duration_seconds', 'The time of an attempt.', (s) => s.instances?.attemptDurations],
  [
    'memory_waits_total',
    'How often this leader has made accepted work of instances wait for memory.',
    (s) => s.instances && (s.instances.memoryWaits ?? 0),
  ],
  ['timers', 'Pending timers of instances.', (s) => s.instances?.timers],
  [
    'timer_lag_seconds',
    'How long the earliest timer has been due, or 0.',
    (s) => s.instances && s.instances.timerLagMs / 1_000,
  ],
  [
    'interrupted_steps',
    'Steps that this process has interrupted. Above 0, restart it.',
    (s) => s.instances?.interruptedSteps,
  ],
  ['outbox_messages', 'Undelivered messages between instances.', (s) => s.instances?.outbox.count],
  ['outbox_bytes', 'The size of the undelivered messages.', (s) => s.instances?.outbox.length],
  [
    'oldest_message_age_seconds',
    'The age of the oldest undelivered message, or 0.',
    (s) => s.instances && s.instances.outbox.ageMs / 1_000,
  ],
  [
    'inbox_messages',
    'Messages that wait for paused or failed instances.',
    (s) => s.instances?.inboxMessages,
  ],
  [
    'dead_letters',
    'Messages on which their receivers threw, and which wait for an operator.',
    (s) => s.instances?.deadLetters,
  ],
  [
    'dropped_messages_total',
    'Messages between instances that the group has dropped, by `reason`. The count is ' +
      'replicated, so take the maximum of the servers.',
    (s) => byLabel('reason', s.instances?.droppedMessages),
  ],
  [
    'instance_bytes',
    'The memory of the instances, with their histories, indexes, event ids and messages.',
    (s) => s.instances?.bytes,
  ],
  [
    'event_ids',
    'Remembered ids of calls, and keys of removed instances.',
    (s) => s.instances?.ids?.count,
  ],
  ['event_id_bytes', 'The memory of those ids and keys.', (s) => s.instances?.ids?.bytes],
  [
    'event_id_retention_seconds',
    'How long ids and keys are remembered (`idKeptMs`).',
    (s) => s.instances?.ids && s.instances.ids.keptMs / 1_000,
  ],
  ['history_bytes', 'The size of the histories of instances.', (s) => s.instances?.historyLength],
];

const commandMetrics: readonly Metric<CommandObservation>[] = [
  [
    'command_duration_seconds',
    'The time from the submission of a command to its outcome, by `kind`: write or read. It ' +
      'covers Redis clients in the store, and otherwise all calls that go through the server.',
    ({ write, read }) => byLabel('kind', { write, read }),
  ],
  [
    'command_failures_total',
    'Commands that the cluster did not serve, by `outcome`: not_done or unknown. Errors of ' +
      'the state machine do not count.',
    ({ failures }) => byLabel('outcome', { not_done: failures.notDone, unknown: failures.unknown }),
  ],
];

const kvMetrics: readonly Metric<KvObservation>[] = [
  ['keys', 'Keys in the group.', (kv) => byLabel('group', kv.keysByGroup)],
  [
    'data_memory_bytes',
    'Memory that the data of all groups takes, without the histories of instances.',
    (kv) => kv.dataBytes,
  ],
  [
    'data_memory_limit_bytes',
    "The value of maxmemory, or less if instances fill Node's heap first; 0 is no limit.",
    (kv) => kv.dataBytesMax,
  ],
  [
    'memory_full',
    'Whether writes are rejected because this or another server is over maxmemory.',
    (kv) => kv.isFull,
  ],
  ['admin_clients', 'Clients of the admin port.', (kv) => adminOf(kv)?.clients],
  ['admin_clients_limit', 'The most clients of the admin port.', (kv) => adminOf(kv)?.clientsMax],
  ['admin_connections_total', 'Connections to the admin port.', (kv) => adminOf(kv)?.connections],
  ['admin_commands_total', 'Commands on the admin port.', (kv) => adminOf(kv)?.commands],
  [
    'admin_denied_commands_total',
    'Admin commands that the ACL denied.',
    (kv) => adminOf(kv)?.deniedCommands,
  ],
  ['redis_clients', 'Connected Redis clients.', (kv) => redisOf(kv)?.clients],
  ['redis_clients_limit', 'The value of maxclients.', (kv) => redisOf(kv)?.clientsMax],
  ['redis_connections_total', 'Connections to the Redis port.', (kv) => redisOf(kv)?.connections],
  ['redis_commands_total', 'Redis commands of any kind.', (kv) => redisOf(kv)?.commands],
  [
    'redis_denied_commands_total',
    'Commands that the ACL denied.',
    (kv) => redisOf(kv)?.deniedCommands,
  ],
];

const adminOf = (kv: KvObservation) => (kv.isAdminPort === true ? kv.redis : undefined);
const redisOf = (kv: KvObservation) => (kv.isAdminPort === true ? undefined : kv.redis);

/** The security statistics of a Raft or Redis port: rejections and certificate expiry times. */
interface PortStatistics {
  readonly labels: Labels;
  readonly rejections: Readonly<Record<string, number | undefined>>;
  readonly certificateExpiries?: Readonly<Record<string, number>> | undefined;
}

const portMetrics: readonly Metric<PortStatistics>[] = [
  [
    'rejected_clients_total',
    'Rejected connections and logins, by `reason`: raft_handshake, redis_maxclients, ' +
      'redis_login or redis_tls.',
    (p) => byLabel('reason', p.rejections),
  ],
  [
    'certificate_expiry_timestamp_seconds',
    'When a `certificate` in use expires, in seconds since 1970: server, ca, client_ca, redis ' +
      'or redis_ca. Of several CAs in a file, the last to expire counts.',
    (port) =>
      byLabel(
        'certificate',
        mapValues(port.certificateExpiries ?? {}, (ms) => ms / 1_000),
      ),
  ],
];

const workerMetrics: readonly Metric<WorkerObservation>[] = [
  ['worker_ready', 'Whether the worker takes work from every group.', (w) => !w.notReady],
  ['worker_slots', "The worker's concurrency times the number of groups.", (w) => w.slots],
  ['worker_slots_used', 'The attempts that the worker holds.', (w) => w.running],
  [
    'worker_attempts_total',
    'Attempts that ended on this worker, by `outcome`: succeeded, retried or failed.',
    (w) => byLabel('outcome', w.attempts),
  ],
  ['worker_attempt_duration_seconds', 'The time of such an attempt.', (w) => w.attemptDurations],
];

const processMetrics: readonly Metric<ProcessObservation>[] = [
  ['process_start_time_seconds', 'The start, in seconds since 1970.', (p) => p.startedMs / 1_000],
  ['process_cpu_seconds_total', 'User and system processor time.', (p) => p.cpuMs / 1_000],
  ['process_resident_memory_bytes', 'Resident memory.', (p) => p.residentBytes],
  ['process_memory_limit_bytes', 'Memory of the container or machine.', (p) => p.memoryBytesMax],
  ['process_heap_bytes', "The used part of V8's heap.", (p) => p.heapBytes],
  ['process_heap_limit_bytes', "The limit of V8's heap.", (p) => p.heapBytesMax],
];

/** Returns all metrics, including those without samples. */
export function metricFamilies(
  { servers, commands, services }: Observation,
  processes: readonly ProcessObservation[],
  workers: readonly WorkerObservation[] = [],
): readonly MetricFamily[] {
  const serverMetrics = [...raftMetrics, ...storageMetrics, ...shardMetrics, ...instanceMetrics];
  const ports = [...servers.flatMap(raftPortOf), ...services.map(redisPortOf)];
  return [
    ...collect(serverMetrics, servers, ({ status, group }) => ({ server: status.id, group })),
    ...collect(commandMetrics, commands, ({ server, group }) => ({ server, group })),
    ...collect(kvMetrics, services, ({ server, group }) => ({ server, group })),
    ...collect(portMetrics, ports, ({ labels }) => labels),
    ...collect(workerMetrics, workers, () => ({})),
    ...collect(processMetrics, processes, () => ({})),
  ];
}

function raftPortOf({ status, group, transport }: ServerObservation): readonly PortStatistics[] {
  if (transport === undefined) return [];
  const { rejectedConnections, certificateExpiries } = transport;
  const rejections = { raft_handshake: rejectedConnections };
  return [{ labels: { server: status.id, group }, rejections, certificateExpiries }];
}

function redisPortOf({ server, group, redis }: KvObservation): PortStatistics {
  const rejections = {
    redis_maxclients: redis.rejectedConnections,
    redis_login: redis.failedLogins,
    redis_tls: redis.failedHandshakes,
  };
  return { labels: { server, group }, rejections, certificateExpiries: redis.certificateExpiries };
}

function collect<T>(
  metrics: readonly Metric<T>[],
  subjects: readonly T[],
  labelsOf: (subject: T) => Labels,
): MetricFamily[] {
  return metrics.map(([name, help, read]) => ({
    name: `raftchart_${name}`,
    type: typeOf(name),
    help,
    samples: subjects.flatMap((subject) => samplesOf(labelsOf(subject), read(subject))),
  }));
}

function typeOf(name: string): MetricFamily['type'] {
  if (name.endsWith('_duration_seconds')) return 'histogram';
  return name.endsWith('_total') ? 'counter' : 'gauge';
}

function samplesOf(labels: Labels, values: Values): Sample[] {
  if (values === undefined) return [];
  if (typeof values !== 'object') return [{ labels, value: Number(values) }];
  if ('counts' in values) return [{ labels, value: values }];
  return Object.entries(values.values).flatMap(([text, value]) =>
    samplesOf({ ...labels, [values.label]: text }, value),
  );
}

function oldestAgeSeconds(items: readonly { readonly at: number }[], nowMs: number): number {
  return Math.max(0, maxOf(items.map(({ at }) => nowMs - at))) / 1_000;
}

function mapValues<T>(
  record: Readonly<Record<string, T>>,
  map: (value: T) => number,
): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value)]));
}
