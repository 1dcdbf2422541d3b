/**
 * What follows when a step is interrupted. No `finally` block runs, so a library may be left half
 * way through a change, and only a restart repairs that. Until then, the process leaves the steps
 * to others: each of its leaders hands over to a server that has had no interruption.
 *
 * Invariant: the successor has no reason to hand back, since it has no interruption and has the
 * active charts. Without such a server, the leader keeps working.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { rankSuccessors } from '../../../actors/membership/successors.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { backoffMs, type RetryPolicy } from '../../../actors/time/retry.js';
import type { VersionsByServer } from '../../../actors/versionStatus.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { savePacking } from '../model/packing/pack.js';
import type { SystemCommand } from '../model/systemCommand.js';
import type { Interrupter } from '../sandbox/interrupter.js';
import { saveSandbox } from '../sandbox/sandbox.js';

/** Call it before `interrupter.run`. Returns the function to call if that run is interrupted. */
export function prepareRecovery(interrupter: Interrupter): () => void {
  const [restoreSandbox, restorePacking] = [saveSandbox(), savePacking()];
  return () => {
    restoreSandbox();
    restorePacking();
    interrupter.onInterrupted?.();
  };
}

export interface HandOverHost {
  readonly leaderContext: LeaderContext<SystemCommand>;
  /** The id of the active charts. Undefined while every server runs the steps. */
  readonly activeCharts: () => string | undefined;
  readonly handOver: (to: ServerId) => void;
}

/** A transfer that fails holds up the clients, so the attempts become rare. */
const retryPolicy: RetryPolicy = { firstMs: 1_000, maxMs: 60_000 };

const byInterrupter = new WeakMap<Interrupter, Interruptions>();

/** The interruptions of one process, which all its groups share. */
export class Interruptions {
  count = 0;
  readonly #leaders = new Set<() => void>();

  static of(interrupter: Interrupter): Interruptions {
    if (!byInterrupter.has(interrupter)) byInterrupter.set(interrupter, new Interruptions());
    return byInterrupter.get(interrupter)!;
  }

  /** Returns an interrupter whose interruptions are counted here, and passed to `report`. */
  counting(interrupter: Interrupter, report: () => void): Interrupter {
    return {
      run: interrupter.run.bind(interrupter),
      beginStep: (limitMs) => interrupter.beginStep(limitMs),
      endStep: () => interrupter.endStep(),
      nowMs: () => interrupter.nowMs(),
      onInterrupted: () => {
        if (++this.count === 1) for (const start of this.#leaders) start();
        report();
      },
    };
  }

  /** Looks for a successor from the first interruption on, until the result is called. */
  lead({ leaderContext, activeCharts, handOver }: HandOverHost): Cancel {
    let cancelTimer: Cancel | undefined;
    let attemptCount = 0;
    const pollAfter = (ms: number): void => {
      if (!this.#leaders.has(start)) return;
      cancelTimer = leaderContext.clock.schedule(ms, () => leaderContext.pollVersions?.(choose));
    };
    const start = (): void => pollAfter(0);
    const choose = (servers: VersionsByServer): void => {
      const charts = activeCharts() ?? '';
      const fit = rankSuccessors(servers, (it) => it?.chartSets?.includes(charts) === true).willing;
      if (fit.length === 0 || !this.#leaders.has(start))
        return pollAfter(backoffMs(retryPolicy, 0));
      // The timeout must be committed first, or the successor would run the same step.
      leaderContext.propose({ kind: 'flush' }, (isApplied) => {
        if (isApplied && this.#leaders.has(start)) handOver(fit[attemptCount % fit.length]!);
        pollAfter(backoffMs(retryPolicy, attemptCount++));
      });
    };
    this.#leaders.add(start);
    if (this.count > 0) start();
    return () => {
      this.#leaders.delete(start);
      cancelTimer?.();
    };
  }
}
