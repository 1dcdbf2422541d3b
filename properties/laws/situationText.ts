/**
 * Describes the situations that searches count. A situation's name is a key of `sometimes` in JSON
 * results, so it cannot change once released. Reports reword the names that are hard to read.
 */

const texts: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'a vote was refused for an older log':
      'a vote was refused because the candidate’s log was behind',
    'a candidate stepped back for a leader of its term':
      'a candidate yielded to the leader of its term',
    'a pre-candidate stepped back for a leader': 'a pre-candidate yielded to a leader',
    'two leaders were at work in different terms':
      'two leaders of different terms were active at once',
    'a leader that no quorum answered stepped down':
      'a leader stepped down after losing its quorum',
    'a follower waited anew for its leader': 'a leader’s message reset an election timer',
    'a vote was asked for again, and given again': 'a repeated vote request was granted again',
    'a leader appended': 'a leader appended an entry',
    'a suffix was overwritten': 'the end of a log was overwritten',
    'a late duplicate carried what its follower had':
      'a follower received entries that it already had',
    'a leader committed before its own disk had it':
      'a leader committed an entry before syncing its own copy',
    'an entry was answered by two servers': 'two servers’ results of an entry were compared',
    'a leader learned what a follower has': 'a leader advanced a follower’s matchIndex',
    'entries came that follow from a committed one':
      'AppendEntries arrived with a committed prevLogIndex',
    'a leader whose wall clock was behind kept to log time':
      'a leader’s wall clock was behind the log’s time',
    'a crash lost what was written and not synced': 'a crash lost unsynced writes',
    'a server starts with what it had not been told to be durable':
      'an unconfirmed write survived a crash',
    'a copy was recovered when a segment had begun or gone':
      'recovery was checked after a log segment was added or removed',
    'a leader whose disk does not serve handed over':
      'a leader with a faulty disk transferred leadership',
    'a leader with a bad disk was about to hand over':
      'a leader with a faulty disk was due to transfer leadership',
    'recovery cut a torn batch off': 'recovery removed a torn write',
    'a server began from a snapshot': 'a server started from a snapshot',
    'a snapshot was there twice': 'two snapshots of the same index were compared',
    'a piece of a snapshot followed another': 'a snapshot arrived in several chunks',
    'a server applied more than its snapshot covered':
      'a server applied entries after its snapshot',
    'a snapshot was taken of what a snapshot had brought':
      'a server took a snapshot after restoring one',
    'the installation of a snapshot began anew': 'the installation of a snapshot restarted',
    'newcomers caught up, and got a vote': 'learners caught up and became voters',
    'two majorities had to agree': 'a change of members used joint consensus',
    'a later leader went on with a change': 'a new leader continued a change of members',
    'a server was elected that did not found the cluster':
      'a server that had joined later was elected',
    'a change was taken back': 'a change of members was cancelled',
    'one server was left': 'a cluster shrank to one member',
    'a round of answers confirmed a read': 'a round of heartbeats confirmed a read',
    'a lease answered a read': 'a read was served under a lease',
    'a successor was told': 'a leader sent TimeoutNow to its successor',
    'a follower stood for election at its leader’s word':
      'TimeoutNow made a follower start an election',
    'a server was told to stand in a term that it knew': 'TimeoutNow arrived with a known term',
    'a transfer succeeded': 'a leadership transfer succeeded',
    'a transfer was given up': 'a leadership transfer was aborted',
    'a read came when a transfer had been given up, where leases hold':
      'a read followed an aborted transfer, with leases on',
    'a command was done': 'a command succeeded',
    'a command was not done': 'a command failed without effect',
    'a request was unknown': 'a request had an unknown outcome',
    'a client moved': 'a client switched to another server',
    'a client acknowledged an answer': 'a client acknowledged a result',
    'a command was answered from the table': 'a retried command got its stored result',
    'an answer showed an operation of unknown outcome':
      'a result revealed an operation of unknown outcome',
    'every request was settled': 'every request got an outcome',
    'the cluster was left alone, and went on': 'the cluster made progress after the faults',
    'the planner left': 'the group that holds the shard plan was removed',
    'a thrifty cluster went on under a lasting fault':
      'thrifty replication made progress under a permanent fault',
    'a key expired under a reader': 'a client read a key that had expired',
    'an element returned after its client had left':
      'a popped element was put back after its client disconnected',
    'a plan came true': 'all shards reached their planned owners',
    'a shard came back to where it had been': 'a shard returned to an earlier owner',
    'a shard came to another group': 'a shard moved to another group',
    'a shard was on its way': 'a move of a shard was in progress',
    'all moves had ended when groups were left alone': 'all moves ended after the faults',
  }),
);

/** Returns the words for a situation in a report for people. */
export function situationText(name: string): string {
  return texts.get(name) ?? name;
}
