/**
 * Defines system commands: all log entries other than a single event. Earlier releases reject the
 * kinds that they do not know. `commandCodec.ts` defines the stored form.
 */

import {
  type AdminFilter,
  type ErrorDescription,
  type RepairOperation,
  repairOperations,
} from '../../platform/operations/admin/actorAdmin.js';
import type { Packed } from './packing/pack.js';
import { Rejection } from './rejection.js';
import { fromStored } from './state/commandCodec.js';
import type { FeedSettings } from './state/feeds.js';
import type { ExpireIdsCommand } from './state/ids/receipts.js';
import { isCount, type RateCharge } from './state/instance.js';
import {
  awaitsReply,
  type BatchCommand,
  commandLimits,
  invalidStartReason,
  rejectsUnhandled,
  type SendCommand,
} from './state/instanceCommand.js';
import {
  isNumberedMessage,
  isWatermark,
  type NumberedMessage,
  type Watermark,
} from './state/outbox.js';
import { shardCount } from './state/shardMapping.js';
import type { Activation } from './state/storedCharts.js';
import type { Delivery } from './stepResult.js';
import {
  type AssignCommand,
  type BeginCommand,
  type Heartbeat,
  isAssignment,
  isHeartbeat,
  workerLimits,
} from './workerProtocol.js';

export type SystemCommand =
  | ClaimCommand
  | AssignCommand
  | BeginCommand
  | Heartbeat
  /** Resets an activity's count of interrupted attempts. It needs feature level 5. */
  | { readonly kind: 'stable'; readonly number: number; readonly token: number }
  /** Removes records of `rateLedger.ts`, if they have expired. It needs feature level 9. */
  | { readonly kind: 'expireRates'; readonly buckets: readonly string[] }
  | SettleCommand
  /** Carries several outcomes. Those beyond the entry's budget are skipped. It needs level 6. */
  | { readonly kind: 'settleAll'; readonly outcomes: readonly SettleCommand[] }
  | ReportCommand
  | SendCommand
  | BatchCommand
  | RelayCommand
  /** Carries messages from the outbox of another group. */
  | {
      /** A group that would misread one of the messages rejects the kind that they need. */
      readonly kind: 'deliver' | 'deliverExtended' | 'deliverAsks';
      readonly messages: readonly NumberedMessage[];
      /** The sending group's machine version. A receiving group without a version adopts it. */
      readonly release?: number;
      /** The id of the sending group's active charts. */
      readonly charts?: string | undefined;
      /** Whether the sender of `deliver` understands a result that confirms only some messages. */
      readonly isDivisible?: boolean;
    }
  /** Removes messages from the outbox, because another group has applied them. */
  | { readonly kind: 'delivered'; readonly watermarks: readonly Watermark[] }
  | LinkWait
  /** Delivers messages from the outbox to this group's own instances. */
  | { readonly kind: 'flush' }
  /** Carries the leader's state digest as of `index`, which each follower compares with its own. */
  | { readonly kind: 'check'; readonly index: number; readonly digest: string }
  | UpgradeCommand
  | ExpireIdsCommand
  | RemoveFinishedCommand
  /** Erases the data in the receipts of an instance that does not exist. It needs level 7. */
  | { readonly kind: 'erase'; readonly machine: string; readonly key: string }
  /** Calls `AppliedEntry.purge`, or does nothing without `resultsUntil`. It needs level 7. */
  | { readonly kind: 'purge'; readonly resultsUntil?: number }
  | CatchUpCommand
  /** Has no effect. A move sends it first, because a group below feature level 9 rejects it. */
  | { readonly kind: 'keepsMessages' }
  /** Raises the version above those that a restore has undone. It needs feature level 10. */
  | { readonly kind: 'restored'; readonly tag: string }
  /** Sets the machines that have a feed of changes. It needs level 9. */
  | { readonly kind: 'feeds'; readonly settings: FeedSettings }
  | FeedProgressCommand
  /** Drops tombstones of a feed, up to a version in each shard. It needs level 10. */
  | { readonly kind: 'trimFeed'; readonly of: string; readonly until: readonly number[] }
  | Decision
  | RepairCommand
  | OperatorCommand;

/**
 * Removes finished instances before their time; see `leader/earlyRemoval.ts`. It needs feature
 * level 10, so a move sends one without addresses to test its destination.
 */
export interface RemoveFinishedCommand {
  readonly kind: 'removeFinished';
  readonly addresses: readonly string[];
}

