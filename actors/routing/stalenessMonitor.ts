/**
 * Makes remote watchers leave a server whose state is stale.
 *
 * Such a server still responds, and may forward calls, so its clients cannot tell it from one whose
 * state does not change. It therefore ends their watches as `notDone`, on which a client tries the
 * next server. It goes on accepting watches, since a client may reach no other server.
 *
 * A leader is never stale, so clients come to rest even if all servers lag. Without a leader, a
 * server cannot tell whether the others have one, and clients move on only as often as calls time
 * out by default. Delays that all servers share do not count: a long entry, or the wait for the
 * leader's decision.
 */
import { followerTimer } from '../../machines/rules/timeouts.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { defaultTimeoutMs } from '../time/retry.js';
import type { Watches } from '../transport/watches.js';

/** Time is counted in checks, so that a pause of the process does not make it stale. */
const checkMs = 500;
/** It exceeds a client's default `stayMs`, and the second that a watch may take to poll members. */
const lagMsMax = 1_500;

export class StalenessMonitor {
  readonly #actor: ServerActor;
  readonly #clock: Clock;
  readonly #watches: Watches;
  /** An index that was committed `#lagMs` ago. */
  #dueIndex = 0;
  #lagMs = 0;
  #leaderlessMs = 0;
  #hasNewWatch = false;
  #cancelCheck: Cancel | undefined;

  constructor(actor: ServerActor, clock: Clock, watches: Watches) {
    this.#actor = actor;
    this.#clock = clock;
    this.#watches = watches;
  }

  /** Call it after adding a remote watch. The checks run only while there are watchers. */
  onWatch(): void {
    this.#hasNewWatch = true;
    if (this.#cancelCheck !== undefined || this.#watches.size === 0) return;
    [this.#dueIndex, this.#lagMs, this.#leaderlessMs] = [this.#actor.knownCommitIndex, 0, 0];
    this.#scheduleCheck();
  }

  stop(): void {
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }

  #scheduleCheck(): void {
    this.#cancelCheck = this.#actor.requestClock.schedule(checkMs, () => this.#check());
  }

  #check(): void {
    if (this.#watches.size === 0 && !this.#hasNewWatch) return this.stop();
    this.#hasNewWatch = false;
    this.#scheduleCheck();
    this.#leaderlessMs = this.#hasLeader() ? 0 : this.#leaderlessMs + checkMs;
    if (this.#isLagging()) this.#lagMs += checkMs;
    else [this.#dueIndex, this.#lagMs] = [this.#actor.knownCommitIndex, 0];
    if (this.#lagMs >= lagMsMax && this.#leaderlessMs === 0) this.#rejectWatches('is catching up');
    else if (this.#leaderlessMs >= defaultTimeoutMs) this.#rejectWatches('hears from no leader');
  }

  #hasLeader(): boolean {
    const { isLeader, snapshot } = this.#actor;
    if (isLeader || snapshot === undefined) return isLeader;
    const { context } = snapshot;
    return this.#clock.monotonicMs() - context.leaderContactMs <= followerTimer(context).maxMs;
  }

  #isLagging(): boolean {
    const { isLeader, lastApplied, isCatchingUp } = this.#actor;
    return !isLeader && isCatchingUp && lastApplied < this.#dueIndex;
  }

  #rejectWatches(problem: string): void {
    // A watcher may be between two polls. The next check then tries again.
    if (this.#watches.rejectRemote(`server ${this.#actor.id} ${problem}; ask another server`))
      [this.#lagMs, this.#leaderlessMs] = [0, 0];
  }
}
