/** Monitors one Raft server: counts its events, and decides whether it is live and ready. */
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { Status } from '../../../../actors/observing/status.js';
import type { ServerActor, ServerStep } from '../../../../actors/serverActor.js';
import type { DiskSpace } from '../../../../actors/store/disk.js';
import { hasLostQuorum } from '../../../../machines/rules/election.js';
import { followerTimer } from '../../../../machines/rules/timeouts.js';
import { CatchUpTracker } from './catchUpTracker.js';
import { Histogram } from './histogram.js';
import type { HasMachineOverviews } from './machineOverview.js';
import { type EventCounts, noEvents, type ServerObservation } from './observation.js';
import type { MonitoredServer } from './source.js';

const counterByEvent: Partial<Record<RaftEvent['type'], keyof EventCounts>> = {
  electionStarted: 'elections',
  snapshotTaken: 'snapshotsTaken',
  snapshotInstalled: 'snapshotsInstalled',
  snapshotFailed: 'snapshotFailures',
  stalled: 'stalls',
  instanceFailed: 'instanceFailures',
};

export class ServerMonitor {
  readonly #server: MonitoredServer;
  readonly #actor: ServerActor;
  readonly #subscriptions: readonly { unsubscribe(): void }[];
  readonly #catchUp: CatchUpTracker;
  readonly #syncs = new Histogram();
  readonly #counts = { ...noEvents };
  /** The term in which the most recently counted leader change happened. */
  #leaderTerm: number;
  #stopReason = 'has stopped';
  #diskSpace: DiskSpace | undefined;
  /** The callbacks that wait for the current measurement of free disk space, if one is running. */
  #diskCallbacks: Set<() => void> | undefined;

  constructor(server: MonitoredServer) {
    const { actor } = server;
    this.#server = server;
    this.#actor = actor;
    this.#leaderTerm = actor.leaderId === undefined ? 0 : actor.term;
    this.#catchUp = new CatchUpTracker({
      lastApplied: () => actor.lastApplied,
      longEntriesMs: () =>
        actor.dependencies.clock.monotonicMs() - actor.requestClock.monotonicMs(),
      termAt: (index) => actor.snapshot?.context.log.termAt(index),
    });
    // A monitor of a server that already runs has missed the leader's last report.
    if (actor.leaderId !== undefined) this.#onLeaderCommit(actor.commitIndex);
    this.#subscriptions = [
      actor.events$.subscribe((event) => this.#onEvent(event)),
      actor.steps$.subscribe((step) => this.#onStep(step)),
      actor.syncs$.subscribe((ms) => this.#syncs.record(ms)),
    ];
  }

  observe(): ServerObservation {
    const actor = this.#actor;
    const status = actor.status();
    const activity = this.#server.shardActivity?.();
    const machines = this.#server.stateMachine as Partial<HasMachineOverviews> | undefined;
    return {
      group: this.#server.name,
      status,
      notLive: actor.isStopped ? this.#stopReason : undefined,
      notReady: this.#whyNotReady(status),
      clusterTimeMs: actor.wallMs(),
      knownCommitIndex: actor.knownCommitIndex,
      isInstallingSnapshot: actor.isInstallingSnapshot,
      overload: { ...this.#actor.overload },
      counts: { ...this.#counts },
      syncs: this.#syncs.data(),
      diskSpace: this.#diskSpace,
      transport: actor.dependencies.transport.statistics?.(),
      shards: activity && { ...activity, status: this.#server.shardStatus!() },
      instances: machines?.instanceStatistics?.(actor.wallMs()),
    };
  }

  /**
   * Measures the free disk space for later observations. Returns a function that cancels the call
   * of `done`. Only one measurement runs at a time, so that a hung disk cannot occupy all I/O
   * threads.
   */
  measureDisk(done: () => void): () => void {
    const { store } = this.#actor.dependencies;
    const isInProgress = this.#diskCallbacks !== undefined;
    const callbacks = (this.#diskCallbacks ?? new Set()).add(done);
    this.#diskCallbacks = callbacks;
    const onMeasured = (space: DiskSpace | undefined) => {
      this.#diskSpace = space;
      this.#diskCallbacks = undefined;
      for (const callback of callbacks) callback();
    };
    if (store.space === undefined) onMeasured(undefined);
    else if (!isInProgress) store.space(onMeasured);
    return () => callbacks.delete(done);
  }

  stop(): void {
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
  }

  #whyNotReady(status: Status): string | undefined {
    const { id, role, leaderId, members, lastApplied, disk, versions } = status;
    const actor = this.#actor;
    if (actor.isStopped) return this.#stopReason;
    const context = actor.snapshot?.context;
    if (context === undefined) return 'is starting';
    if (actor.isInstallingSnapshot) return 'is installing a snapshot';
    if (role !== 'leader' && !members.some((member) => member.id === id))
      return 'is not a member yet';
    if (disk === 'full') return 'has a full disk';
    const atMs = actor.dependencies.clock.monotonicMs();
    if (role === 'leader') {
      if (hasLostQuorum(context, { atMs })) return 'does not reach a majority';
      if (actor.isCommitStalled) return 'cannot commit its entries';
    } else if (leaderId === undefined) {
      return 'knows no leader';
    } else if (atMs - context.leaderContactMs > followerTimer(context).maxMs) {
      return `does not hear from the leader, ${leaderId}`;
    }
    if (versions?.notReady !== undefined) return versions.notReady;
    const hasCaughtUp = this.#catchUp.hasCaughtUp(atMs);
    if (hasCaughtUp && role !== 'leader') return undefined;
    if (lastApplied < actor.knownCommitIndex && !hasCaughtUp)
      return `is catching up, ${actor.knownCommitIndex - lastApplied} entries behind`;
    if (actor.committedTerm !== context.currentTerm)
      return 'waits for the first commit of this term';
    return hasCaughtUp ? undefined : 'is catching up';
  }

  #onEvent(event: RaftEvent): void {
    const counter = counterByEvent[event.type];
    if (counter !== undefined) this.#counts[counter]++;
    // Probes need no token, and the error's message may quote keys and values.
    if (event.type === 'failed') this.#stopReason = 'has failed; its log says why';
    else if (event.type === 'removed') this.#stopReason = 'was removed from its cluster';
    else if (event.type === 'snapshotInstalled') this.#catchUp.restart();
  }

  #onStep({ event, before, after: { context } }: ServerStep): void {
    const { currentTerm, leaderId } = context;
    if (before !== undefined && before.context.currentTerm !== currentTerm)
      this.#counts.termChanges++;
    if (leaderId !== undefined && currentTerm !== this.#leaderTerm) {
      this.#leaderTerm = currentTerm;
      this.#counts.leaderChanges++;
    }
    const isFromLeader = event?.type === 'AppendEntriesRequest' && event.term === currentTerm;
    if (isFromLeader || context.leadership !== undefined)
      this.#onLeaderCommit(this.#actor.knownCommitIndex);
  }

  #onLeaderCommit(index: number): void {
    const { term, dependencies } = this.#actor;
    this.#catchUp.onLeaderCommit(index, term, dependencies.clock.monotonicMs());
  }
}