/** Switches the log to a new version of the machines or of the step semantics. */
export interface UpgradeCommand {
  readonly kind: 'upgrade';
  /** `semanticsVersions.ts` describes how these two fields name either version. */
  readonly release: number;
  readonly rules?: number;
  /** The store's change counter at the time of the compatibility check, if one was run. */
  readonly since?: number;
}

/** Tells the leader what a feed's reader has processed. It changes nothing, and needs level 10. */
export interface FeedProgressCommand {
  readonly kind: 'feedProgress';
  /** The stored name of the machine. */
  readonly of: string;
  /** The index of the reader's first report, which lacks this field. */
  readonly reader?: number | undefined;
  readonly cursor: string;
  /** Says only that the reader is alive. It does not prolong the reader's lease. */
  readonly isHeartbeat?: boolean | undefined;
}

/** Tells a leader that a full group awaits one of its instances (`speculation/linkWaits.ts`). */
export interface LinkWait {
  readonly kind: 'linkWait';
  /** The account of memory that is blocked until `from` is gone. */
  readonly account: string;
  readonly from: string;
  readonly to: string;
  /** What `to` is to `from`. */
  readonly role: 'child' | 'parent';
}

/** Carries an event that a plain function action sent to an actor in the same instance. */
export interface RelayCommand {
  readonly kind: 'relay';
  readonly address: string;
  readonly delivery: Delivery;
  /** The version of the machines that has the action. It needs feature level 7. */
  readonly release?: number | undefined;
}

/** The leader's decision on the entry `index`, or on `entries` from there. It changes nothing. */
export type Decision = ResultsCommand | SlowStepsCommand | SealCommand | VerdictCommand;

export function isDecision(command: { readonly kind: unknown }): command is Decision {
  const { kind } = command;
  return kind === 'results' || kind === 'slowSteps' || kind === 'seal' || kind === 'verdict';
}

/** A seal with the results of steps; see `results/resultGate.ts`. It needs feature level 6. */
export interface ResultsCommand {
  readonly kind: 'results';
  /** The index of the first entry, whose key is that of the leader's real state. */
  readonly index: number;
  /** Lets the leader recognize the speculation that has produced the seal. */
  readonly run: number;
  /** `turnEnds` numbers the entry's calls of `StepRunner.isTurnOver` that return true, from 0. */
  readonly entries: readonly (readonly [
    key: string,
    steps: readonly unknown[],
    turnEnds?: readonly number[],
  ])[];
  /** The charts that become active before the first entry. */
  readonly activation?: Activation;
  readonly wasSlow?: true;
}

/** Announces steps that may be slow; see `results/slowSteps.ts`. It needs feature level 6. */
export interface SlowStepsCommand {
  readonly kind: 'slowSteps';
  readonly index: number;
  readonly silenceMs: number;
}

/**
 * The leader's decision that a step has timed out at feature level 5 (`legacy/hashSealGate.ts`).
 */
export interface VerdictCommand {
  readonly kind: 'verdict';
  /** The index of an earlier entry, and the position of the step in it. */
  readonly index: number;
  readonly step: number;
  /** The limit that the step has exceeded, in ms. */
  readonly timeoutMs: number;
}

/** The hashes of the results of entries, at feature level 5; see `legacy/hashSeals.ts`. */
export interface SealCommand {
  readonly kind: 'seal';
  /** The index of the first entry, and the hash of the leader's real state before it. */
  readonly index: number;
  readonly from: number;
  readonly entries: readonly string[];
}

/** Resumes a failed instance (`retry`), or removes any instance (`forget`). */
export interface OperatorCommand {
  readonly kind: 'retry' | 'forget';
  readonly machine: string;
  readonly key: string;
  /** Lets a `retry` end the doubt about an activity. Below feature level 10, none is marked. */
  readonly hadNoEffect?: boolean | undefined;
}

/** Continues a repair (`applying/inbox.ts`), or does nothing without a key. It needs level 8. */
export interface CatchUpCommand {
  readonly kind: 'catchUp';
  readonly machine?: string;
  readonly key?: string;
}

/**
 * A repair from the administration interface; see `applying/repairs.ts`. It needs feature level
 * 5.
 */
