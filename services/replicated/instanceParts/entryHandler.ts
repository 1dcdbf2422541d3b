/** Takes each log entry through its gate (`entryGates.ts`), and applies it (`replica.ts`). */
import type { EntryGate, LogAhead } from '../../../actors/applying/logAhead.js';
import { type AppliedEntry } from '../../../actors/applying/stateMachine.js';
import { hasCodeFor } from '../leader/deploys/activations.js';
import { Deployment, type DeploymentHost } from '../leader/deploys/deployment.js';
import { EntryGates } from '../leader/entryGates.js';
import type { Entries } from '../log/applying/entries.js';
import { Replica } from '../log/replica.js';
import { type Stored } from '../model/state/commandCodec.js';
import { firesAtMs } from '../model/state/instance.js';
import { type InstanceCommand, type InstanceResult } from '../model/state/instanceCommand.js';
import { type SystemCommand } from '../model/systemCommand.js';

import type { FeedReads } from '../reads/feeds/readFeed.js';
import { createObserver } from './entryObserver.js';
import type { Leadership } from './leadership.js';
import type { SharedState } from './sharedState.js';

export class EntryHandler {
  readonly #state: SharedState;
  readonly #leadership: Leadership;
  readonly #feeds: FeedReads;

  constructor(state: SharedState, leadership: Leadership, feeds: FeedReads) {
    this.#state = state;
    this.#leadership = leadership;
    this.#feeds = feeds;
    state.context.observer = createObserver(state);
  }

  lookAhead(log: LogAhead<any>): EntryGate {
    const { codeVersions, interrupter, rewriteHistoryBeforeMs } = this.#state.options;
    const real = this.#state.replica;
    const host = { log, codeVersions, getStore: this.#state.getStore };
    const deployment = this.#createDeployment(log);
    const gates = new EntryGates({
      ...host,
      interrupter,
      rewriteHistoryBeforeMs,
      real,
      view: new Replica(this.#state.options),
      hasCodeFor: (store) => hasCodeFor(store, codeVersions),
      memoryGuard: this.#state.memoryGuard,
      reserve: (invoked, term) => this.#state.leaderTasks?.runner.reserve(invoked, term) === true,
      plan: () => deployment.plan(),
      activate: (activation, { stampMs }) => {
        const { store, watchers } = this.#state.context;
        const { machinesVersion, revision } = store;
        deployment.beforeActivation(activation, stampMs);
        real.upgrader.activate(activation);
        if (machinesVersion !== 0 && machinesVersion !== activation.release)
          watchers.recent.reset(revision);
      },
    });
    [this.#state.log, this.#state.gates, this.#state.deployment] = [log, gates, deployment];
    return (index) => {
      // The ticks of moves and transactions have no index, but their timers can claim activities.
      this.#state.lastIndex = index;
      this.#state.digests.beforeEntry();
      deployment.onEntry(index);
      return gates.admit(index);
    };
  }

  apply(stored: InstanceCommand | Stored<SystemCommand>, entry: AppliedEntry): InstanceResult {
    // A wrapper may hide `replay` too. Only the entries of a server can purge its log.
    if (entry.purge !== undefined) this.#state.assertHasLog();
    try {
      return this.#beginCall(stored, entry.index).apply(stored, entry) as InstanceResult;
    } finally {
      this.#endCall();
    }
  }

  tick(logTimeMs: number, index = this.#state.lastIndex): void {
    this.#beginCall(undefined, index).tick(logTimeMs, index);
    if (this.#state.leaderTasks)
      this.#state.diagnostics.checkTimers(this.#state.context.store, logTimeMs);
    this.#endCall();
  }

  dueMs(): number | undefined {
    const { store } = this.#state.context;
    // A log of an earlier release gets its first charts with the next step, which a timer may take.
    const hasCharts = (store.charts ?? this.#state.assumedCharts) !== undefined;
    if (hasCharts && this.#state.deployment?.lacksCode === true) return undefined;
    if (this.#state.replica.upgrader.isAdapting) return 0;
    const earliest = store.earliestTimer();
    return earliest && firesAtMs(earliest.timer);
  }

  #beginCall(command: unknown, index: number): Entries {
    this.#state.lastIndex = index;
    const { feeds } = this.#state.context.store;
    if (feeds && this.#state.log) feeds.entry = this.#state.log.entryAt(index)!;
    if (this.#state.gates !== undefined)
      this.#state.context.runner = this.#state.gates.beginCall(command);
    return this.#state.replica.chooseSemantics();
  }

  #endCall(): void {
    // If the entry ends early instead, its seal follows, which is a call too.
    if (this.#state.gates?.expectsCalls === true) return;
    this.#state.fitIntoBudget();
    this.#state.versionUse.update(this.#state.context.store, this.#state.lastIndex);
    this.reconcile();
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    this.#leadership.serverWorker?.reconcile(this.#state.context.store);
    this.#state.workerFeed.reconcile();
    this.#feeds.reconcile();
    this.#state.deployment?.reconcile();
    this.#leadership.reconcile();
  }

  #createDeployment(log: DeploymentHost['log']): Deployment {
    return new Deployment({
      log,
      codeVersions: this.#state.options.codeVersions,
      getStore: this.#state.getStore,
      tryInstance: (instance, target) => this.#state.replica.upgrader.tryInstance(instance, target),
      getMemory: () => this.#state.memory,
      assumedCharts: this.#state.assumedCharts,
      isReplaying: () => this.#state.isReplaying,
      onUnfit: (reason) => this.#state.diagnostics.onWarning({ type: 'machinesUnfit', reason }),
    });
  }
}
