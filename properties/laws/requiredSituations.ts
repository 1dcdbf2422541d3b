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
  'a vote was refused for an older log',
  'a candidate stepped back for a leader of its term',
  'a pre-candidate stepped back for a leader',
  'two leaders were at work in different terms',
  'a leader of an older term was rejected',
  'a leader that no quorum answered stepped down',
  'a leader was elected after a commit',
  'a leader was elected after an acknowledgement',
  'a quorum of saved votes elected a leader',
  'a vote was saved',
  'a follower waited anew for its leader',

  // logs
  'a leader appended',
  'an entry was in two logs',
  'a suffix was overwritten',
  'a late duplicate carried what its follower had',
  'entries of an earlier term were committed by a later leader',
  'an entry was durable on a quorum',
  'a leader committed before its own disk had it',
  'an entry was applied by two servers',
  'an entry was answered by two servers',
  'the states of two servers were compared',
  'a message arrived as it was sent',
  'a leader learned what a follower has',
  'entries came that follow from a committed one',

  // disks
  'a server restarted',
  'a crash lost what was written and not synced',
  'a server starts with what it had not been told to be durable',
  'a copy was recovered when a segment had begun or gone',
  'a leader whose disk does not serve handed over',

  // snapshots
  'a server began from a snapshot',
  'a snapshot was installed',
  'a snapshot was there twice',
  'a piece of a snapshot followed another',
  'a server applied more than its snapshot covered',
  'a snapshot was taken of what a snapshot had brought',
  'a server used the configuration of its snapshot',
  'commands were committed while a snapshot was installed',

  // members
  'members changed',
  'newcomers caught up, and got a vote',
  'two majorities had to agree',
  'a later leader went on with a change',
  'a server was removed for good',
  'a server was elected that did not found the cluster',

  // reads, transfers
  'a read was answered',
  'a read came before the no-op was committed',
  'a round of answers confirmed a read',
  'a lease answered a read',
  'a read was confirmed while a snapshot was sent',
  'a leader was deposed with reads in flight',
  'a successor was told',
  'a follower stood for election at its leader’s word',
  'a server was told to stand in a term that it knew',
  'a transfer succeeded',

  // clients
  'a command was done',
  'a command was not done',
  'a request was unknown',
  'a client moved',
  'a session was opened',
  'a command of a session was applied',
  'a request of a session was executed',
  'a client acknowledged an answer',
  'a command was answered from the table',
  'a history was linearizable',
  'operations overlapped',
  'an answer showed an operation of unknown outcome',
  'every request was settled',
  'the cluster was left alone, and went on',
];

/** Rare situations, seen once in hundreds of runs. Required only with at least `manyRuns` runs. */
export const requiredOfLongCampaigns: readonly string[] = [
  'recovery cut a torn batch off',
  'a leader with a bad disk was about to hand over',
  'a vote was asked for again, and given again',
  'a conflict hint skipped a term',
  'the installation of a snapshot began anew',
  'a transfer was given up',
  'a read came when a transfer had been given up, where leases hold',
  'a session had expired',
  'a change was taken back',
  'one server was left',
  'a leader whose wall clock was behind kept to log time',
];
export const manyRuns = 3_000;

/** The situations that must occur at least once in a few hundred runs of `simulate --groups`. */
export const requiredOfGroups: readonly string[] = [
  // faults
  'a lost group was given up, and its shards got new owners',
  'a recovered group served again',
  'the planner left',
  'shards moved between groups whose clocks differ',
  'a snapshot was installed, and the log after it was kept',
  'an entry was larger than a message',
  'a thrifty cluster went on under a lasting fault',
  'an entry ran in slices',
  'a read ran in slices',
  'a shards command ended with success',

  // clients
  'a history was strictly serializable',
  'every key was read after the faults',
  'a key expired under a reader',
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
  'an element returned after its client had left',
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
