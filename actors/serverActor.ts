/**
 * A Raft server at work: the statechart of `machines/server.ts` with its hands. What happens passes
 * the mailbox and steps the statechart; what that wants done goes to the transport, the store, the
 * timers and the state machine.
 *
 * Nothing here decides anything about the protocol. Commands are bytes, answers are callbacks: the
 * typed and promising surface is `server.ts`.
 */
import type { Subscription } from 'rxjs';
import { decodeConfiguration, serversOf } from '../machines/configuration.js';
import type { ServerContext, ServerEvent, Snapshot } from '../machines/context.js';
import type { Effect } from '../machines/effects.js';
import type { Entry, Proposal, ServerId } from '../machines/entry.js';
import type { ServerSnapshot } from '../machines/server.js';
import { defaultSettings, type Settings, settingsFlaw } from '../machines/settings.js';
import { createStepper } from '../machines/stepper.js';
import { Admission, type Refusal } from './admission.js';
import { Applier } from './applying/applier.js';
import type { BytesStateMachine } from './applying/bytesStateMachine.js';
import { LeaderOffice } from './applying/leaderOffice.js';
import { asError } from './asError.js';
import { DiskWrites } from './durability/diskWrites.js';
import { Mailbox, type MailboxOptions } from './mailbox.js';
import type { MembersChange, MembersReport } from './membersFormat.js';
import { type ChangeBegun, Members, removedReason } from './membership/members.js';
import { forgettingOf, type RaftEvent } from './observing/raftEvents.js';
import { RoleWatch } from './observing/roleWatch.js';
import { membersStatusOf, type Status, statusOf } from './observing/status.js';
import { type Observable, Subject } from './observing/subject.js';
import type { EntryOutcome, Settle } from './outcome.js';
import { LeaderReads } from './pending/leaderReads.js';
import { PendingProposals } from './pending/pendingProposals.js';
import type { ReadDone } from './pending/readQueue.js';
import { StateWaits } from './pending/stateWaits.js';
import { receiveFrom } from './reception.js';
import type { ServerActorOptions } from './serverActorOptions.js';
import { type ServerTime, serverTime } from './serverTime.js';
import { Snapshots } from './snapshots/snapshots.js';
import { Startup } from './startup.js';
import type { Recovered } from './store/logStore.js';
import { jumpMinMs } from './time/steadyClock.js';
import { selfDescription } from './transport/handshake.js';

/** One step of a server, for whoever watches: a recorder, a checker, a diagram. */
export interface Step {
  readonly event: ServerEvent | undefined;
  readonly before: ServerSnapshot | undefined;
  readonly after: ServerSnapshot;
  readonly effects: readonly Effect[];
}

export interface Applied {
  readonly entry: Entry;
  readonly outcome: EntryOutcome;
}

/** Where a proposal stands in the log, or why it does not. */
export type Place = { readonly index: number; readonly term: number } | Refusal;

export class ServerActor {
  readonly id: ServerId;
  readonly #options: ServerActorOptions;
  readonly #settings: Settings;
  readonly #time: ServerTime;
  readonly #mailbox: Mailbox;
  readonly #admission: Admission;
  readonly #proposals: PendingProposals;
  readonly #reads: LeaderReads;
  readonly #office: LeaderOffice;
  readonly #applier: Applier;
  readonly #waits = new StateWaits();
  readonly #members: Members;
  readonly #disk: DiskWrites;
  readonly #snapshots: Snapshots;
  readonly #startup: Startup;
  readonly #roles: RoleWatch;
  readonly #steps = new Subject<Step>();
  readonly #applied = new Subject<Applied>();
  readonly #events = new Subject<RaftEvent>();
  readonly #subscriptions: Subscription[] = [];
  #isApplyDeferred = false;
  #isStopped = false;