export interface RepairCommand extends Pick<SendCommand, 'machine' | 'key' | 'id' | 'release'> {
  readonly kind: 'repair';
  /**
   * `redeliver` and `discard` act on dead letters, and need feature level 9. `discardUntil` needs
   * level 10. It has a name of its own, because a lower level would ignore `until` and discard all.
   */
  readonly operation: RepairOperation | 'redeliver' | 'discardUntil';
  /** Limits a `redeliver` or `discardUntil` to the dead letters that are numbered up to this. */
  readonly until?: number | undefined;
  /** If set, the repair is skipped unless the instance exists and matches. It may be empty. */
  readonly where?: AdminFilter;
  /** The event of a `send`. */
  readonly event?: Packed;
  readonly hadNoEffect?: OperatorCommand['hadNoEffect'];
}

export interface SettleCommand {
  readonly kind: 'settle';
  readonly number: number;
  /** The fencing token of the claim under which the activity ran. */
  readonly token: number;
  readonly output?: Packed;
  readonly error?: Packed;
  /** Why `output` has only a part of the result. The instance then fails. It needs level 6. */
  readonly unstorable?: string;
  /**
   * With `error`: why the outcome is unknown, if no limit of the activity's own has ended it. From
   * level 10 on, the instance then fails, and `onError` does not get the error.
   */
  readonly doubt?: string;
  /** The delay before the next attempt, in ms. If set, `output` and `error` are absent. */
  readonly retryInMs?: number;
  /** With `retryInMs`: why the attempt has failed. */
  readonly lastError?: ErrorDescription;
  /** How long the rate key of the claim starts no attempt, in ms. */
  readonly pauseMs?: number;
}

/** Carries what a running activity has sent to its parent. */
export interface ReportCommand {
  readonly kind: 'report';
  readonly number: number;
  readonly token: number;
  /** The number of reports that this activity sent before these. It reveals duplicate commands. */
  readonly after: number;
  readonly reports: readonly ActivityReport[];
}

export type ActivityReport = LogicReport | ProgressReport;

/** A call of `sendBack` or `saveCheckpoint`; see `progress.ts`. It needs feature level 7. */
export interface ProgressReport {
  readonly kind: 'progress';
  readonly event?: Packed;
  readonly checkpoint?: Packed;
}

export interface LogicReport {
  /**
   * What `value` holds: an `event` for the parent, an observable's `snapshot`, or a `delivery`,
   * which is an event for an actor whose reference was in the activity's input.
   */
  readonly kind: 'event' | 'snapshot' | 'delivery';
  readonly value: Packed;
}

/** Parses a system command. Returns undefined for an ordinary event; throws if malformed. */
export function parseSystemCommand(command: unknown): SystemCommand | undefined {
  const decoded = fromStored(command);
  if (decoded === undefined) return undefined;
  const name = decoded.kind as SystemCommand['kind'];
  const parse = (Object.hasOwn(parsers, name) ? parsers[name] : undefined) as
    | ((command: never) => SystemCommand | undefined)
    | undefined;
  const parsed = parse?.(decoded as never);
  if (parsed === undefined) throw invalidCommandError(command);
  return parsed;
}

export function invalidCommandError(command: unknown): Error {
  return new Rejection('invalid', `invalid system command: ${JSON.stringify(command)}`);
}

