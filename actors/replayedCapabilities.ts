/**
 * The capabilities up to the floor. Every server of a running cluster has them, but an old log has
 * entries from before them, which must keep their results. Only the code that replays may name
 * these rows, and `tools/tidy.test.ts` lists that code.
 */

/** The feature level that added each capability. */
export const replayedCapabilities = {
  /** The Raft protocol, and the string and key commands of the first release. */
  basics: 1,

  /** Entries of kind `newerCommand`: EXEC, more string commands, and groups. */
  newerCommands: 2,
  /** A replicated instance whose step throws is retained as failed. */
  failedInstances: 2,

  /** Entries of kind `level4Command`. */
  level4Commands: 4,
  /** An unknown opcode in the log stops the server instead of yielding an error reply. */
  strictOpcodes: 4,
  /** A replicated instance is a system of actors, with input, event ids and retried activities. */
  actorSystems: 4,

  /** The time and memory of one log entry are bounded. */
  boundedEntries: 5,
  /** Entries of kind `level5Command`: consumer groups, bit commands, and options of Redis 7.4. */
  level5Commands: 5,
  /** Replicated actors: steps time out, entries have budgets and seals, a full outbox delays. */
  boundedSteps: 5,
  /** Replicated actors: histories, pauses, bulk repairs, and the last error of an activity. */
  actorRepairs: 5,
  /** An upgrade over several versions of the machines runs the `migrate` of each. */
  chainedMigrations: 5,
  /** `finalKeptMs` belongs to a version of the machines, and a version may lack a machine. */
  versionedOptions: 5,
  /** A rejected message returns to the child that sent it, and waits for a failed sender. */
  reliableBounces: 5,
  /** The id of an event does not remember a temporary rejection. */
  finalOutcomes: 5,
  /** In a replicated machine, a `Buffer` keeps its class and other subclasses are refused. */
  exactClasses: 5,
  /** The steps on a large state of a replicated actor share its parts, and hash it by words. */
  largeStates: 5,

  /** Replicated actors: only the leader runs machines, and the log holds results and charts. */
  loggedResults: 6,

  /** Replicated actors: a rejection has a reason, and `retry` applies no rejected event. */
  rejectionReasons: 7,
  /** Claims of workers and messages between groups name the code that they are meant for. */
  codeIdentity: 7,
  /** The ids of events are stored as hashes, and expire by entries of the leader. */
  packedIds: 7,
  /** An operator can erase a forgotten instance from receipts, sessions and files. */
  erasure: 7,
  /** Replicated actors: the leader ends a batch whose steps take long or have large results. */
  shortBatches: 7,
  /** An instance can invoke another, and a message can refuse to create its receiver. */
  instanceLinks: 7,

  /** Replicated actors: one inbox for each instance, and late outcomes of children are returned. */
  inboxes: 8,
  /** The step that invokes an activity stores its idempotency key, which also gives its age. */
  invocationKeys: 8,
  /** Replicated actors: a seal records where the leader has ended a turn of timers or messages. */
  turns: 8,
  /** A stored chart describes its `always`, `after`, `onDone` and `onError` transitions. */
  reactions: 8,

  /** Replicated actors: a broken receiver keeps the messages that no sender takes back. */
  keptMessages: 9,
  /** The command `upgrade` has the version of the step semantics in a field of its own. */
  separateRules: 9,
  /** The log counts the starts of the activities that have a `rate`. */
  rateLimits: 9,
  /** A deploy enters the states that it adds, and compares timers by their transitions. */
  enteredStates: 9,
  /** Feeds of changes: the command `feeds`, and their records in snapshots and moves. */
  feeds: 9,
} as const;

const levelByEntryKind: ReadonlyMap<string, number> = new Map([
  ['newerCommand', replayedCapabilities.newerCommands],
  ['level4Command', replayedCapabilities.level4Commands],
  ['level5Command', replayedCapabilities.level5Commands],
]);

/** Returns the feature level that has added a kind of log entry. */
export function featureLevelOfKind(kind: string): number {
  return kind === 'command' ? 1 : (levelByEntryKind.get(kind) ?? replayedCapabilities.basics);
}
