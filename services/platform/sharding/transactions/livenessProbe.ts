/**
 * A liveness probe for participants. Locks are held until the last participant decides, and a group
 * without a quorum cannot decide. So the coordinator checks that the other participants respond
 * before it takes the first lock. An unavailable group then blocks only the transactions that were
 * in flight when it failed.
 */
import type { Clock } from '../../../../actors/time/clock.js';
import type { SendCommand } from './coordinator.js';

/** A group that has responded within this time, in ms, is not probed. */
const livenessTtlMs = 200;

/** A group that does not respond within this time, in ms, is assumed to have no quorum. */
const probeTimeoutMs = 1_000;

export class LivenessProbe<C, R> {
  /** Sends a command to a group. Any response counts as evidence that the group is alive. */
  readonly send: SendCommand<C, R>;
  readonly #clock: Clock;
  readonly #lastResponseMs = new Map<string, number>();

  constructor(send: SendCommand<C, R>, clock: Clock) {
    this.#clock = clock;
    this.send = (group, command, onResponse) =>
      send(group, command, (response) => {
        const hasResponded = response.verdict !== 'unknown' && response.verdict !== 'notDone';
        if (hasResponded) this.#lastResponseMs.set(group, clock.monotonicMs());
        onResponse(response);
      });
  }

  /** Calls `done` once all groups have responded, or with the name of a group that has not. */
  checkResponsive(groups: readonly string[], done: (unresponsiveGroup?: string) => void): void {
    const nowMs = this.#clock.monotonicMs();
    const pendingGroups = new Set(
      groups.filter(
        (group) => nowMs - (this.#lastResponseMs.get(group) ?? -livenessTtlMs) >= livenessTtlMs,
      ),
    );
    if (pendingGroups.size === 0) return done();
    let isFinished = false;
    const finish = (unresponsiveGroup?: string) => {
      if (isFinished) return;
      isFinished = true;
      cancelTimeout();
      done(unresponsiveGroup);
    };
    const cancelTimeout = this.#clock.schedule(probeTimeoutMs, () => finish([...pendingGroups][0]));
    for (const group of Array.from(pendingGroups)) {
      // Probe with a no-op entry, which the group can commit only if it has a quorum.
      this.send(group, { order: 'run', commands: [] }, ({ verdict }) => {
        if (verdict !== 'decided') return finish(group);
        pendingGroups.delete(group);
        if (pendingGroups.size === 0) finish();
      });
    }
  }
}
