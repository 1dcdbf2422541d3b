/**
 * Measures how long a leader fails to replicate its entries although a majority is healthy, or to
 * fire a timer although it is idle. The quiet period cannot see such a stall, because its
 * own proposals may end it.
 */
import type { ServerStep } from '../actors/serverActor.js';
import type { ServerContext } from '../machines/state/context.js';
import type { Host } from './host.js';
import type { ActiveFaults } from './network/activeFaults.js';
import type { Observer } from './observer.js';
import { hasConnectedQuorum } from './quietPeriod.js';
import type { Schedule } from './schedule.js';
import type { VirtualClock } from './time/virtualClock.js';

export interface StallDetectorOptions {
  readonly clock: VirtualClock;
  readonly schedule: Schedule;
  readonly hosts: readonly Host<any, any>[];
  readonly activeFaults: ActiveFaults;
  readonly observer: Observer;
}

/** The interval at which a leader with uncommitted entries is examined, in ms. */
const sampleIntervalMs = 20;
/** A disk or a network that is slower than this does not count as healthy, in ms. */
const healthyDelayMsMax = 20;
/** Each new log segment takes several fsyncs, so a write that fills more of them counts as slow. */
const healthySegmentsMax = 4;

interface Sample {
  readonly atMs: number;
  readonly progress: string;
  readonly stalledSinceMs: number;
}

export class StallDetector {
  readonly #options: StallDetectorOptions;
  readonly #samples: (Sample | undefined)[] = [];
  /** For each leader with a due timer: its last index, and since when it has been idle there. */
  readonly #overdue = new Map<number, { readonly index: number; readonly sinceMs: number }>();

  constructor(options: StallDetectorOptions) {
    this.#options = options;
  }

  onStep(host: Host<any, any>, { event, after: { context } }: ServerStep): void {
    if (event?.type === 'timer.heartbeat') this.#checkTimers(host, context);
    const { clock, observer } = this.#options;
    const [previous, atMs] = [this.#samples[host.number], clock.nowMs];
    if (context.leadership === undefined || context.commitIndex === context.log.lastIndex) {
      this.#samples[host.number] = undefined;
      return;
    }
    if (previous !== undefined && atMs < previous.atMs + sampleIntervalMs) return;
    // Most entries commit before a second sample, so the first one is cheap.
    const progress = previous === undefined ? '' : progressOf(context);
    const isStalled = progress === previous?.progress && this.#hasHealthyMajority(host, context);
    // No sample sees a fault that pauses the leader, or that begins and ends between two samples.
    const { healedMs } = this.#options.activeFaults;
    const stalledSinceMs = isStalled ? Math.max(previous.stalledSinceMs, healedMs) : atMs;
    this.#samples[host.number] = { atMs, progress, stalledSinceMs };
    if (isStalled) observer.ask(host, (watch) => watch.stalled?.(host.id, atMs - stalledSinceMs));
  }

  #checkTimers(host: Host<any, any>, { leadership, disk, log }: ServerContext): void {
    const { clock, observer, activeFaults } = this.#options;
    const actor = host.actor!;
    const mayAppend =
      leadership !== undefined && !leadership.transfer && disk === 'ok' && !actor.pause.isHolding;
    const isIdle = mayAppend && actor.lastApplied === log.lastIndex;
    const dueMs = isIdle ? actor.stateMachine.dueMs?.() : undefined;
    if (dueMs === undefined || dueMs > actor.wallMs())
      return void this.#overdue.delete(host.number);
    const overdue = this.#overdue.get(host.number);
    if (overdue?.index !== log.lastIndex)
      return void this.#overdue.set(host.number, { index: log.lastIndex, sinceMs: clock.nowMs });
    const ms = clock.nowMs - Math.max(overdue.sinceMs, activeFaults.healedMs);
    observer.ask(host, (watch) => watch.timerOverdue?.(host.id, ms));
  }

  #hasHealthyMajority(leader: Host<any, any>, context: ServerContext): boolean {
    const { configuration, commitIndex, log } = context;
    const { hosts, activeFaults, schedule } = this.#options;
    const { slowDisksMs = [], latencyMs = 1, segmentRecordsMax = Infinity } = schedule;
    if (log.lastIndex - commitIndex > healthySegmentsMax * segmentRecordsMax) return false;
    const healthy = hosts.filter(
      ({ number, isHealthy, diskFaults, scheduler, actor }) =>
        isHealthy &&
        // A server receives no message while it loads its data.
        actor?.snapshot !== undefined &&
        // A server looks for free space only once a second.
        actor.snapshot.context.disk !== 'full' &&
        !diskFaults.isSlow &&
        !scheduler.isSlow &&
        Math.max(slowDisksMs[number] ?? 0, latencyMs * (schedule.delayScale ?? 1)) <=
          healthyDelayMsMax &&
        (number === leader.number ||
          (activeFaults.reaches(leader.number, number) &&
            activeFaults.reaches(number, leader.number))),
    );
    return (
      healthy.includes(leader) && hasConnectedQuorum(healthy, activeFaults, configuration.voters)
    );
  }
}

/** Returns a text that changes whenever the leader gets closer to a commit. */
function progressOf({ currentTerm, commitIndex, leadership }: ServerContext): string {
  const followers = Object.values(leadership!.progress).map(
    ({ matchIndex, installing }) => `${matchIndex} ${installing?.offset}`,
  );
  return `${currentTerm} ${commitIndex} ${followers.join()}`;
}
