/** The leader's task that proposes a command until the state reflects it, and two such commands. */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { supports } from '../../../actors/capabilities.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { SystemCommand } from '../model/systemCommand.js';
import type { InstanceViews } from '../reads/instanceViews.js';

/** Puts the leader's option `feeds` into the log, where it holds for all servers. */
export function feedsCommand({ store, codeVersions }: InstanceViews): SystemCommand | undefined {
  const [settings, active] = [codeVersions.newest.feeds ?? [], store.feeds?.byMachine];
  const isActive =
    settings.length === (active?.size ?? 0) &&
    settings.every(([machine, keptBytes]) => active!.get(machine)?.keptBytes === keptBytes);
  return isActive ? undefined : { kind: 'feeds', settings };
}

/** Tells the state that it has come from a backup, which only the servers' identities show. */
export function restoredCommand(
  { store }: InstanceViews,
  tag: string | undefined,
): SystemCommand | undefined {
  if (tag === undefined || store.lastRestore?.tag === tag) return undefined;
  return supports(store.semanticsLevel, 'restoredVersions') ? { kind: 'restored', tag } : undefined;
}

export class DueCommand {
  readonly #leader: LeaderContext<SystemCommand>;
  readonly #getCommand: () => SystemCommand | undefined;
  #isBusy = false;
  #isStopped = false;
  #cancelRetry: Cancel | undefined;

  /** `getCommand` returns undefined if no command is due. */
  constructor(leader: LeaderContext<SystemCommand>, getCommand: () => SystemCommand | undefined) {
    this.#leader = leader;
    this.#getCommand = getCommand;
    this.reconcile();
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const command = this.#isBusy ? undefined : this.#getCommand();
    if (command === undefined) return;
    this.#isBusy = true;
    this.#leader.propose(command, () => {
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
