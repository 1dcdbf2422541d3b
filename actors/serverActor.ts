/**
 * The Raft server runtime: an actor that runs the pure statechart of `machines/server.ts` and
 * performs its effects. The statechart makes every protocol decision. This layer works with bytes
 * and callbacks; `server.ts` adds types and promises.
 *
 * The path of a write:
 * 1. `propose` passes `admissionControl.ts`, and queues the proposal in `mailbox.ts`. The
 *    proposals of one event-loop tick become one `ClientRequest`.
 * 2. The statechart appends them, and returns `persist` and `send` effects.
 * 3. `durability/` passes the write to the store, and holds each message until the write that it
 *    depends on is durable. The message then goes to the transport's stream (`observing/rpcs.ts`).
 * 4. Once a quorum holds the entries, `applyLoop.ts` runs them through `applying/applier.ts`.
 * 5. `pending/pendingProposals.ts` reports each outcome to its proposer.
 *
 * Other parts: `startup.ts` recovers the store and opens the transport; `serverTime.ts` provides
 * the clock and timers; `pending/leaderReads.ts` serves linearizable reads; `snapshots/` takes,
 * sends and restores snapshots; `membership/` tracks the members; `observing/` reports status;
 * `lookAhead.ts` lets the leader's state machine run entries before they commit.
 *
 * Invariants:
 * - Any callback or listener may call the server. An event that it posts during a step, or while
 *   entries are applied, is queued. If it stops the server, the step has no further effect.
 * - Every accepted proposal is settled exactly once, as `unknown` if it times out.
 * - Clock, randomness, transport and store are injected, so this code runs in the simulator.
 * - A store failure or a violated invariant stops the server.
 *
 * Limits: an actor runs one Raft group, with its own transport and store. It does not forward
 * requests to the leader (see `routing/router.ts`), and cannot be restarted once stopped. The state
 * machine runs on the same thread, so long backlogs are applied in slices.
 */

import type { Unsubscribable } from 'rxjs';
import { pushAll } from '../machines/basics/arrays.js';
import { assertKnownOptions } from '../machines/basics/knownOptions.js';
import type { AppendRequest } from '../machines/rules/following.js';
import { transferTarget } from '../machines/rules/transfer.js';
import { roleOf, type ServerSnapshot } from '../machines/server.js';
import { decodeConfiguration, serversOf } from '../machines/state/configuration.js';
import type { ServerContext, ServerEvent, Snapshot } from '../machines/state/context.js';
import type { Effect } from '../machines/state/effects.js';
import {
  type Entry,
  isCommandKind,
  type ProposedEntry,
  proposal as proposalOf,
  type ServerId,
} from '../machines/state/entry.js';
import {
  defaultSettings,
  leaseMsMax,
  type Settings,
  settingsFlaw,
} from '../machines/state/settings.js';
import { createStepper } from '../machines/stepper.js';
import { Applier } from './applying/applier.js';
import { ApplyProgress } from './applying/applyProgress.js';
import type { BytesStateMachine } from './applying/bytesStateMachine.js';
import { LeaderHooks } from './applying/leaderHooks.js';
import type { SnapshotContent } from './applying/snapshotContent.js';
import { restoreTagOf } from './bootstrap.js';
import { ownRelease } from './capabilities.js';
import { connectTransport } from './connectTransport.js';
import { DiskWrites } from './durability/diskWrites.js';
import type { MembersChange, MembersReport, ViewUrl } from './membersFormat.js';
import { FeatureLevels } from './membership/featureLevels.js';
import {
  type ChangeStartCallback,
  MembershipManager,
  removedReason,
} from './membership/members.js';
import { pollVersions } from './membership/pollVersions.js';
import { detectLostEntries, type RaftEvent } from './observing/raftEvents.js';
import { RoleTracker } from './observing/roleTracker.js';
import { type Rpc, RpcStreams } from './observing/rpcs.js';
import { type Observable, Subject } from './observing/rxjsImports.js';
import { membersStatusOf, type Status, statusOf } from './observing/status.js';
import type { EntryOutcome, SettleCallback } from './outcome.js';
import { AdmittedCommands } from './overload/admittedCommands.js';
import { ApplyLagThrottle, measureApplyLagMs } from './overload/applyLag.js';
import { ReplayHandOver } from './overload/replayHandOver.js';
import { GroupCommit } from './pending/groupCommit.js';
import { IndexWaiters } from './pending/indexWaiters.js';
import { LeaderReads } from './pending/leaderReads.js';
import { PendingProposals } from './pending/pendingProposals.js';
import type { ReadCallback } from './pending/readQueue.js';
import { WritePause } from './pending/writePause.js';
import { asError } from './raftError.js';
import type { ServerActorOptions } from './serverActorOptions.js';
import { AdmissionControl, type ProposalRejection } from './serverParts/admissionControl.js';
import { ApplyLoop } from './serverParts/applyLoop.js';
import { LookAhead } from './serverParts/lookAhead.js';
import { Mailbox, type MailboxOptions } from './serverParts/mailbox.js';
import { ProtocolTrace } from './serverParts/protocolTrace.js';
import { Startup } from './serverParts/startup.js';
import { createServerTime, type ServerTime } from './serverTime.js';
import { Snapshots } from './snapshots/snapshots.js';
import type { Recovered } from './store/logStore.js';
import { RequestClock } from './time/requestClock.js';
import { jumpMinMs } from './time/steadyClock.js';
import { proofRecordId } from './transport/proofPolicy.js';
import type { VersionStatus } from './versionStatus.js';

