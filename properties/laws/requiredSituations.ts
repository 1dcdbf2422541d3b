/**
 * Lists the situations that must occur at least once in a campaign (a series of simulated runs). If
 * no run exercises an invariant, the absence of violations proves nothing. The strings are the keys
 * of the invariants' `sometimes` counters.
 */

/** Situations that must occur at least once in any series of a few hundred simulated runs. */
export const requiredSituations: readonly string[] = [
  // elections
  'a leader was elected',
  'an election was lost',
  'votes were split, and nobody was elected',
  'a vote was refused because the candidate’s log was behind',
  'a candidate yielded to the leader of its term',
  'a pre-candidate yielded to a leader',
  'two leaders of different terms were active at once',
  'a leader of an older term was rejected',
  'a leader stepped down after losing its quorum',
  'a leader was elected after a commit',
  'a leader was elected after an acknowledgement',
  'a quorum of saved votes elected a leader',
  'a vote was saved',
  'a leader’s message reset an election timer',

  // logs
  'a leader appended an entry',
  'an entry was in two logs',
  'the end of a log was overwritten',
  'a follower received entries that it already had',
  'entries of an earlier term were committed by a later leader',
  'an entry was durable on a quorum',
  'a leader committed an entry before syncing its own copy',
  'an entry was applied by two servers',
  'two servers’ results of an entry were compared',
  'the states of two servers were compared',
  'a message arrived as it was sent',
  'a leader advanced a follower’s matchIndex',
  'AppendEntries arrived with a committed prevLogIndex',

  // disks
  'a server restarted',
  'a crash lost unsynced writes',
  'an unconfirmed write survived a crash',
  'recovery was checked after a log segment was added or removed',
  'a leader with a faulty disk transferred leadership',

  // snapshots
  'a server started from a snapshot',
  'a snapshot was installed',
  'two snapshots of the same index were compared',
  'a snapshot arrived in several chunks',
  'a server applied entries after its snapshot',
  'a server took a snapshot after restoring one',
  'a server used the configuration of its snapshot',
  'commands were committed while a snapshot was installed',

  // members
  'members changed',
  'learners caught up and became voters',
  'a change of members used joint consensus',
  'a new leader continued a change of members',
  'a server was removed for good',
  'a server that had joined later was elected',

  // reads, transfers
  'a read was answered',
  'a read came before the no-op was committed',
  'a round of heartbeats confirmed a read',
  'a read was served under a lease',
  'a read was confirmed while a snapshot was sent',
  'a leader was deposed with reads in flight',
  'a leader sent TimeoutNow to its successor',
  'TimeoutNow made a follower start an election',
  'TimeoutNow arrived with a known term',
  'a leadership transfer succeeded',

  // clients
  'a command succeeded',
  'a command failed without effect',
  'a request had an unknown outcome',
  'a client switched to another server',
  'a session was opened',
  'a command of a session was applied',
  'a request of a session was executed',
  'a client acknowledged a result',
  'a retried command got its stored result',
  'a history was linearizable',
  'operations overlapped',
  'a result revealed an operation of unknown outcome',
  'every request got an outcome',
  'the cluster made progress after the faults',
];

/** Rare situations, seen once in hundreds of runs. Required only with at least `manyRuns` runs. */
export const requiredOfLongCampaigns: readonly string[] = [
  'recovery removed a torn write',
  'a leader with a faulty disk was due to transfer leadership',
  'a repeated vote request was granted again',
  'a conflict hint skipped a term',
  'the installation of a snapshot restarted',
  'a leadership transfer was aborted',
  'a read followed an aborted transfer, with leases on',
  'a session had expired',
  'a change of members was cancelled',
  'a cluster shrank to one member',
  'a leader’s wall clock was behind the log’s time',
];
export const manyRuns = 3_000;

/** The situations that must occur at least once in a few hundred runs of `simulate --groups`. */
export const requiredOfGroups: readonly string[] = [
  // faults
  'a lost group was given up, and its shards got new owners',
  'a recovered group served again',
  'the group that holds the shard plan was removed',
  'shards moved between groups whose clocks differ',
  'a snapshot was installed, and the log after it was kept',
  'an entry was larger than a message',
  'thrifty replication made progress under a permanent fault',
  'an entry ran in slices',
  'a read ran in slices',
  'a shards command ended with success',

  // clients
  'a history was strictly serializable',
  'every key was read after the faults',
  'a client read a key that had expired',
  'a command on several slots was done',
  'a transaction on several slots committed',
  'a transaction committed after WATCH',
  'WATCH aborted a transaction',
  'a key that had never been written was watched',
  'KEYS listed keys',
  'SCAN listed keys',
  'a large value was read',
  'a cluster-aware client was redirected',
  'a write had an unknown outcome',

  // collections, scripts and blocking commands
  'a list was read',
  'a hash was read',
  'a set was read',
  'a zset was read',
  'a stream was read',
  'a collection larger than a chunk of a move was read',
  'list-append transactions across slots were strictly serializable',
  'a script ran by EVAL',
  'a script ran by EVALSHA',
  'a script ran in a transaction on several slots',
  'a script was rolled back',
  'a script ran out of steps',
  'a limit discarded a transaction',
  'a push woke a blocked pop',
  'an entry woke a blocked XREAD',
  'an entry woke a consumer of a stream',
  'a pending entry of a stream was claimed',
  'a bit was counted',
  'a blocking command timed out',
  'a popped element was put back after its client disconnected',
  'a subscriber received a message',
  'the connection of a blocking pop closed',

  // backups
  'a backup held an open move',
  'a backup held an open transaction',
  'a restored backup had the data of its original',
];

/** Returns the required situations that never occurred in a series of `runs` simulated runs. */
export function missedSituations(
  sometimes: Readonly<Record<string, number>>,
  runs = 0,
): readonly string[] {
  const situations =
    runs < manyRuns ? requiredSituations : [...requiredSituations, ...requiredOfLongCampaigns];
  return [...situations, ...requiredOfGroups].filter((situation) => sometimes[situation] === 0);
}
