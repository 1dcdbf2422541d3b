/**
 * The table of capabilities: everything that only some releases support, with the feature level
 * that added it.
 *
 * A server announces its feature level in the handshake. A capability that changes the log stays
 * off until every server of the group has its level, so that all replicas apply the same rules
 * during a rolling upgrade. Code names the capability that it needs, and never compares a level
 * with a number. Levels are stored and sent, so a released row never changes.
 * `docs/internals/feature-levels.md` describes each level.
 */
import { membershipFeatureLevel } from '../machines/state/membershipChange.js';

/** The feature level that added each capability. */
export const capabilities = {
  /** The Raft protocol, and the string and key commands of the first release. */
  basics: 1,

  /** Entries and requests of kind `newerCommand`: EXEC, more string commands, and groups. */
  newerCommands: 2,
  /** A replicated instance whose step throws is retained as failed. */
  failedInstances: 2,

  /** Changes of members by joint consensus. */
  membershipChanges: membershipFeatureLevel,

  /** Entries and requests of kind `level4Command`. */
  level4Commands: 4,
  /** An unknown opcode in the log stops the server instead of yielding an error reply. */
  strictOpcodes: 4,
  /** The store records key creations, for WATCH of a missing key. */
  creationTracking: 4,
  /** Hashes, lists, sets, sorted sets and streams. */
  collections: 4,
  /** Lua scripts. */
  scripts: 4,
  /** PUBLISH and SUBSCRIBE. */
  pubSub: 4,
  /** Several small writes share one log entry. */
  writeBatches: 4,
  /** A group has an id, and the plan can be rebalanced, cancelled and limited. */
  groupIdentity: 4,
  /** Requests that read a backup, or pause a group for one. */
  backups: 4,
  /** A replicated instance is a system of actors, with input, event ids and retried activities. */
  actorSystems: 4,

  /** The time and memory of one log entry are bounded. */
  boundedEntries: 5,
  /** Requests of kind `level5Command`: consumer groups, bit commands, and options of Redis 7.4. */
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
  /** A client can cancel a watch at its server. */
  watchCancellation: 6,
  /** The store: the operator's limit on scripts, the use of all free memory, and exact lag. */
  level6Store: 6,

  /** Replicated actors: a rejection has a reason, and `retry` applies no rejected event. */
  rejectionReasons: 7,
  /** Claims of workers and messages between groups name the code that they are meant for. */
  codeIdentity: 7,
  /** The ids of events are stored as hashes, and expire by entries of the leader. */
  packedIds: 7,
  /** An operator can erase a forgotten instance from receipts, sessions and files. */
  erasure: 7,
  /** A worker accepts a claim before its attempt begins and counts. */
  workerOffers: 7,
  /** An activity sends events back, and saves checkpoints. */
  activityProgress: 7,
  /** A command tells the leader how long its sender waits. */
  requestTimeouts: 7,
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
  /** A call can reject an event that no transition takes, and can share its id with a `start`. */
  strictCalls: 9,
  /** The command `upgrade` has the version of the step semantics in a field of its own. */
  separateRules: 9,
  /** A leader that hands over keeps its running attempts as a worker. */
  serverWorkers: 9,
  /** A leader that replaces an offer with a claim of its own counts no interruption. */
  replacedOffers: 9,
  /** The log counts the starts of the activities that have a `rate`. */
  rateLimits: 9,
  /** A deploy enters the states that it adds, and compares timers by their transitions. */
  enteredStates: 9,
  /** Feeds of changes: the command `feeds`, and their records in snapshots and moves. */
  feeds: 9,

  /** Replicated actors: keys are used once, only `start` creates a workflow, calls are strict. */
  safeCalls: 10,
  /** A feed keeps the removals that a connected reader needs, and delivers removals first. */
  feedReaders: 10,
  /** An activity whose outcome stays unknown fails its instance, and bypasses `onError`. */
  activitiesInDoubt: 10,
  /** A cancelled child instance stops, unless its chart names `@cancelled`. */
  stoppedChildren: 10,
  /** An instance counts its invocations, so it repeats their keys after a restore. */
  countedInvocations: 10,
  /** The fencing tokens of activities and recipes keep up with the log time. */
  timedTokens: 10,
  /** The command `restored`, after which watchers of the original cluster continue. */
  restoredVersions: 10,
  /** An activity's error arrives as an `Error`, with the names of its classes. */
  errorClasses: 10,
  /** A step throws if a delay is not a number. */
  checkedDelays: 10,
  /** Charts record their context fields. A deploy refuses new ones, and timers that may shift. */
  contextFields: 10,
  /** A guard that returns a promise throws, and a new key has no control character. */
  refusedMistakes: 10,
  /** Servers without TLS demand that their peers prove the secret of the Raft port. */
  peerProofs: 10,
} as const;

export type Capability = keyof typeof capabilities;

/** The feature level of this release. */
export const ownFeatureLevel: number = Object.values(capabilities).reduce<number>(
  (highest, level) => Math.max(highest, level),
  0,
);

/**
 * The floor: the feature level of the previous release. A server replays entries that were written
 * below the floor, but it never serves below it, and it refuses peers and clients that are older.
 */
export const floorLevel: number = 9;

/** The version of this package. A test compares it with `package.json`. */
export const ownRelease = '0.9.0';

/** The lowest level that a server can hold. */
export const holdLevelMin = 5;

/** Whether a feature level includes a capability. An unknown level includes none. */
export function supports(featureLevel: number | undefined, capability: Capability): boolean {
  return featureLevel !== undefined && featureLevel >= capabilities[capability];
}

/** The capability that each kind of entry or request needs, if not every release has it. */
const capabilityByKind: ReadonlyMap<string, Capability> = new Map([
  ['newerCommand', 'newerCommands'],
  ['level4Command', 'level4Commands'],
  ['level5Command', 'level5Commands'],
  ['members', 'membershipChanges'],
  ['changeMembers', 'membershipChanges'],
  ['backup', 'backups'],
  ['pause', 'backups'],
]);

/** Returns the feature level that a server needs to read a kind of log entry or request. */
export function featureLevelOfKind(kind: string): number {
  return kind === 'command' ? 1 : capabilities[capabilityByKind.get(kind) ?? 'basics'];
}