/** A new leader with more unapplied entries than this expects a long replay. */
const replayEntriesMin = 1_000;

/** One step of the statechart, for observers such as recorders, checkers and diagrams. */
export interface ServerStep {
  readonly event: ServerEvent | undefined;
  readonly before: ServerSnapshot | undefined;
  readonly after: ServerSnapshot;
  readonly effects: readonly Effect[];
}

/** An applied entry and its outcome. */
export interface Applied {
  readonly entry: Entry;
  readonly outcome: EntryOutcome;
}

/** The log position of an accepted proposal, or why it was rejected. */
export type ProposeResult = { readonly index: number; readonly term: number } | ProposalRejection;

export class ServerActor {
  readonly id: ServerId;
  /** Pauses requests from clients and from the state machine while a backup captures the state. */
  readonly pause: WritePause;
  /** Holds proposals, before they reach `pause`, while the leader's decision is in flight. */
  readonly groupCommit: GroupCommit;
  /** The clock of request timeouts, which stands still during a long entry. */
  readonly requestClock: RequestClock;
  readonly featureLevels: FeatureLevels;
  /** How many requests wait in the admission queue, and how many it has refused. */
  readonly overload = { waiting: 0, refused: 0 };
  readonly lagThrottle: ApplyLagThrottle = new ApplyLagThrottle(this);
  readonly admitted: AdmittedCommands;
  /** Set by the live view: receives the URL of a member's view, and returns this process's. */
  exchangeViewUrl: ((sender: ViewUrl) => string | undefined) | undefined;
  readonly #options: ServerActorOptions;
  readonly #settings: Settings;
  readonly #time: ServerTime;
  readonly #mailbox: Mailbox;
  readonly #admission: AdmissionControl;
  readonly #proposals: PendingProposals;
  readonly #reads: LeaderReads;
  readonly #leaderHooks: LeaderHooks;
  readonly #applier: Applier;
  readonly #applyLoop: ApplyLoop;
  readonly #lookAhead: LookAhead;
  readonly #replayHandOver: ReplayHandOver = new ReplayHandOver(this);
  readonly #applyWaiters = new IndexWaiters();
  readonly #members: MembershipManager;
  readonly #disk: DiskWrites;
  readonly #snapshots: Snapshots;
  readonly #startup: Startup;
  readonly #roleTracker: RoleTracker;
  readonly #rpcs: RpcStreams;
  readonly #steps = new Subject<ServerStep>();
  readonly #applied = new Subject<Applied>();
  readonly #events = new Subject<RaftEvent>();
  readonly #unsentEvents: RaftEvent[] = [];
  readonly #syncLatencies = new Subject<number>();
  readonly #subscriptions: Unsubscribable[] = [];
  /** The index of the latest `tick` entry that this leader has proposed for a due timer. */
  #lastTickIndex = 0;
  #leaderCommit = 0;
  #isStopped = false;

