/**
 * The invariant Nothing Lingers: after the last call, the queues, counters and flags of work in
 * progress are back at rest. A forgotten release or reset changes no outcome of a short run, but it
 * leaks memory, or blocks the work after it. A release of what was never counted shows as a
 * negative size, in any class.
 */
import { SessionTable } from '../../actors/applying/sessions.js';
import type { Clock } from '../../actors/time/clock.js';
import { sleep } from '../../actors/time/retry.js';
import { reachableFields } from './nodePrivateFields.js';
import { checkEqual, Violated } from './programChecks.js';

type FieldsByClass = Readonly<Record<string, string>>;

/** At rest, each of these fields is empty, 0, false or undefined. */
const ofRequests: FieldsByClass = {
  // ---- a server
  AdmissionControl: 'isCommitStalled #ownBytes',
  AdmissionQueue: '#lanes #cancelCheck',
  AdmittedCommands: '#admissions',
  ApplyLagThrottle: '#isThrottled',
  Applier: '#preparationSteps',
  ApplyLoop: '#isApplying #isDeferred #isRunAheadDeferred #workStartMs',
  Backlog: '#count #weight',
  DiskMonitor: '#isStalled #cancelSpacePoll',
  DurabilityGate: '#heldMessages #pendingWrites',
  ForwardedCommands: '#commands #cancelLeaderCheck',
  GroupCommit: '#waiting #cancelTimeout',
  LocalSnapshots: '#writer #isInProgress',
  LookAhead: '#entriesToAppend',
  Mailbox: '#events #pendingProposals #isBusy #isFlushDeferred',
  PendingProposals: '#proposalsByIndex',
  ReadQueue: '#queuedReads #inFlightReads #confirmedBatches',
  Router: '#queue #isSending #cancelRetry #cancelObstacleCheck',
  ServerActor: '#unsentEvents',
  SnapshotSender: '#transfers',
  SnapshotReceiver: '#transfer',
  Snapshots: '#isDamaged #cancelReplacement #restoreTarget #isRequested',
  StepRunner: '#job #waiters #tickBudget #isRunning',
  TimeSlicer: '#sliceStartMs #isBudgetSpent #queue #queueHead',
  WaitingCalls: '#oldest #newest',
  WritePause: '#backupIds #queuedCallbacks #isDraining',
  // ---- stores, transports and clients
  DeliveryQueue: '#receivers #messages #tasks #isDeliveryScheduled',
  FrameQueue: '#items #dequeuedBytes #itemByteCount',
  FrameReader: '#headerBytesRead #body #fragmentBytesLeft',
  IdentityFile: '#isWriting',
  MemoryBudget: '#reservedBytes',
  MemoryStore: '#isReportScheduled',
  SessionClient: '#calls #events #isStepping',
  SnapshotFiles: '#handles',
  TcpConnection: '#isFlushScheduled #isTickBudgetSpent',
  TcpForwardReceiver: '#capacityCallbacks',
  UnauthenticatedSockets: '#sockets',
  WalCompaction: '#isRemoving',
  WalStore: '#isBusy',
  // ---- groups
  HostedIdentities: '#actionsInFlight',
  LockTable: '#locks',
  OwnerLoader: '#pendingGroups #waiters #cancelWait',
  Participant: '#openTransactions',
  ReadValidationBatcher: '#pendingByGroup',
  Rebalancer: '#proposedRanges #streams',
  RecoveryCoordinator: '#watched',
  ShardedWatches: '#heldResponses',
  ShardMover: '#transfers',
  ShardRouter: '#retryQueue',
  ShardSequencer: '#queues #readyCommands #isSending',
  TransactionBatcher: '#queues',
  // ---- replicated actors
  Decisions: '#isPolling',
  Deployment: '#checkTimer',
  Evaluator: '#records',
  OutcomeBatcher: '#outcomes #listeners #length',
  OutgoingMessages: '#messages',
  ReloadingServer: '#commands',
  ResultGate: '#application',
};

