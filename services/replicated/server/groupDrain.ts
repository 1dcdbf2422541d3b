/**
 * Keeps the running attempts of one group's server alive through a planned transfer or a graceful
 * stop. The leader starts no further attempt, passes the running ones to its own worker
 * (`serverWorker.ts`), and hands over. A server that stops then waits for their outcomes.
 *
 * A single server, and a leader below feature level 9, cannot pass their attempts on. A stop then
 * waits for them before the transfer, and any other transfer aborts them.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { GroupServer } from '../../platform/host/group/groupServer.js';
import type { Instances } from '../instances.js';
import { ServerWorker } from '../leader/activities/serverWorker.js';
import { workerLimits } from '../model/workerProtocol.js';
import { commandPortOf } from './machineService.js';

/** The worker's lease, in election timeouts. If the server is killed, its attempts wait as long. */
const leaseTimeouts = 5;
/** How long the server waits to give its claims back, in ms. Otherwise its lease expires. */
const leaveMsMax = 1_000;

export class GroupDrain {
  readonly #group: GroupServer;
  readonly #instances: Instances;
  readonly #clock: Clock;
  readonly #worker: ServerWorker;
  #transfer: 'due' | 'pending' | 'over' = 'due';
  /** Until when the worker's last heartbeat is awaited, once it is sent, in monotonic ms. */
  #leaveDeadlineMs: number | undefined;
  #cancelResume: Cancel | undefined;

  constructor(group: GroupServer, instances: Instances, clock: Clock, electionTimeoutMs: number) {
    const { actor } = group;
    const leaseMs = Math.max(workerLimits.leaseMsMin, Math.ceil(leaseTimeouts * electionTimeoutMs));
    this.#group = group;
    this.#instances = instances;
    this.#clock = clock;
    this.#worker = new ServerWorker({
      worker: `${actor.id.slice(0, 64)}-server-${Math.floor(clock.wallMs()).toString(36)}`,
      leaseMs: Math.min(leaseMs, workerLimits.leaseMsMax),
      clock,
      port: commandPortOf(group),
      knowsLeader: () => actor.leaderId !== undefined,
    });
    group.adminCommands.preparation = {
      durationMsMax: leaseMs,
      run: (start) => this.#prepareTransfer(clock.monotonicMs() + leaseMs, start),
    };
  }

  /** Takes the next step of a stop. Returns whether all attempts have ended. */
  advance(): boolean {
    const mayHandOver = this.#instances.drain(this.#worker);
    if (mayHandOver && this.#transfer === 'due' && this.#group.actor.isLeader) this.#handOver();
    return mayHandOver && !this.#worker.isBusy;
  }

  /** Gives the remaining attempts back. Call it until it returns true. */
  finish(): boolean {
    const nowMs = this.#clock.monotonicMs();
    // Until the transfer ends, no leader takes the claims back, and the successor may need a vote.
    if (this.#transfer === 'pending') return false;
    if (this.#leaveDeadlineMs === undefined) {
      this.#instances.drain();
      this.#leaveDeadlineMs = nowMs + leaveMsMax;
      this.#worker.leave(() => (this.#leaveDeadlineMs = nowMs));
    }
    return nowMs >= this.#leaveDeadlineMs;
  }

  stop(): void {
    this.#cancelResume?.();
    this.#worker.stop();
  }

  /** The deadline lets an operator replace a leader that is too slow to commit the assignments. */
  #prepareTransfer(deadlineMs: number, start: () => void): void {
    const isTooLate =
      this.#leaveDeadlineMs !== undefined || this.#clock.monotonicMs() >= deadlineMs;
    this.#cancelResume?.();
    if (isTooLate || this.#instances.passAttempts(this.#worker)) {
      start();
      this.#resumeAfterTransfer();
    } else scheduleRetry(this.#clock, 'request', () => this.#prepareTransfer(deadlineMs, start));
  }

  #resumeAfterTransfer(): void {
    if (!this.#group.isLeader) return;
    this.#cancelResume = scheduleRetry(this.#clock, 'request', () => {
      if (this.#group.adminCommands.transferTo === undefined) this.#instances.resumeAttempts();
      else this.#resumeAfterTransfer();
    });
  }

  /**
   * A transfer blocks writes, and a successor that lacks the machines may hand back. So only a
   * transfer that could not even start is tried again.
   */
  #handOver(): void {
    let hasStarted = false;
    this.#transfer = 'pending';
    this.#group.adminCommands.transfer(undefined, () => {
      this.#transfer = hasStarted ? 'over' : 'due';
    });
    hasStarted = true;
  }
}