const parsers: {
  readonly [D in SystemCommand['kind']]: (
    command: SystemCommand & { kind: D },
  ) => SystemCommand | undefined;
} = {
  claim: (command) =>
    Array.isArray(command.numbers) && command.numbers.every(isCount) ? command : undefined,
  settle: (command) => (isCount(command.number) && isCount(command.token) ? command : undefined),
  settleAll: (command) =>
    Array.isArray(command.outcomes) &&
    command.outcomes.length <= commandLimits.eventsMax &&
    command.outcomes.every((outcome) => parsers.settle(Object(outcome)))
      ? command
      : undefined,
  assign: (command) =>
    Array.isArray(command.assignments) &&
    command.assignments.length <= workerLimits.assignmentsMax &&
    command.assignments.every(isAssignment)
      ? command
      : undefined,
  begin: (command) =>
    Array.isArray(command.claims) &&
    command.claims.length <= workerLimits.assignmentsMax &&
    command.claims.every((claim) => isCount(claim?.number) && isCount(claim.token))
      ? command
      : undefined,
  expireRates: (command) => (Array.isArray(command.buckets) ? command : undefined),
  heartbeat: (command) => (isHeartbeat(command) ? command : undefined),
  stable: (command) => (isCount(command.number) && isCount(command.token) ? command : undefined),
  report: (command) =>
    [command.number, command.token, command.after].every(isCount) && Array.isArray(command.reports)
      ? command
      : undefined,
  send: validateSend,
  batch: (command) =>
    Array.isArray(command.commands) && command.commands.length <= commandLimits.eventsMax
      ? command
      : undefined,
  relay: (command) =>
    typeof command.address === 'string' && command.delivery ? command : undefined,
  deliver: (command) =>
    Array.isArray(command.messages) && command.messages.every(isNumberedMessage)
      ? command
      : undefined,
  deliverExtended: (command) => parsers.deliver(command as never),
  deliverAsks: (command) => parsers.deliver(command as never),
  delivered: (command) =>
    Array.isArray(command.watermarks) && command.watermarks.every(isWatermark)
      ? command
      : undefined,
  linkWait: (command) =>
    [command.account, command.from, command.to].every((text) => typeof text === 'string')
      ? command
      : undefined,
  flush: (command) => command,
  catchUp: (command) => command,
  keepsMessages: (command) => command,
  feeds: (command) =>
    Array.isArray(command.settings) &&
    command.settings.every((it) => Array.isArray(it) && typeof it[0] === 'string' && isCount(it[1]))
      ? command
      : undefined,
  feedProgress: (command) =>
    [command.of, command.cursor].every((text) => typeof text === 'string') &&
    (command.reader === undefined || (isCount(command.reader) && command.reader > 0))
      ? command
      : undefined,
  trimFeed: (command) =>
    Array.isArray(command.until) &&
    command.until.length === shardCount &&
    command.until.every(isCount)
      ? command
      : undefined,
  erase: (command) =>
    typeof command.machine === 'string' && typeof command.key === 'string' ? command : undefined,
  purge: (command) =>
    command.resultsUntil === undefined || isCount(command.resultsUntil) ? command : undefined,
  expireIds: (command) => (isCount(command.keptMs) && isCount(command.count) ? command : undefined),
  restored: (command) => (typeof command.tag === 'string' ? command : undefined),
  removeFinished: (command) =>
    Array.isArray(command.addresses) &&
    command.addresses.length <= commandLimits.removalsMax &&
    command.addresses.every((address) => typeof address === 'string')
      ? command
      : undefined,
  results: (command) =>
    isCount(command.index) && Array.isArray(command.entries) && command.entries.every(Array.isArray)
      ? command
      : undefined,
  slowSteps: (command) =>
    isCount(command.index) && isCount(command.silenceMs) ? command : undefined,
  verdict: (command) =>
    [command.index, command.step, command.timeoutMs].every(isCount) ? command : undefined,
  seal: (command) =>
    isCount(command.index) &&
    Array.isArray(command.entries) &&
    command.entries.every((entry) => typeof entry === 'string')
      ? command
      : undefined,
  check: (command) =>
    isCount(command.index) && typeof command.digest === 'string' ? command : undefined,
  upgrade: (command) => (isCount(command.release) && command.release > 0 ? command : undefined),
  repair: (command) => {
    validateSend({ ...command, kind: 'send', events: [] });
    if (command.operation === 'discardUntil') return isCount(command.until) ? command : undefined;
    return [...repairOperations, 'redeliver'].includes(command.operation) ? command : undefined;
  },
  // The commands `retry` and `forget` are validated later, when they are applied.
  retry: (command) => command,
  forget: (command) => command,
};

function validateSend(command: SendCommand): SendCommand {
  const { events, id, start } = command;
  const { eventsMax, idLengthMax } = commandLimits;
  if (!Array.isArray(events) || events.length > eventsMax) {
    throw new Rejection('invalid', `events must be an array of at most ${eventsMax} events`);
  }
  if (id !== undefined && (typeof id !== 'string' || id === '' || id.length > idLengthMax)) {
    throw new Rejection('invalid', `an id must be a string of 1 to ${idLengthMax} characters`);
  }
  if (start === undefined || start === false || (typeof start === 'object' && start !== null))
    return command;
  if (rejectsUnhandled(start) && events.length === 1) return command;
  if (awaitsReply(start) && events.length === 1 && id !== undefined) return command;
  throw new Rejection('invalid', invalidStartReason);
}

/** Assigns activities to the leader that proposed the entry, which then runs them. */
export interface ClaimCommand {
  readonly kind: 'claim';
  readonly numbers: readonly number[];
  /** By number, the charges of the activities that have a rate limit. */
  readonly rates?: Readonly<Record<number, RateCharge>>;
  /** Whether the previous leader handed its leadership over, so that no activity has killed it. */
  readonly isTransferred?: true;
}