  constructor(options: ServerActorOptions) {
    const { random, transport, store, stateMachine } = options;
    this.id = options.id;
    this.#options = options;
    this.#settings = { ...defaultSettings, ...options.settings };
    const flaw = settingsFlaw(this.#settings);
    if (flaw !== undefined) throw new RangeError(flaw);
    const time = serverTime({
      clock: options.clock,
      random,
      jumpMaxMs: options.clockJumpMaxMs ?? 3_600_000,
      lastStampMs: () => this.#context?.log.lastStampMs ?? 0,
      post: (event) => this.#mailbox.post(event),
      tell: (event) => this.#tell(event),
    });
    const { clock } = time;
    this.#time = time;
    this.#admission = new Admission(options.id, this.#settings.uncommittedBytesMax);
    this.#proposals = new PendingProposals(clock, options.proposalTimeoutMs ?? 5_000);
    this.#reads = new LeaderReads({
      stateMachine,
      clock,
      isLeader: () => this.isLeader,
      propose: (what, settle) => 'index' in this.propose(what, settle),
      guarded: (run) => this.#guarded(run),
    });
    this.#mailbox = new Mailbox({
      time,
      reads: this.#reads.queue,
      stepped: this.#stepped,
      failed: (thrown) => this.#fail(asError(thrown)),
    });
    this.#office = new LeaderOffice({
      stateMachine,
      clock,
      level: () => this.#lowestLevel(),
      propose: (what, settle) => 'index' in this.propose(what, settle),
    });
    stateMachine.whenFailed?.((failed) =>
      clock.defer(() => this.#tell({ type: 'instanceFailed', ...failed })),
    );
    this.#applier = new Applier({
      stateMachine,
      encodeValue: options.encodeValue ?? ((value) => value as Uint8Array),
      applied: this.#entryApplied,
      sessionLimits: options.sessionLimits,
      entriesPerTurnMax: options.turnLimits?.entriesPerTurnMax,
      monotonicMs: () => clock.monotonicMs(),
    });
    this.#members = new Members({
      id: options.id,
      cluster: options.clusterId,
      servers: options.servers,
      transport,
      clock,
      founding: () => this.#startup.founding,
      context: () => this.#context,
      post: (event) => this.#mailbox.post(event),
      changed: () => store.membersChanged?.(),
      committed: (c) => {
        if (!this.#events.observed) return;
        this.#tell({ type: 'membersChanged', status: { ...this.status(), ...membersStatusOf(c) } });
      },
    });
    this.#disk = new DiskWrites({
      id: options.id,
      store,
      time,
      stallMs: this.#settings.electionTimeoutMaxMs,
      send: ({ to, message }) => transport.send(to, 0, message),
      post: (event) => this.#mailbox.post(event),
      changed: (disk) => this.#tell({ type: 'diskChanged', disk }),
    });
    this.#snapshots = new Snapshots({
      store,
      stateMachine,
      clock,
      settings: this.#settings,
      applier: this.#applier,
      turnLimits: options.turnLimits,
      send: (to, message) => transport.send(to, 0, message),
      post: (event) => this.#mailbox.post(event),
      tell: (event) => this.#tell(event),
      covered: (index) => this.#proposals.covered(index),
      restored: () => {
        this.#members.applied(this.#context!.snapshot.configuration);
        this.#guarded(() => this.#apply());
      },
      failed: (error) => this.#fail(error),
    });
    this.#roles = new RoleWatch({
      tookOffice: () => this.#takeOffice(),
      leftOffice: () => this.#leaveOffice(),
      tell: (event) => this.#tell(event),
      changed: () => this.#tellStatus(),
    });
    this.#startup = new Startup({
      id: options.id,
      clusterId: options.clusterId,
      transport,
      store,
      clock,
      members: this.#members,
      snapshots: this.#snapshots,
      isStopped: () => this.#isStopped,
      listen: () => this.#listen(),
      begin: (recovered, snapshot) => this.#begin(recovered, snapshot),
      stop: (done) => this.stop(done),
    });
  }

  /** Every step of the machine. Costs nothing while nobody watches. */
  get steps$(): Observable<Step> {
    return this.#steps;
  }

  /** Every entry, after it was applied here. */
  get applied$(): Observable<Applied> {
    return this.#applied;
  }

  /** What befalls this server. */
  get events$(): Observable<RaftEvent> {
    return this.#events;
  }

  /** The machine's present snapshot: what a simulator's checkers look at. */
  get snapshot(): ServerSnapshot | undefined {
    return this.#mailbox.snapshot;
  }

  /** Number of the latest write that is known to be durable. */
  get durableWrite(): number {
    return this.#disk.durable;
  }

  status(): Status {
    const { clock } = this.#time;
    const isRunning = this.snapshot !== undefined && !this.#isStopped;
    const { stateMachine } = this.#options;
    return {
      ...statusOf(this.#context, clock.monotonicMs(), clock.wallMs()),
      id: this.id,
      role: isRunning ? this.#roles.role : 'stopped',
      lastApplied: this.#applier.lastApplied,
      logTimeMs: this.#applier.logTimeMs,
      ...(Math.abs(clock.aheadMs) > jumpMinMs ? { clockAheadMs: Math.round(clock.aheadMs) } : {}),
      sessions: this.#applier.sessions,
      disk: this.#disk.condition,
      ...(stateMachine.failures === undefined ? {} : { failures: stateMachine.failures() }),
    };
  }

  /** Recovers, listens, and begins as a follower. Before it there is no file, socket or timer. */
  start(done: (error: Error | undefined) => void): void {
    this.#startup.start(done);
  }

  /**
   * Appends to the log if this server leads and has room, and says at once where. Many proposals of
   * one turn make one write and one message. The place is settled before anything else can happen
   * to the server.
   */
  propose(what: Proposal, settle: Settle): Place {
    const refusal = this.#refusal();
    if (refusal !== undefined) return refusal;
    const term = this.term;
    const index = this.#mailbox.propose(what);
    this.#admission.proposed(what.bytes.length);
    this.#proposals.add(index, term, settle);
    this.#mailbox.flushSoon();
    return { index, term };
  }

  /** For whoever has gathered the proposals of a turn already: they need not wait for another. */
  flush(): void {
    this.#mailbox.flushNow();
  }

  /** Asks for a point at which the state here is linearizable. Only a leader can give one. */
  read(done: ReadDone): void {
    if (!this.isLeader) return done(`server ${this.id} does not lead`);
    this.#reads.queue.add(done);
    this.#mailbox.flushSoon();
  }

  /**
   * Calls `done` once the state here has applied `index`, or with why it never will. Answers what
   * takes that back.
   */
  whenApplied(index: number, done: ReadDone): () => void {
    if (!this.#isStopped) return this.#waits.add(index, done);
    done('the server stopped');
    return () => {};
  }

  /** Hands leadership over; `events$` tells how it goes. Answers why it cannot even be tried. */
  transferLeadership(to: ServerId | undefined): string | undefined {
    if (!this.isLeader) return `server ${this.id} does not lead`;
    const { transfer } = this.#context!.leadership!;
    if (transfer !== undefined) return `server ${this.id} is handing over to ${transfer.to}`;
    this.#mailbox.post({ type: 'TransferLeadership', to, atMs: this.#time.clock.monotonicMs() });
    if (!this.isLeader || this.#context!.leadership!.transfer !== undefined) return undefined;
    return to === undefined
      ? `server ${this.id} has nobody to hand over to, or was elected only now`
      : `server ${to} is no other voter of this cluster, or ${this.id} was elected only now`;
  }

  /**
   * Begins to change who belongs to the cluster. The change goes on by itself, whoever leads;
   * `events$` and `status` tell how far it is.
   */
  changeMembers(change: MembersChange, done: ChangeBegun): void {
    // Not within a step, where it would wait in the mailbox.
    this.#time.clock.defer(() => {
      const refusal = this.#refusal();
      if (refusal === undefined) this.#members.change(change, done);
      else done(refusal.reason, undefined, true);
    });
  }

  /** Who belongs to the cluster, as the log here says; undefined before it was read. */
  members(): MembersReport | undefined {
    return this.#context === undefined ? undefined : this.#members.report(this.#context);
  }

  /** As `whenApplied`, for a configuration in the log that comes behind `index`. */
  whenMembersChange(index: number, done: ReadDone): () => void {
    if (!this.#isStopped) return this.#members.whenBehind(index, done);
    done('the server stopped');
    return () => {};
  }

  /** Begins a snapshot of the state as it is now; `events$` tells when it is in place. */
  takeSnapshot(): string | undefined {
    if (this.snapshot === undefined || this.#isStopped) return `server ${this.id} does not run`;
    if (this.#snapshots.isBusy) return `server ${this.id} is at one already`;
    this.#guarded(() => this.#snapshots.take());
    return undefined;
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

  /** Of the last committed entry. */
  get committedTerm(): number {
    return this.#context?.log.termAt(this.commitIndex) ?? 0;
  }

  /** The leader of this term, as far as it is known here. */
  get leaderId(): ServerId | undefined {
    return this.#context?.leaderId;
  }

  get lastApplied(): number {
    return this.#applier.lastApplied;
  }

  get isLeader(): boolean {
    return !this.#isStopped && this.#context?.leadership !== undefined;
  }

  /** The wall clock that entries are stamped by, ms since 1970: it does not jump. */
  wallMs(): number {
    return this.#time.clock.wallMs();
  }

  /**
   * To be called between the pieces of long work, if the event loop comes to nothing else: a leader
   * shows that it lives.
   */
  breathe(): void {
    this.#time.timers.look(this.#time.clock.monotonicMs());
  }

  /** It was stopped, or has stopped by itself. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get stateMachine(): BytesStateMachine {
    return this.#options.stateMachine;
  }

  /** Idempotent. No timer, file or socket stays behind, and everything that waits is answered. */
  stop(done: () => void): void {
    this.#halt('the server stopped');
    const { transport, store } = this.#options;
    transport.close(() =>
      store.close(() => {
        this.#complete();
        done();
      }),
    );
  }

  // ---- the beginning

  #listen(): void {
    const { transport, store } = this.#options;
    store.listen({
      persisted: (number) => {
        if (!this.#isStopped) this.#disk.persisted(number);
      },
      failed: (error) => this.#fail(error),
      room: (hasRoom) => this.#disk.room(hasRoom),
    });
    const subscriptions = receiveFrom({
      transport,
      time: this.#time,
      context: () => this.#context,
      post: (event) => this.#mailbox.post(event),
      met: (id, storeId) => {
        store.remember(id, storeId);
        this.#members.met(id, storeId);
      },
      removed: () => this.#hearRemoval(),
    });
    this.#subscriptions.push(...subscriptions);
  }

  #begin(recovered: Recovered, snapshot: Snapshot): void {
    const { currentTerm, votedFor, base, entries, commitIndex = 0 } = recovered;
    const { id, machine } = this.#options;
    const settings = this.#settings;
    const nowMs = this.#time.clock.monotonicMs();
    const input = { id, settings, currentTerm, votedFor, base, entries, snapshot, nowMs };
    this.#applier.recovered(entries.at(-1) ?? base);
    this.#disk.begin(commitIndex);
    this.#members.recovered(commitIndex);
    const { stepper, effects } = createStepper(input, machine);
    this.#mailbox.begin(stepper);
    this.#roles.begin(currentTerm);
    if (this.#steps.observed) {
      const after = stepper.snapshot;
      this.#steps.next({ event: undefined, before: undefined, after, effects });
    }
    this.#members.stepped(stepper.snapshot.context);
    for (const effect of effects) this.#perform(effect);
    this.#mailbox.drain();
  }

  readonly #stepped: MailboxOptions['stepped'] = (event, before, after, effects) => {
    if (this.#steps.observed) this.#steps.next({ event, before, after, effects });
    this.#roles.stepped(event, before, after);
    const forgetting = forgettingOf(event, before, after);
    if (forgetting !== undefined) this.#tell(forgetting);
    if (event.type === 'InstallSnapshotResponse')
      this.#snapshots.noticeInstall(event.from, before, after);
    this.#members.stepped(after.context);
    for (const effect of effects) {
      if (!isOutdone(effect, effects)) this.#perform(effect);
    }
    if (this.#members.isRemoved(after.context)) this.#leaveCluster();
  };

  /** Why nothing can be proposed here now. */
  #refusal(): Refusal | undefined {
    const leadership = this.#isStopped ? undefined : this.#context?.leadership;
    return this.#admission.refusal(leadership, this.#disk.condition);
  }

  #takeOffice(): void {
    this.#admission.tookOffice(this.#context!.log.bytesFrom(this.lastApplied + 1));
    this.#reads.tickWhenDue();
    this.#snapshots.takeOffice();
    this.#office.win();
  }

  #leaveOffice(): void {
    this.#reads.leave(`server ${this.id} leads no more`, this.commitIndex);
    this.#office.leave();
    this.#snapshots.leaveOffice();
  }

  /** Of all servers; a transport that shakes no hands connects servers of one release. */
  #lowestLevel(): number {
    const { transport } = this.#options;
    const { featureLevel: own } = selfDescription;
    const { featureLevels } = transport;
    if (featureLevels === undefined) return own;
    const others = serversOf(this.#context!.configuration).filter((id) => id !== this.id);
    return Math.min(own, ...others.map((id) => featureLevels.get(id) ?? 0));
  }

  #tell(event: RaftEvent): void {
    if (this.#events.observed) this.#events.next(event);
  }

  #tellStatus(): void {
    if (this.#events.observed) this.#tell({ type: 'changed', status: this.status() });
  }

  // ---- effects

  #perform(effect: Effect): void {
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
        return this.#apply();
      case 'confirmReads':
        this.#reads.queue.confirmed(effect.batch, effect.readIndex);
        return this.#reads.answer(this.#applier.lastApplied);
      case 'sendChunk':
        return this.#snapshots.send(effect);
      case 'storeChunk':
        return this.#snapshots.receive(effect);
      case 'restore':
        return this.#snapshots.restore(effect.base);
      case 'compact':
        return this.#options.store.compact(effect.index);
    }
  }

  /**
   * Applies what is committed, a slice a turn: while more is left, later commits wait for their
   * turn as well, and all of them for a snapshot that is being restored.
   */
  #apply(): void {
    if (this.#isApplyDeferred || this.#snapshots.isRestoring) return;
    const { log, commitIndex } = this.#context!;
    const isMore = this.#applier.apply(log, commitIndex);
    this.#reads.answer(this.#applier.lastApplied);
    this.#waits.reached(this.#applier.lastApplied);
    if (this.isLeader) this.#tendOffice();
    this.#snapshots.takeWhenDue();
    if (!isMore) return;
    this.#isApplyDeferred = true;
    this.#time.clock.defer(() => {
      this.#isApplyDeferred = false;
      if (!this.#isStopped) this.#guarded(() => this.#apply());
    });
  }

  #tendOffice(): void {
    this.#reads.tickWhenDue();
    const { currentTerm } = this.#context!;
    if (this.#applier.lastAppliedTerm === currentTerm) this.#office.take(currentTerm);
  }

  readonly #entryApplied = (entry: Entry, outcome: EntryOutcome): void => {
    this.#admission.applied(entry.bytes.length);
    if (entry.kind === 'configuration') {
      this.#members.applied(decodeConfiguration(entry.index, entry.bytes));
    }
    this.#proposals.applied(entry, outcome);
    if (this.#applied.observed) this.#applied.next({ entry, outcome });
  };

  // ---- the end

  #guarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#fail(asError(error));
    }
  }

  /** A store that failed, or a law that does not hold: going on could only make it worse. */
  #fail(error: Error): void {
    this.#end(error.message, { type: 'failed', error });
  }

  #hearRemoval(): void {
    const context = this.#context;
    if (context === undefined || !this.#members.isNeeded(context)) this.#leaveCluster();
  }

  /** It was removed, and is told so by the log or by others: there is nothing left to do here. */
  #leaveCluster(): void {
    this.#end(removedReason, { type: 'removed' });
  }

  /** Stops by itself, and tells why once nothing is open. */
  #end(reason: string, why: RaftEvent): void {
    if (this.#isStopped) return;
    this.#halt(reason);
    const { transport, store } = this.#options;
    transport.close(() =>
      store.close(() => {
        this.#tell(why);
        this.#complete();
      }),
    );
  }

  #halt(reason: string): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#mailbox.close();
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#time.timers.stop();
    this.#disk.stop();
    this.#snapshots.stop();
    this.#reads.stop(reason);
    this.#waits.refuse(reason);
    this.#members.stop(reason);
    this.#office.leave();
    this.#proposals.abandon(reason);
    this.#tellStatus();
  }

  /** Whoever watches is told that nothing more will come. */
  #complete(): void {
    this.#steps.complete();
    this.#applied.complete();
    this.#events.complete();
  }
}

/**
 * A term that is followed by a vote in it: one write holds both, and a slow disk is waited for
 * once.
 */
function isOutdone(effect: Effect, effects: readonly Effect[]): boolean {
  if (effect.type !== 'persist' || !effect.isVote) return false;
  return effects.some(
    (later) => later.type === 'persist' && later.isVote && later.number > effect.number,
  );
}
