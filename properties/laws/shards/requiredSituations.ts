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

  // backups
  'a backup held an open move',
  'a backup held an open transaction',
];
