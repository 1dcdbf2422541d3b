/**
 * The table of capabilities: what this release has and the previous one lacks, with the feature
 * level that added it.
 *
 * A server announces its feature level in the handshake. A capability that changes the log stays
 * off until every server of the group has its level, so that all replicas apply the same rules
 * during a rolling upgrade. Code names the capability that it needs, and never compares a level
 * with a number. Levels are stored and sent, so a released row never changes. When the floor rises
 * to its level, the row moves to `replayedCapabilities.ts`, or goes if no entry depends on it.
 * `docs/internals/feature-levels.md` has the rules.
 */
import { replayedCapabilities } from './replayedCapabilities.js';

/** The feature level that added each capability above the floor. */
const liveCapabilities = {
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
  /** An instance can ask another, and the command `deliverAsks` carries that between groups. */
  asks: 10,
  /** Events and inputs from outside an instance are checked against its machine's schemas. */
  schemas: 10,
  /** Servers without TLS demand that their peers prove the secret of the Raft port. */
  peerProofs: 10,
} as const;

/** The feature level that added each capability. */
export const capabilities = { ...replayedCapabilities, ...liveCapabilities } as const;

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

/** Whether a feature level includes a capability. An unknown level includes none. */
export function supports(featureLevel: number | undefined, capability: Capability): boolean {
  return featureLevel !== undefined && featureLevel >= capabilities[capability];
}