  constructor(options: ServerActorOptions) {
    const { random, transport, store, stateMachine } = options;
    this.id = options.id;
    this.#options = options;
    assertKnownOptions('settings', options.settings, defaultSettings);
    this.#settings = { ...defaultSettings, ...options.settings };
    const settingsError = settingsFlaw(this.#settings);
    if (settingsError !== undefined) throw new RangeError(settingsError);
    const time = createServerTime({
      clock: options.clock,
      random,
      jumpMaxMs: options.clockJumpMaxMs ?? 3_600_000,
      lastStampMs: () => this.#context?.log.lastStampMs ?? 0,
      post: (event) => this.#mailbox.post(event),
      emit: (event) => this.#emit(event),
    });
    const { clock } = time;
    this.#time = time;
    this.pause = new WritePause(clock);
    this.groupCommit = new GroupCommit(clock, this.#settings.heartbeatMs);
    this.#rpcs = new RpcStreams(options.id, () => clock.monotonicMs());
    this.#admission = new AdmissionControl(options.id, this.#settings.uncommittedBytesMax);
    this.admitted = new AdmittedCommands(this, clock);
    this.requestClock = new RequestClock(clock);
    this.#proposals = new PendingProposals(this.requestClock, options.proposalTimeoutMs ?? 5_000);
    this.#reads = new LeaderReads({
      stateMachine,
      clock,
      isLeader: () => this.isLeader,
      propose: (proposal, settle) => this.#proposeAfterPause(proposal, settle),
      onTickDue: () => {
        if (this.groupCommit.isHolding) this.groupCommit.hold(() => this.#postTick());
        else this.#postTick();
      },
      runGuarded: (run) => this.#runGuarded(run),
    });
    this.#mailbox = new Mailbox({
      time,
      reads: this.#reads.queue,
      onStep: this.#onStep,
      lookAhead: () => this.#lookAhead,
      onError: (thrown) => this.#fail(asError(thrown)),
    });
    this.featureLevels = new FeatureLevels({
      holdLevel: options.holdLevel,
      transport,
      peerIds: () => this.#context && this.#peerIds(),
      loggedLevel: (commonLevel) => stateMachine.stateReports?.loggedFeatureLevel?.(commonLevel),
      // A poll opens a new stream to each peer.
      announce: () => this.#context && this.pollVersions(() => {}),
    });
    this.#leaderHooks = new LeaderHooks({
      stateMachine,
      clock,
      lowestFeatureLevel: () => this.lowestFeatureLevel(),
      pollVersions: (done) => this.pollVersions(done),
      restoreTag: () => restoreTagOf(this.fingerprint),
      propose: (proposal, settle) => this.#proposeWithGroupCommit(proposal, settle),
    });
    stateMachine.whenFailed?.((failed) =>
      clock.defer(() => this.#emit({ type: 'instanceFailed', ...failed })),
    );
    stateMachine.whenWarned?.((warning) => clock.defer(() => this.#emit(warning)));
    this.#lookAhead = new LookAhead({
      server: this,
      clock,
      mailbox: this.#mailbox,
      admission: this.#admission,
      applier: () => this.#applier,
      applyLoop: () => this.#applyLoop,
      hasPeers: () => this.#peerIds().length > 0,
      whenAwake: (run) => this.#time.timers.whenAwake(run),
      pollVersions: (done) => this.pollVersions(done),
    });
    this.#applier = new Applier({
      stateMachine,
      encodeValue: options.encodeValue ?? ((value) => value as Uint8Array),
      onApplied: this.#onEntryApplied,
      onPurge: (index) => this.#snapshots.purge.request(index),
      sessionLimits: options.sessionLimits,
      entriesPerTurnMax: options.turnLimits?.entriesPerTurnMax,
      monotonicMs: () => clock.monotonicMs(),
      gate: stateMachine.lookAhead?.(this.#lookAhead.createLogAhead()),
    });
    this.#applyLoop = new ApplyLoop({
      applier: this.#applier,
      clock,
      requestClock: this.requestClock,
      heartbeatMs: this.#settings.heartbeatMs,
      context: () => this.#context!,
      isLeader: () => this.isLeader,
      isRestoring: () => this.#snapshots.isRestoring,
      post: (event) => this.#mailbox.post(event),
      holdEvents: this.#mailbox.holdEvents.bind(this.#mailbox),
      onBatch: () => this.#onBatchApplied(),
      onError: (error) => this.#fail(error),
    });
    this.#members = new MembershipManager({
      id: options.id,
      cluster: options.clusterId,
      front: options.front,
      servers: options.servers,
      transport,
      clock,
      fingerprint: () => this.#startup.fingerprint,
      context: () => this.#context,
      post: (event) => this.#mailbox.postNow(event),
      onMembersChanged: () => store.membersChanged?.(),
      onCommitted: (configuration) => {
        if (!this.#events.observed) return;
        this.#emit({
          type: 'membersChanged',
          status: { ...this.status(), ...membersStatusOf(configuration) },
        });
      },
    });
    this.#disk = new DiskWrites({
      id: options.id,
      store,
      time,
      stallMs: this.#settings.electionTimeoutMaxMs,
      send: (effect) => this.#rpcs.send(effect),
      post: (event) => this.#mailbox.post(event),
      onSync: (ms) => this.#syncLatencies.observed && this.#syncLatencies.next(ms),
      onConditionChange: (change) => this.#emit({ type: 'diskChanged', ...change }),
    });
    this.#snapshots = new Snapshots({
      store,
      stateMachine,
      clock,
      settings: this.#settings,
      applier: this.#applier,
      turnLimits: options.turnLimits,
      send: (to, message) => this.#rpcs.send({ to, message }),
      post: (event) => this.#mailbox.post(event),
      emit: (event) => this.#emit(event),
      onEntriesReplaced: (index) => this.#proposals.onSnapshotInstalled(index),
      onLogFull: (isFull) => this.#disk.setLogFull(isFull),
      onRestored: () => {
        this.#members.onApplied(this.#context!.snapshot.configuration);
        if (options.rejectsLostProposals)
          this.#proposals.rejectBefore(this.#applier.lastAppliedTerm);
        this.#applyLoop.resume();
      },
      onFailed: (error) => this.#fail(error),
    });
    this.#roleTracker = new RoleTracker({
      onLeadershipGained: () => this.#onElected(),
      onLeadershipLost: () => this.#onLeadershipLost(),
      emit: (event) => this.#emit(event),
      onChange: () => this.#emitStatus(),
    });
    this.#startup = new Startup({
      id: options.id,
      clusterId: options.clusterId,
      transport,
      store,
      clock,
      members: this.#members,
      snapshots: this.#snapshots,
      featureLevel: () => this.featureLevels.announced,
      isStopped: () => this.#isStopped,
      subscribe: () => this.#listen(),
      startStatechart: (recovered, snapshot) => this.#startStatechart(recovered, snapshot),
      stop: (done) => this.stop(done),
    });
    if (options.protocolTrace !== undefined) this.#traceTo(options.protocolTrace);
  }

  #traceTo(write: (line: string) => void): void {
    const { clusterId, id } = this.#options;
    const trace = new ProtocolTrace(clusterId, id, write, () => this.durableWrite);
    this.#steps.subscribe(({ event, after, effects }) =>
      event === undefined ? trace.onStart(after) : trace.onStep(event, after, effects),
    );
    this.#rpcs.outbound$.subscribe(({ to, message }) => trace.onSend(to, message));
    this.#applied.subscribe(({ entry }) => trace.onApply(entry));
    this.#reads.queue.onReady = (batchId) => trace.onServe(batchId);
  }

  /** Emits every step of the statechart. Has no cost without subscribers. */
  get steps$(): Observable<ServerStep> {
    return this.#steps;
  }

  get applied$(): Observable<Applied> {
    return this.#applied;
  }

  /** Emits each RPC that this server sends or receives. Has no cost without subscribers. */
  get rpcs$(): Observable<Rpc> {
    return this.#rpcs.rpcs$;
  }

  get events$(): Observable<RaftEvent> {
    return this.#events;
  }

  /** Emits how long a write took to become durable, in ms. One write is timed at a time. */
  get syncs$(): Observable<number> {
    return this.#syncLatencies;
  }

  /** The injected dependencies that monitoring code needs. */
  get dependencies(): Pick<ServerActorOptions, 'clusterId' | 'transport' | 'store' | 'clock'> {
    return this.#options;
  }

  /** Whether the server is receiving a snapshot, or loading one into its state machine. */
  get isInstallingSnapshot(): boolean {
    return this.#context?.installation !== undefined || this.#snapshots.isRestoring;
  }

  /** The statechart's current snapshot, which the simulator's checkers inspect. */
  get snapshot(): ServerSnapshot | undefined {
    return this.#mailbox.snapshot;
  }

  /** Sequence number of the latest write that is known to be durable. */
  get durableWrite(): number {
    return this.#disk.durableWrite;
  }

  status(): Status {
    const { clock } = this.#time;
    const isRunning = this.snapshot !== undefined && !this.#isStopped;
    const { stateMachine } = this.#options;
    return {
      ...statusOf(this.#context, clock.monotonicMs(), clock.wallMs()),
      id: this.id,
      role: isRunning ? roleOf(this.snapshot!) : 'stopped',
      lastApplied: this.#applier.lastApplied,
      logTimeMs: this.#applier.logTimeMs,
      ...(Math.abs(clock.aheadMs()) > jumpMinMs
        ? { clockAheadMs: Math.round(clock.aheadMs()) }
        : {}),
      sessions: this.#applier.sessions,
      disk: this.#disk.condition,
      release: ownRelease,
      featureLevel: this.featureLevels.status(),
      ...(stateMachine.failures === undefined ? {} : { failures: stateMachine.failures() }),
      ...(stateMachine.stateReports?.versions === undefined ? {} : { versions: this.#versions()! }),
    };
  }

  #versions(): VersionStatus | undefined {
    return this.#options.stateMachine.stateReports?.versions?.(this.#snapshots.newestIndex);
  }

  #polledVersions(): VersionStatus | undefined {
    const versions = this.#versions();
    return versions && { ...versions, purge: this.#snapshots.purgeStatus(this.diskFullReason) };
  }

  /** Recovers the store, opens the transport and starts as a follower. */
  start(done: (error: Error | undefined) => void): void {
    this.#startup.start(done);
  }

  /**
   * Accepts a proposal and returns its log position. The server must be the leader, and must be
   * neither overloaded nor transferring leadership. The proposals of one event-loop tick share one
   * write and one message. They are appended before the server handles any other event.
   * `isOwn` marks a proposal of the state machine, which has its own allowance of bytes.
   */
  propose(proposal: ProposedEntry, settle: SettleCallback, isOwn = false): ProposeResult {
    const rejection = this.#checkAdmission(isOwn);
    if (rejection !== undefined) return rejection;
    const term = this.term;
    const entry = this.#withLimits(proposal);
    const index = this.#mailbox.propose(entry);
    this.#admission.onProposed(entry.bytes.length);
    const done = isOwn ? this.#admission.trackOwn(entry.bytes.length, settle) : settle;
    this.#proposals.add(index, term, done);
    this.#mailbox.flushSoon();
    return { index, term };
  }

  #withLimits(proposal: ProposedEntry): ProposedEntry {
    if (!isCommandKind(proposal.kind)) return proposal;
    const bytes = this.#options.stateMachine.withLimits?.(proposal.bytes);
    return bytes === undefined ? proposal : { ...proposal, kind: 'level5Command', bytes };
  }

  /**
   * Proposes an entry, waiting first if a backup has paused writes. Returns false if the proposal
   * is rejected immediately. Any later outcome goes to `settle`.
   */
  #proposeAfterPause(proposal: ProposedEntry, settle: SettleCallback): boolean {
    if (!this.pause.isHolding) return 'index' in this.propose(proposal, settle, true);
    this.pause.hold(() => {
      const result = this.propose(proposal, settle, true);
      if ('reason' in result) settle({ type: 'notDone', reason: result.reason });
    });
    return true;
  }

  /** Like `#proposeAfterPause`, but first waits for the next group commit. */
  #proposeWithGroupCommit(proposal: ProposedEntry, settle: SettleCallback): boolean {
    this.#lookAhead.onOwnProposal();
    if (!this.groupCommit.isHolding) return this.#proposeAfterPause(proposal, settle);
    this.groupCommit.hold(() => {
      if (!this.#proposeAfterPause(proposal, settle))
        settle({ type: 'notDone', reason: `server ${this.id} has rejected the proposal` });
    });
    return true;
  }

  #postTick(): void {
    const event = { type: 'tickDue', atMs: this.#time.clock.monotonicMs() } as const;
    if (!this.#lookAhead.isActive) this.#mailbox.post(event);
    // While a tick waits for its decision, further ones would only cost commits.
    else if (this.isLeader && this.#lastTickIndex <= this.lastApplied)
      this.#mailbox.postSoon(event);
  }

  /** Appends the queued proposals now, for callers that do their own batching. */
  flush(): void {
    this.#mailbox.flushNow();
  }

  /** Calls `done` when a read of the local state is linearizable. Fails on a non-leader. */
  read(done: ReadCallback): void {
    if (!this.isLeader) return done(`server ${this.id} does not lead`);
    this.#reads.queue.add(done);
    this.#mailbox.flushSoon();
  }

  /** Calls `done` once `index` is applied or the server stops. Returns a cancel function. */
  whenApplied(index: number, done: ReadCallback): () => void {
    this.#lookAhead.onAwaited(index);
    if (!this.#isStopped) return this.#applyWaiters.add(index, done);
    done('the server stopped');
    return () => {};
  }

  /** Starts a leadership transfer, or returns why it cannot. `events$` reports the outcome. */
  transferLeadership(to: ServerId | undefined): string | undefined {
    if (!this.isLeader) return `server ${this.id} does not lead`;
    const { transfer } = this.#context!.leadership!;
    if (transfer !== undefined) return `server ${this.id} is handing over to ${transfer.to}`;
    if (this.#mailbox.has('TransferLeadership')) return `server ${this.id} is handing over`;
    const atMs = this.#time.clock.monotonicMs();
    // During a step the event is only queued, so its guard gives the result in advance.
    const successor = this.successorFor(to);
    if (successor !== undefined) {
      const event = { type: 'TransferLeadership', to: successor, atMs } as const;
      this.#mailbox.postFirst(event);
      return undefined;
    }
    return to === undefined
      ? `server ${this.id} has no voter to hand over to, or was only just elected`
      : `server ${to} is not another voter of this cluster, or ${this.id} was only just elected`;
  }

  /** Returns the server to which this leader would hand over, or undefined if it cannot. */
  successorFor(to: ServerId | undefined): ServerId | undefined {
    const [context, atMs] = [this.#context!, this.#time.clock.monotonicMs()];
    if (this.commitIndex < context.leadership!.noOpIndex) return undefined;
    const target = to ?? this.lagThrottle.betterSuccessor(context, atMs);
    return transferTarget(context, { type: 'TransferLeadership', to: target, atMs });
  }

  /** Starts a membership change, which survives leader changes. `events$` reports its progress. */
  changeMembers(change: MembersChange, done: ChangeStartCallback): void {
    // Defer the change, because `startChange` needs its event to be processed at once. During a
    // step of the statechart, the event would only be queued.
    this.#time.clock.defer(() => {
      const rejection = this.#checkAdmission();
      if (rejection === undefined) this.#members.startChange(change, done);
      else done(rejection.reason, undefined, true);
    });
  }

  /** Returns the membership according to the local log; undefined before recovery. */
  members(): MembersReport | undefined {
    if (this.#context === undefined) return undefined;
    const versions = this.#polledVersions();
    return { ...this.#members.report(this.#context), ...(versions && { versions }) };
  }

  /** Calls `done` once the log has a configuration after `index`. Returns a cancel function. */
  whenMembersChange(index: number, done: ReadCallback): () => void {
    if (!this.#isStopped) return this.#members.whenConfigurationAfter(index, done);
    done('the server stopped');
    return () => {};
  }

  /** Starts taking a snapshot, or returns why it cannot. `events$` reports the outcome. */
  takeSnapshot(): string | undefined {
    if (this.snapshot === undefined || this.#isStopped) return `server ${this.id} does not run`;
    if (this.#snapshots.isBusy) return `server ${this.id} is already busy with a snapshot`;
    if (this.#applyLoop.isApplying) this.#snapshots.request();
    else this.#runGuarded(() => this.#snapshots.take());
    return undefined;
  }

  /** Returns a point-in-time view of the applied state. */
  freeze(): SnapshotContent {
    return this.#applier.freeze();
  }

  /** Index of the last log entry. Proposals queued in this event-loop tick are not counted. */
  get lastIndex(): number {
    return this.#context?.log.lastIndex ?? 0;
  }

  get #context(): ServerContext | undefined {
    return this.#mailbox.snapshot?.context;
  }

  get term(): number {
    return this.#context?.currentTerm ?? 0;
  }

  get commitIndex(): number {
    return this.#context?.commitIndex ?? 0;
  }

  /** The highest index that is known to be committed. This server's log may end before it. */
  get knownCommitIndex(): number {
    return Math.max(this.commitIndex, this.#leaderCommit);
  }

  /** Whether the server lacks committed entries, or has not had the time to apply them. */
  get isCatchingUp(): boolean {
    const lacksEntries = this.commitIndex < this.#leaderCommit;
    return lacksEntries || this.#applyLoop.isBehind || this.#snapshots.isRestoring;
  }

  /** Whether the server leads, but is still applying the entries of earlier terms. */
  get isReplayingLeader(): boolean {
    const noOpIndex = this.#context?.leadership?.noOpIndex ?? 0;
    if (this.lastApplied >= noOpIndex) return false;
    // A server that has heard from no leader since its start replays only once its no-op commits.
    const isDue = this.commitIndex < noOpIndex && noOpIndex - this.lastApplied > replayEntriesMin;
    return isDue || this.isCatchingUp;
  }

  /** The term of the last committed entry. */
  get committedTerm(): number {
    return this.#context?.log.termAt(this.commitIndex) ?? 0;
  }

  /** The leader of the current term, if known. */
  get leaderId(): ServerId | undefined {
    return this.#context?.leaderId;
  }

  get lastApplied(): number {
    return this.#applier.lastApplied;
  }

  /** The timestamp of the last applied entry, in ms since 1970. */
  get logTimeMs(): number {
    return this.#applier.logTimeMs;
  }

  /** On a leader: the payload size of the entries that are proposed but not yet applied. */
  get unappliedBytes(): number {
    return this.#admission.uncommittedBytes;
  }

  /** The total time for which the state machine has run entries, in ms. */
  get workMs(): number {
    return this.#applyLoop.workMs;
  }

  get isReplicationBehind(): boolean {
    const budget = this.stateMachine.stateReports?.logBudget?.();
    return this.#admission.isReplicationBehind(this.#context!, this.#time.clock, budget?.bytes);
  }

  get diskFullReason(): string | undefined {
    return this.#disk.fullReason;
  }

  /** Whether this server leads, but has entries of which none was committed for 5 s. */
  get isCommitStalled(): boolean {
    return this.#admission.isCommitStalled;
  }

  get isLeader(): boolean {
    return !this.#isStopped && this.#context?.leadership !== undefined;
  }

  /** Returns the time for entry timestamps, in ms since 1970. This clock never jumps. */
  wallMs(): number {
    return this.#time.clock.wallMs();
  }

  /** Sends overdue heartbeats. Call it periodically during work that blocks the event loop. */
  breathe(): void {
    this.#time.timers.checkOverdue(this.#time.clock.monotonicMs());
  }

  /** Suspends elections and heartbeats until the returned function is called. For test clusters. */
  suspendTimers(): (sendsHeartbeat?: boolean) => void {
    return this.#time.timers.suspend();
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get stateMachine(): BytesStateMachine {
    return this.#options.stateMachine;
  }

  /** Settles all pending requests, and releases all timers, files and sockets. Idempotent. */
  stop(done: () => void): void {
    this.#stopComponents('the server stopped');
    const { transport, store } = this.#options;
    transport.close(() =>
      store.close(() => {
        this.#completeStreams();
        done();
      }),
    );
  }

  // ---- startup

  #listen(): void {
    const { transport, store } = this.#options;
    store.listen({
      persisted: (writeNumber) => {
        if (!this.#isStopped) this.#disk.onPersisted(writeNumber);
      },
      failed: (error) => this.#fail(error),
      room: (hasRoom) => this.#disk.setHasFreeSpace(hasRoom),
    });
    const subscriptions = connectTransport({
      id: this.#options.id,
      peers: Object.keys(this.#options.servers),
      link: this.#options.link,
      transport,
      rpcs: this.#rpcs,
      time: this.#time,
      context: () => this.#context,
      post: (event) => this.#mailbox.post(this.#withApplyLag(event)),
      admit: (message) => this.#snapshots.admit(message, this.#applyLoop.isBehind),
      onStoreId: (id, storeId) => {
        store.remember(id, storeId);
        this.#members.recordStoreId(id, storeId);
      },
      onDemandsProof: (demandsProof) => store.remember(proofRecordId, String(demandsProof)),
      onRemoved: () => this.#onRemovalNotice(),
      // The failure is deferred, so that the step that sent the message can finish.
      onError: (error) => this.#time.clock.defer(() => this.#fail(asError(error))),
    });
    pushAll(this.#subscriptions, subscriptions);
  }

  #withApplyLag(event: ServerEvent): ServerEvent | AppendRequest {
    const isBehind = this.#applyLoop.isBehind || this.#snapshots.isRestoring;
    if (!isBehind || event.type !== 'AppendEntriesRequest' || !this.#context) return event;
    return { ...event, ownApplyLagMs: measureApplyLagMs(this.#context, this.lastApplied) };
  }

  #startStatechart(recovered: Recovered, snapshot: Snapshot): void {
    const { currentTerm, votedFor, commitIndex = 0 } = recovered;
    // Entries before the snapshot may need old code, which a joining server need not have.
    const base =
      (this.#versions()?.active ?? 1) > 1 && recovered.snapshot ? snapshot.base : recovered.base;
    const entries = recovered.entries.slice(base.index - recovered.base.index);
    const { id, machine, store, stateMachine } = this.#options;
    const settings = this.#settings;
    const nowMs = this.#time.clock.monotonicMs();
    // Term 1 is that of the bootstrap, and has no leader.
    const earlierLeaseMs = currentTerm > 1 ? (this.#options.earlierLeaseMs ?? leaseMsMax) : 0;
    const input = { id, settings, currentTerm, votedFor, base, entries, snapshot, nowMs };
    this.#applyLoop.progress =
      store.progressNote &&
      new ApplyProgress({
        note: store.progressNote,
        recovered,
        describe: (command) => stateMachine.describeCommand?.(command),
        monotonicMs: () => this.#time.clock.monotonicMs(),
      });
    this.#applier.beginReplay(entries.at(-1) ?? base);
    this.#disk.begin(commitIndex);
    this.#members.onRecovered(commitIndex);
    const { stepper, effects } =
      this.#options.createStepper?.(
        input,
        (event) => this.#mailbox.post(event),
        () => this.#time.clock.monotonicMs(),
      ) ?? createStepper({ ...input, earlierLeaseMs }, machine);
    this.#mailbox.begin(stepper);
    this.#roleTracker.begin(currentTerm);
    const after = stepper.snapshot;
    this.#mailbox.holdEvents(() => {
      this.#steps.next({ event: undefined, before: undefined, after, effects });
      this.#finishStep(after.context, effects);
    });
    this.#mailbox.drain();
  }

  readonly #onStep: MailboxOptions['onStep'] = (event, before, after, effects) => {
    if (event.type === 'AppendEntriesRequest')
      this.#leaderCommit = Math.max(this.#leaderCommit, event.leaderCommit);
    if (this.#steps.observed) this.#steps.next({ event, before, after, effects });
    if (this.#isStopped) return;
    this.#admission.onStep(before.context, after.context, event.atMs);
    this.lagThrottle.onStep(event, after.context);
    this.#roleTracker.onStep(event, before, after);
    if (event.type === 'AppendEntriesResponse')
      this.#replayHandOver.onResponse(event, after.context);
    const lostEntriesEvent = detectLostEntries(event, before, after);
    if (lostEntriesEvent !== undefined) this.#emit(lostEntriesEvent);
    if (event.type === 'TimeoutNowRequest' && event.term >= before.context.currentTerm)
      this.#leaderHooks.transferTerm = event.term + 1;
    if (event.type === 'InstallSnapshotResponse')
      this.#snapshots.checkTransferDone(event.from, before, after);
    this.#snapshots.endUnusedTransfers(after);
    this.#finishStep(after.context, effects);
    if (this.#members.isRemoved(after.context)) this.#leaveCluster();
  };

  /** Updates the peers and performs the effects, until a callback stops the server. */
  #finishStep(context: ServerContext, effects: readonly Effect[]): void {
    if (!this.#isStopped) this.#members.onStep(context);
    for (const effect of effects) {
      if (!this.#isStopped && !isSuperseded(effect, effects)) this.#performEffect(effect);
    }
  }

  /** Returns why a proposal must be rejected now, or undefined if it can be accepted. */
  #checkAdmission(isOwn = false): ProposalRejection | undefined {
    const leadership = this.#isStopped ? undefined : this.#context?.leadership;
    return this.#admission.check(leadership, this.diskFullReason, isOwn);
  }

  #onElected(): void {
    this.#lastTickIndex = 0;
    this.#admission.reset(this.#context!.log.bytesFrom(this.lastApplied + 1));
    this.#reads.scheduleTick();
    this.#snapshots.onLeadershipGained();
    this.#leaderHooks.onElected();
    this.#replayHandOver.onElected();
  }

  #onLeadershipLost(): void {
    this.#reads.onLeadershipLost(`server ${this.id} is no longer the leader`, this.commitIndex);
    this.#leaderHooks.stopLeading();
    this.#snapshots.onLeadershipLost();
    this.groupCommit.release();
    this.pause.endAll();
  }

  lowestFeatureLevel(): number {
    return this.featureLevels.lowest;
  }

  /** The cluster's fingerprint. A server that has joined reads it from its configuration. */
  get fingerprint(): string {
    return this.#context?.configuration.founding || this.#startup.fingerprint;
  }

  #peerIds(): readonly ServerId[] {
    return serversOf(this.#context!.configuration).filter((id) => id !== this.id);
  }

  /** Emits an event. If a listener has caused it, all listeners first get the earlier event. */
  #emit(event: RaftEvent): void {
    if (this.#unsentEvents.push(event) > 1) return;
    for (const unsent of this.#unsentEvents) this.#events.next(unsent);
    this.#unsentEvents.length = 0;
  }

  #emitStatus(): void {
    if (this.#events.observed) this.#emit({ type: 'changed', status: this.status() });
  }

  // ---- effects

  #performEffect(effect: Effect): void {
    switch (effect.type) {
      case 'send':
        return this.#disk.send(effect);
      case 'persist':
        return this.#disk.write(effect, this.leaderId);
      case 'setTimer':
        return this.#time.timers.set(effect);
      case 'clearTimer':
        return this.#time.timers.clear(effect.timer);
      case 'apply':
        this.#options.store.committed?.(effect.commitIndex);
        return this.#lookAhead.applyCommitted();
      case 'confirmReads':
        this.#reads.queue.confirm(effect.batch, effect.readIndex);
        return this.#reads.serveReady(this.#applier.lastApplied);
      case 'sendChunk':
        return this.#snapshots.send(effect);
      case 'storeChunk':
        return this.#snapshots.receive(effect);
      case 'restore':
        return this.#snapshots.restore(effect.base);
      case 'compact':
        return this.#options.store.compact(effect.index);
      case 'proposeTick':
        if (this.pause.isHolding) return this.pause.hold(() => this.#reads.scheduleTick());
        this.#lastTickIndex = this.#mailbox.propose(proposalOf('tick'));
    }
  }

  pollVersions(done: Parameters<typeof pollVersions>[1]): void {
    const [{ transport }, { clock }] = [this.#options, this.#time];
    const own = () => [this.id, this.#polledVersions()] as const;
    pollVersions({ transport, clock, term: this.term, peerIds: this.#peerIds(), own }, done);
  }

  #onBatchApplied(): void {
    this.#reads.serveReady(this.lastApplied);
    this.#applyWaiters.advanceTo(this.lastApplied);
    if (this.isLeader) this.#runLeaderTasks();
    this.#snapshots.takeIfDue();
  }

  #runLeaderTasks(): void {
    this.groupCommit.onApplied(this.lastApplied);
    this.#lookAhead.announceCommitIfIdle();
    this.#reads.scheduleTick();
    const { currentTerm } = this.#context!;
    if (this.#applier.lastAppliedTerm === currentTerm) this.#leaderHooks.startLeading(currentTerm);
  }

  readonly #onEntryApplied = (entry: Entry, outcome: EntryOutcome): void => {
    this.#admission.onApplied(entry.bytes.length);
    if (entry.kind === 'configuration') {
      this.#members.onApplied(decodeConfiguration(entry.index, entry.bytes));
    }
    this.#proposals.onApplied(entry, outcome);
    if (this.#options.rejectsLostProposals) this.#proposals.rejectBefore(entry.term);
    if (this.#applied.observed) this.#applied.next({ entry, outcome });
  };

  // ---- shutdown

  #runGuarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#fail(asError(error));
    }
  }

  /** Stops the server after a store failure or a violated invariant. */
  #fail(error: Error): void {
    this.#shutDown(error.message, { type: 'failed', error });
  }

  #onRemovalNotice(): void {
    const context = this.#context;
    if (context === undefined || !this.#members.mustKeepRunning(context)) this.#leaveCluster();
  }

  /** Stops the server because the log or a peer says that it was removed. */
  #leaveCluster(): void {
    this.#shutDown(removedReason, { type: 'removed' });
  }

  /** Stops the server, and emits `finalEvent` once the transport and store are closed. */
  #shutDown(reason: string, finalEvent: RaftEvent): void {
    if (this.#isStopped) return;
    this.#stopComponents(reason);
    const { transport, store } = this.#options;
    transport.close(() =>
      store.close(() => {
        this.#emit(finalEvent);
        this.#completeStreams();
      }),
    );
  }

  #stopComponents(reason: string): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#mailbox.close();
    this.#applyLoop.stop();
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#time.timers.stop();
    this.#disk.stop();
    this.#snapshots.stop();
    this.#reads.stop(reason);
    this.#applyWaiters.rejectAll(reason);
    this.#members.stop(reason);
    this.#leaderHooks.stopLeading();
    this.#proposals.abandon(reason);
    this.groupCommit.release();
    this.pause.endAll();
    this.#emitStatus();
  }

  #completeStreams(): void {
    if (this.#unsentEvents.length > 0) return this.#time.clock.defer(() => this.#completeStreams());
    this.#rpcs.complete();
    this.#steps.complete();
    this.#applied.complete();
    this.#events.complete();
  }
}

/** Whether a write of term and vote is redundant, because a later one in `effects` replaces it. */
function isSuperseded(effect: Effect, effects: readonly Effect[]): boolean {
  if (effect.type !== 'persist' || !effect.isVote) return false;
  return effects.some(
    (later) => later.type === 'persist' && later.isVote && later.number > effect.number,
  );
}
