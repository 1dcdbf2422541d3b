/** The leader's task that puts its option `feeds` into the log, where it holds for all servers. */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { supports } from '../../../actors/capabilities.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { SystemCommand } from '../model/systemCommand.js';
import type { InstanceViews } from '../reads/instanceViews.js';

export class FeedSwitch {
  readonly #leader: LeaderContext<SystemCommand>;
  readonly #views: InstanceViews;
  #isBusy = false;
  #isStopped = false;
  #cancelRetry: Cancel | undefined;

  constructor(leader: LeaderContext<SystemCommand>, views: InstanceViews) {
    this.#leader = leader;
    this.#views = views;
    this.reconcile();
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const { store, releases } = this.#views;
    const [settings, active] = [releases.newest.feeds ?? [], store.feeds?.byMachine];
    const isActive =
      settings.length === (active?.size ?? 0) &&
      settings.every(([machine, keptBytes]) => active!.get(machine)?.keptBytes === keptBytes);
    if (isActive || this.#isBusy || !supports(store.semanticsLevel, 'feeds')) return;
    this.#isBusy = true;
    this.#leader.propose({ kind: 'feeds', settings }, () => {
      if (this.#isStopped) return;
      this.#cancelRetry = scheduleRetry(this.#leader.clock, 'proposal', () => {
        this.#isBusy = false;
        this.reconcile();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry?.();
  }
}
