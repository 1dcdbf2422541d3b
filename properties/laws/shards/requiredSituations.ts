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
  'a push woke a blocked pop',
  'an entry woke a blocked XREAD',
  'a blocking command timed out',
  'the connection of a blocking pop closed',

  // backups
  'a backup held an open move',
  'a backup held an open transaction',
];