/** A program may leave watches, activities or messages. Without them, more fields are at rest. */
const ofLastingWork: Readonly<Record<string, FieldsByClass>> = {
  'Watches.#pendingWatches': {
    TcpForwardReceiver: '#watchesById',
    TcpForwardStream: '#watchCount',
    Watches: '#deadlinesMs #links #queryByteCount',
    WatchRequests: '#watches',
  },
  'ActivityIndex.#addresses': {
    ActivityIndex: 'byWorker',
    ActivityRunner: '#tasks #isClaiming',
    MemoryThrottle: '#isRetryScheduled',
    Probations: '#byNumber',
    WorkerDispatcher: '#kinds #waiting #suspects #proposed #isReclaiming #waitingSinceMs #isBusy',
  },
  'Outbox.#channels': {
    Outbox: '#lengths',
    OutboxSender: '#busyShards #busyGroups #unconfirmed #isConfirming #isFlushing #isScheduled',
  },
};

const labelsOf = (table: FieldsByClass): string[] =>
  Object.entries(table).flatMap(([name, fields]) => fields.split(' ').map((it) => `${name}.${it}`));

/** Every field that the invariant reads, as `Class.field`. */
export const checkedFields: readonly string[] = [
  ...Object.keys(ofLastingWork),
  ...[ofRequests, ...Object.values(ofLastingWork)].flatMap(labelsOf),
];

/** These classes are large, or lead to objects that are dead or out of date. */
const opaque: ReadonlySet<string> = new Set([
  'StateMachine',
  'StateNode',
  'Subject',
  'SpeculativeStore',
  'MemoryNetwork',
  'VirtualClock',
  'VirtualSocket',
  'SimulatedGroups',
  'Simulation',
  'Network',
  'Endpoint',
]);

/** An interrupted speculation leaves its messages in the leader's view, until the next one. */
function isOpaque(className: string, value: object): boolean {
  if (!className.endsWith('OutgoingMessages')) return opaque.has(className);
  return Reflect.get(value, 'context').store.isSpeculative;
}

function isAtRest(value: unknown): boolean {
  if (Array.isArray(value)) return value.every((item) => item === undefined);
  return !value || (value as { readonly size?: number }).size === 0;
}

function assertBalanced(label: string, value: unknown): void {
  const law = 'Sizes Add Up';
  // This one is a difference: a borrower can free more than it has grown.
  if (label === 'MemoryLoans.netBytes') return;
  if (typeof value === 'number' && !(value >= 0) && /(?:bytes|count|size)$/iu.test(label))
    throw new Violated(law, `${label} is ${value}`);
  if (!(value instanceof SessionTable)) return;
  const { answerBytes } = new SessionTable(value.freeze());
  checkEqual('the size of the cached results', value.answerBytes, answerBytes, law);
}

function findLeftovers(roots: readonly object[]): string[] {
  const all = reachableFields(roots, isOpaque);
  for (const [label, value] of all) assertBalanced(label, value);
  const fields = all.filter(([label]) => checkedFields.includes(label));
  const busy = new Set(fields.flatMap(([label, value]) => (isAtRest(value) ? [] : label)));
  const ended = Object.entries(ofLastingWork).flatMap(([work, it]) => (busy.has(work) ? [] : [it]));
  return [ofRequests, ...ended].flatMap(labelsOf).filter((label) => busy.has(label));
}

/** Heartbeats and polls go on, so each field gets several chances. The times are odd, in ms. */
const waitsMs = [7, 61, 307, 1_103, 2_003, 3_001, 6_007];

/** Rejects if a field that `roots` reach is never at rest. The roots must not have stopped. */
export async function assertNothingLingers(
  clock: Clock,
  roots: () => readonly object[],
): Promise<void> {
  let lingering = checkedFields;
  for (const ms of waitsMs) {
    await sleep(clock, ms);
    const found = findLeftovers(roots());
    lingering = lingering.filter((label) => found.includes(label));
    if (lingering.length === 0) return;
  }
  throw new Violated('Nothing Lingers', `no work is left, but ${lingering.join(', ')} is in use`);
}
