/**
 * A lane: the queue of one activity on the leader, with its limits in total and for each key.
 *
 * Keys are not stored. Each leader computes them from the inputs with the active code, so a limit
 * also covers the work from before its deploy, and needs no feature level.
 *
 * Invariant: a lane has no room while one of its activities is unread, or has an unknown key.
 * So no attempt starts while a deploy converts the activity's inputs, or renames it.
 *
 * The oldest task of a key starts first, within these limits:
 * - Attempts that get their slots together may begin in any order, and none is preempted.
 * - Ages from different groups are only as exact as the clocks of their leaders.
 * - The tasks of a lost worker keep their slots, and others pass them until the loss is noticed.
 * - Machines that share an activity take turns for the slots of workers.
 */
import type { AnyActorLogic } from 'xstate';
import { isPromiseLogic } from '../../../../machines/xstate/xstateInternals.js';
import { limits } from '../../model/limits.js';
import { activityDefinitionOf } from '../../step/activity.js';
import type { LanePlace } from './attemptStates.js';
import type { ConcurrencyKey, KeyFunction } from './concurrencyKeys.js';
import { FairQueue } from './fairQueue.js';
import { numberOf, type RatedTask, type RateHost, RateLimiter } from './rateLimiter.js';
import type { RatePolicy } from './ratePolicy.js';

export class Lane<Task extends RatedTask & { key: ConcurrencyKey | undefined }> {
  readonly hasLogic: boolean;
  /** Whether the logic is a promise, which ends by itself and needs no events from its parent. */
  readonly isPromise: boolean;
  readonly keyFunction: KeyFunction | undefined;
  readonly rate: RateLimiter<Task> | undefined;
  readonly #isKeyFull = (key: unknown): boolean => this.#activeCounts.of(key) + 1 > this.#keyLimit;
  /** The tasks that wait for a slot, and those that have one. Only `place` changes them. */
  readonly waiting = new FairQueue<Task>(this.#isKeyFull, numberOf);
  readonly active = new Set<Task>();
  /** The tasks that need `setKey`. */
  readonly unkeyed = new Set<Task>();
  /** See `unreadActivities.ts`. */
  unreadCount = 0;
  /** Set when the code has changed. The remaining tasks move to other lanes as they are read. */
  isRetired = false;
  readonly #totalLimit: number;
  readonly #keyLimit: number;
  readonly #activeCounts = new Counts();
  /** The keys of the activities that evaluated steps have claimed, by number and oldest first. */
  readonly #reserved = new Map<number, string | undefined>();
  readonly #reservedCounts = new Counts();

  constructor(logic: AnyActorLogic | undefined, rate?: { policy: RatePolicy; host: RateHost }) {
    const definition = activityDefinitionOf(logic);
    const option = definition?.concurrency ?? undefined;
    const [byKey, total] =
      typeof option === 'object' ? [option, option.total] : [undefined, option];
    this.hasLogic = logic !== undefined;
    this.isPromise = isPromiseLogic(logic);
    this.keyFunction = byKey?.key;
    this.rate = rate && new RateLimiter(rate.policy, rate.host, this.#isKeyFull);
    this.#keyLimit = byKey?.limit ?? Infinity;
    // Do not limit callback and observable actors, because they run until their state is exited.
    this.#totalLimit = total ?? (definition === undefined ? Infinity : limits.activitiesAtOnceMax);
  }

  /** Whether the lane knows all its tasks and their keys, and so their order. */
  get isComplete(): boolean {
    return this.unreadCount === 0 && this.unkeyed.size === 0;
  }

  get hasRoom(): boolean {
    return this.isComplete && this.active.size + 1 <= this.#totalLimit;
  }

  get hasReservations(): boolean {
    return this.#reserved.size > 0;
  }

  /** Whether a task has a slot, or may take one without passing an older task of its key. */
  admits(task: Task): boolean {
    if (this.active.has(task)) return true;
    const hasRoom = this.hasRoom && this.#activeCounts.of(task.key) + 1 <= this.#keyLimit;
    return hasRoom && this.waiting.firstBefore(task.key, task.rank) === undefined;
  }

  /** Takes a task, which then neither waits nor has a slot. */
  add(task: Task): void {
    task.key = undefined;
    task.bucket &&= undefined;
    if (this.keyFunction !== undefined || this.rate !== undefined) this.unkeyed.add(task);
  }

  setKey(task: Task, key: ConcurrencyKey | undefined): void {
    const place = this.active.has(task) ? 'slot' : this.waiting.has(task) ? 'queue' : 'none';
    this.remove(task);
    task.key = key;
    this.place(task, place);
  }

  /** A task gets a slot even beyond the limits, as a worker may be running it already. */
  place(task: Task, place: LanePlace): void {
    const hasSlot = place === 'slot';
    if (place === 'queue') this.waiting.add(task, task.key, task.rank);
    else this.waiting.delete(task, hasSlot);
    if (hasSlot === this.active.has(task)) return;
    if (hasSlot) this.active.add(task);
    else this.active.delete(task);
    this.#activeCounts.add(task.key, hasSlot ? 1 : -1);
    this.waiting.update(task.key);
  }

  remove(task: Task): void {
    this.place(task, 'none');
    this.rate?.place(task, undefined);
    this.unkeyed.delete(task);
  }

  /** Sets a slot aside for an activity that is not stored yet, unless it would jump the queue. */
  reserve(number: number, key: string | undefined): boolean {
    this.#unreserve(number);
    if (this.waiting.hasReady || !this.hasRoom) return false;
    if (this.active.size + this.#reserved.size + 1 > this.#totalLimit) return false;
    if (this.#activeCounts.of(key) + this.#reservedCounts.of(key) + 1 > this.#keyLimit)
      return false;
    this.#reserved.set(number, key);
    this.#reservedCounts.add(key, 1);
    return true;
  }

  /** Ends the reservations whose steps have been applied or discarded. */
  expireReservations(lastNumber: number): void {
    for (const number of this.#reserved.keys()) {
      if (number > lastNumber) return;
      this.#unreserve(number);
    }
  }

  #unreserve(number: number): void {
    const key = this.#reserved.get(number);
    if (this.#reserved.delete(number)) this.#reservedCounts.add(key, -1);
  }
}

/** A count for each key. A count of 0 takes no memory. */
class Counts {
  readonly #byKey = new Map<unknown, number>();

  of(key: unknown): number {
    return this.#byKey.get(key) ?? 0;
  }

  add(key: unknown, change: number): void {
    const count = this.of(key) + change;
    if (count === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, count);
  }
}
