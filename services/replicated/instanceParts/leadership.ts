/**
 * One server's leadership of its instances. A leader first raises the log to the floor, and starts
 * its tasks (`leaderTasks.ts`) once that entry is applied.
 */
import type { LeaderCleanup, LeaderContext } from '../../../actors/applying/leaderContext.js';
import { mapProposals } from '../../../actors/applying/leaderContext.js';
import type { ServerWorker } from '../leader/activities/serverWorker.js';
import { LeaderTasks } from '../leader/leaderTasks.js';
import { type GroupOf, type RouteCommand } from '../leader/outboxSender.js';
import { type SearchHooks } from '../leader/searchHooks.js';
import { withBufferPaths } from '../model/packing/tagPaths.js';
import { adoptNewestSemantics, semanticsUpgradeCommand } from '../model/semanticsVersions.js';
import { type Stored, toStored } from '../model/state/commandCodec.js';
import { type InstanceCommand } from '../model/state/instanceCommand.js';
import { type SystemCommand } from '../model/systemCommand.js';
import { chartSetOf } from '../step/adapting/skeleton.js';

import type { SharedState } from './sharedState.js';

export class Leadership {
  readonly #state: SharedState;
  intercept: SearchHooks['intercept'] | undefined;
  serverWorker: ServerWorker | undefined;
  #route: RouteCommand | undefined;
  #groupOf: GroupOf | undefined;
  /** Starts the tasks of a leader whose log has yet to reach the floor. */
  #startTasks: (() => void) | undefined;

  constructor(state: SharedState) {
    this.#state = state;
  }

  whenRouting(route: RouteCommand<Stored<SystemCommand>>, groupOf?: GroupOf): void {
    this.#route = (command, done, group) => route(toStored(command), done, group);
    this.#groupOf = groupOf;
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    this.#state.leaderTasks?.reconcile();
    this.#startTasks?.();
  }

  elected(level: number): Stored<SystemCommand> | undefined {
    const { store } = this.#state.context;
    // A new group does not wait for its last server.
    const isNew = store.semanticsLevel === 1 && store.machinesVersion === 0;
    const knownLevel = isNew ? this.#state.log?.lowestKnownLevel() : undefined;
    const command = semanticsUpgradeCommand(store, knownLevel ?? level);
    return command && toStored(command);
  }

  lead(context: LeaderContext<InstanceCommand | Stored<SystemCommand>>): LeaderCleanup {
    const leaderContext = mapProposals(context, (command: SystemCommand) =>
      withBufferPaths(toStored(command)),
    );
    const stopAdopting = adoptNewestSemantics(leaderContext, this.#state.getStore);
    let stopTasks: LeaderCleanup | undefined;
    this.#startTasks = () => {
      if (this.#state.context.store.isBelowFloor) return;
      this.#startTasks = undefined;
      stopTasks = this.#runTasks(leaderContext);
    };
    this.#startTasks();
    return () => {
      this.#startTasks = undefined;
      stopAdopting();
      stopTasks?.();
    };
  }

  #runTasks(leaderContext: LeaderContext<SystemCommand>): LeaderCleanup {
    this.#state.assertHasLog();
    const tasks = new LeaderTasks(leaderContext, {
      replica: this.#state.replica,
      memoryGuard: this.#state.memoryGuard,
      diagnostics: this.#state.diagnostics,
      workerFeed: this.#state.workerFeed,
      deployment: this.#state.deployment!,
      route: this.#route,
      groupOf: this.#groupOf,
      getDigestCommand: () => this.#state.digests.dueCommand(),
      idKeptMs: this.#state.options.idKeptMs,
      getMemory: () => this.#state.memory,
      interrupter: this.#state.options.interrupter,
      intercept: this.intercept,
      isDraining: () => this.#state.isDraining,
      onActionError: this.#state.options.onActionError,
    });
    this.#state.leaderTasks = tasks;
    const stopHandOver = this.#state.interruptions.lead({
      leaderContext,
      // A group records its charts only with its first step.
      activeCharts: () =>
        this.#state.context.store.charts?.deployId ??
        chartSetOf(this.#state.options.codeVersions.newest).id,
      handOver: (to) => this.#state.log?.handOver(to),
    });
    return () => {
      stopHandOver();
      this.#state.leaderTasks = undefined;
      tasks.stop();
    };
  }

  /**
   * Starts no further attempt on this server, and passes the running ones to `worker` if another
   * server can take their outcomes. Returns whether no attempt depends on this server's leadership.
   */
  drain(worker?: ServerWorker): boolean {
    this.#state.isDraining = true;
    this.serverWorker ??= worker;
    return (
      this.#state.leaderTasks?.runner.drain(this.#mayPassAttempts ? worker : undefined) ?? true
    );
  }

  /**
   * Like `drain`, but only until `resumeAttempts` or the end of this leadership. Returns true at
   * once if the attempts cannot be passed on.
   */
  passAttempts(worker: ServerWorker): boolean {
    this.serverWorker ??= worker;
    return !this.#mayPassAttempts || (this.#state.leaderTasks?.runner.drain(worker) ?? true);
  }

  resumeAttempts(): void {
    this.#state.leaderTasks?.runner.resume();
  }

  get #mayPassAttempts(): boolean {
    return this.#state.log?.hasPeers() === true;
  }
}
