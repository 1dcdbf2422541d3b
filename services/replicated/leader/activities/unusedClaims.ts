/**
 * Gives back the leader's claims under which no attempt has begun, for example because another
 * activity has taken the slot meanwhile. The next leader would take such a claim for a lost
 * attempt, and put the activity in doubt.
 *
 * A proposal that seems lost may still take effect, so no attempt must begin under these claims.
 */
import { capabilities } from '../../../../actors/capabilities.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { findClaimedActivity, findPendingActivity } from '../../log/applying/activityClaims.js';
import type { Activity } from '../../model/state/instance.js';
import { type Assignment, workerLimits } from '../../model/workerProtocol.js';
import type { DispatcherOptions } from './workerDispatcher.js';

type Options = Pick<DispatcherOptions, 'leaderContext' | 'getStore'>;

export class UnusedClaims {
  readonly #options: Options;
  /** The token of each claim that the log still has, by the number of its activity. */
  readonly #tokens = new Map<number, number>();
  readonly #unproposed: Assignment[] = [];
  #isStopped = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Whether a handover should wait. No claim can be given back while its shard moves. */
  get isBusy(): boolean {
    const store = this.#options.getStore();
    return this.#tokens
      .entries()
      .some(([number, token]) => findClaimedActivity(store, { number, token }));
  }

  /** Whether the log can take back the number of an attempt together with its claim. */
  get canUndoAttempts(): boolean {
    return this.#options.getStore().semanticsLevel >= capabilities.safeCalls;
  }

  has({ number, claim }: Activity): boolean {
    return claim !== undefined && this.#tokens.get(number) === claim.token;
  }

  /** The claims of one turn of the event loop share a log entry. */
  add({ number, claim }: Activity): void {
    this.#tokens.set(number, claim!.token);
    const unused = this.canUndoAttempts && ({ isUnused: true } as const);
    if (this.#unproposed.push({ number, replaces: claim!.token, ...unused }) === 1)
      this.#options.leaderContext.clock.defer(() => this.flush());
  }

  /** Call it before proposing new claims, which the log refuses until the old ones are gone. */
  flush(): void {
    while (this.#unproposed.length > 0)
      this.#propose(this.#unproposed.splice(0, workerLimits.assignmentsMax));
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Repeats the proposal if it is lost, or if its entry skips a moving shard. */
  #propose(assignments: readonly Assignment[]): void {
    if (this.#isStopped) return;
    const { leaderContext, getStore } = this.#options;
    leaderContext.propose({ kind: 'assign', assignments }, () => {
      const remaining: Assignment[] = [];
      for (const assignment of assignments) {
        const { number, replaces } = assignment;
        if (findPendingActivity(getStore(), number)?.activity.claim?.token === replaces)
          remaining.push(assignment);
        else if (this.#tokens.get(number) === replaces) this.#tokens.delete(number);
      }
      if (remaining.length > 0)
        scheduleRetry(leaderContext.clock, 'proposal', () => this.#propose(remaining));
    });
  }
}
