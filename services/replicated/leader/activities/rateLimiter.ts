/**
 * Holds back the tasks of one lane until their rate (`ratePolicy.ts`) has a token for them.
 *
 * A task waits in the bucket of its rate key, where it takes no slot. The buckets that have a token
 * take turns to pass a task to the lane. That task reserves the token only together with its slot,
 * so a wait for one limit never uses up the other. The entry that starts the attempt then charges
 * the token in the ledger (`model/state/rateLedger.ts`).
 *
 * Invariant: a reserved token counts as a start in every window, however long a worker takes to
 * accept its offer. A bucket without tasks takes no memory here.
 */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { RatePlace } from './attemptStates.js';
import { FairQueue } from './fairQueue.js';
import { numberOfText, PagedMap } from './pagedMap.js';
import type { RatePolicy } from './ratePolicy.js';

export interface RatedTask {
  /** The number of the activity. */
  readonly number: number;
  /** The concurrency key. Within a bucket, these keys take turns. */
  readonly key: unknown;
  readonly rank: string;
  /** Undefined without a rate, and if a key is unknown or faulty. */
  bucket?: string | undefined;
}

export const numberOf = ({ number }: RatedTask): number => number;

export interface RateHost {
  readonly clock: Clock;
  getStore(): InstanceStore;
  /** Returns the log time that a new entry would get. */
  nowMs(): number;
  /** Called when a wait for a token has ended. */
  onToken(): void;
}

class Bucket<Task extends RatedTask> {
  /** For each concurrency key that is at its limit, the one task that waits for it in the lane. */
  stalled: Map<unknown, Task> | undefined;
  reservedCount = 0;
  timer: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  /** A queue takes over a kilobyte, so a bucket gets one only when a second task waits. */
  #only: Task | undefined;
  #queue: FairQueue<Task> | undefined;

  get isUnused(): boolean {
    return !this.#only && !this.#queue?.size && !this.stalled?.size && this.reservedCount === 0;
  }

  get hasReady(): boolean {
    return this.#only ? !this.stalled?.has(this.#only.key) : this.#queue?.hasReady === true;
  }

  get first(): Task | undefined {
    return this.#only ?? this.#queue?.values().next().value;
  }

  add(task: Task): void {
    if (this.#queue === undefined && (this.#only ??= task) === task) return;
    this.#queue ??= new FairQueue<Task>((key) => this.stalled?.has(key) === true, numberOf);
    for (const it of [this.#only, task]) if (it) this.#queue.add(it, it.key, it.rank);
    this.#only = undefined;
  }

  delete(task: Task, endsTurn: boolean): void {
    if (this.#only === task) this.#only = undefined;
    this.#queue?.delete(task, endsTurn);
    this.#queue?.update(task.key);
  }
}

export class RateLimiter<Task extends RatedTask> {
  readonly policy: RatePolicy;
  readonly #host: RateHost;
  readonly #isKeyFull: (key: unknown) => boolean;
  readonly #buckets = new PagedMap<string, Bucket<Task>>(numberOfText);
  /** The buckets that have both a token and a task for it, in the order of their turns. */
  readonly #ready = new FairQueue<string>();
  readonly #reserved = new Set<Task>();

  constructor(policy: RatePolicy, host: RateHost, isKeyFull: (key: unknown) => boolean) {
    this.policy = policy;
    this.#host = host;
    this.#isKeyFull = isKeyFull;
  }

  /** The waiting task whose turn it is. */
  get next(): Task | undefined {
    const [id] = this.#ready.values();
    return id === undefined ? undefined : this.#buckets.get(id)!.first;
  }

  /** A pause or a smaller share can void even a token that the task has reserved. */
  hasTokenFor(task: Task): boolean {
    const { reservedCount = 0 } = this.#buckets.get(task.bucket!) ?? {};
    const others = reservedCount - Number(this.#reserved.has(task));
    return this.policy.readyAtMs(this.#host.getStore(), task.bucket!, others) <= this.#host.nowMs();
  }

  place(task: Task, place: RatePlace | undefined): void {
    const { bucket: id, key } = task;
    if (id === undefined || (place === undefined && !this.#buckets.get(id))) return;
    const bucket = this.#buckets.get(id) ?? new Bucket<Task>();
    this.#buckets.set(id, bucket);
    if (this.#reserved.delete(task)) bucket.reservedCount--;
    if (bucket.stalled?.get(key) === task) bucket.stalled.delete(key);
    if (place === 'token') {
      this.#reserved.add(task);
      bucket.reservedCount++;
    } else if (place === 'turn') {
      this.#ready.delete(id);
      if (this.#isKeyFull(key)) (bucket.stalled ??= new Map()).set(key, task);
    }
    if (place === 'queue') bucket.add(task);
    else bucket.delete(task, place === 'turn');
    this.#update(id, bucket);
  }

  /** Call it when the group's share has changed. */
  updateAll(): void {
    for (const id of this.#buckets.keys()) this.#update(id, this.#buckets.get(id)!);
  }

  /** Cancels the timer of a task's bucket. Call it for each task when the leadership has ended. */
  abandon(task: Task): void {
    this.#buckets.get(task.bucket!)?.timer?.cancel();
  }

  #update(id: string, bucket: Bucket<Task>): void {
    const [host, { reservedCount, timer }] = [this.#host, bucket];
    if (bucket.isUnused) this.#buckets.delete(id);
    const atMs = bucket.hasReady
      ? this.policy.readyAtMs(host.getStore(), id, reservedCount)
      : Infinity;
    if (atMs === timer?.atMs) return;
    timer?.cancel();
    bucket.timer = undefined;
    const delayMs = Math.ceil(atMs - host.nowMs());
    if (delayMs <= 0) return void this.#ready.add(id, undefined, '');
    this.#ready.delete(id);
    if (atMs === Infinity) return;
    const cancel = host.clock.schedule(Math.min(delayMs, 2 ** 31 - 1), () => {
      bucket.timer = undefined;
      this.#update(id, bucket);
      host.onToken();
    });
    bucket.timer = { atMs, cancel };
  }
}
