/**
 * The graceful stop of one group's server: it starts no further attempt, passes the running ones to
 * its own worker (`serverWorker.ts`), hands its leadership over, and waits for their outcomes.
 *
 * A single server, and a leader below feature level 9, keep their attempts and lead until those
 * have ended.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { GroupServer } from '../../host/group/groupServer.js';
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

  constructor(group: GroupServer, instances: Instances, clock: Clock, electionTimeoutMs: number) {
    const { actor } = group;
    const leaseMs = Math.max(workerLimits.leaseMsMin, Math.ceil(leaseTimeouts * electionTimeoutMs));
    this.#group = group;
    this.#instances = instances;
    this.#clock = clock;
    this.#worker = new ServerWorker({
      worker: `${actor.id.slice(0, 64)}-stopping-${Math.floor(clock.wallMs()).toString(36)}`,
      leaseMs: Math.min(leaseMs, workerLimits.leaseMsMax),
      clock,
      port: commandPortOf(group),
      knowsLeader: () => actor.leaderId !== undefined,
    });
  }

  /** Takes the next step. Returns whether all attempts have ended. */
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
    this.#worker.stop();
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
