/**
 * Shares the slots of one worker among its activities, so that one that hangs cannot starve the
 * others. Up to an eighth of the slots stays free for the activities that hold few or none.
 *
 * Limit: a worker with fewer than eight slots reserves none, since that would waste too much of it.
 * Nor does the leader step in, because workers exist to keep such load away from it.
 */

import type { InvokedActivity } from '../../log/applying/activityClaims.js';
import { parseAddress } from '../../model/state/instance.js';
import type { Heartbeat } from '../../model/workerProtocol.js';
import { logicNameOf } from '../../step/activity.js';

const reservedFraction = 1 / 8;

/** Returns the name that all invocations of one activity of one machine share. */
export function kindOf({ instance, activity }: InvokedActivity): string {
  return `${parseAddress(instance.address).machine}/${logicNameOf(activity.source)}`;
}

export class WorkerSlots {
  readonly #concurrency: number;
  readonly #reserveMax: number;
  /** The number of slots that each kind may hold without regard to the reserve. */
  readonly #share: number;
  readonly #heldByKind = new Map<string, number>();
  #unusedShares: number;
  #load = 0;

  constructor({ concurrency, activities }: Pick<Heartbeat, 'concurrency' | 'activities'>) {
    const kindCount = Object.values(activities).reduce((sum, { length }) => sum + length, 0);
    this.#concurrency = concurrency;
    this.#reserveMax = Math.floor(concurrency * reservedFraction);
    this.#share = Math.max(1, Math.floor(this.#reserveMax / Math.max(1, kindCount)));
    this.#unusedShares = this.#share * kindCount;
  }

  get load(): number {
    return this.#load;
  }

  heldBy(kind: string): number {
    return this.#heldByKind.get(kind) ?? 0;
  }

  hasRoomFor(kind: string): boolean {
    const isWithinShare = this.heldBy(kind) < this.#share;
    const reserve = isWithinShare ? 0 : Math.min(this.#reserveMax, this.#unusedShares);
    return this.#load + reserve < this.#concurrency;
  }

  take(kind: string): void {
    const held = this.heldBy(kind);
    if (held < this.#share && this.#unusedShares > 0) this.#unusedShares--;
    this.#heldByKind.set(kind, held + 1);
    this.#load++;
  }
}

/**
 * Yields the waiting activities for which a worker has room. The kind that holds the fewest slots
 * goes first. Equals take turns (round robin), and then the oldest activity goes first. Between the
 * items, the caller takes slots and updates `lastTurns`, in which a higher number is more recent.
 */
export function* inFairOrder(
  waiting: ReadonlyMap<string, { values(): Iterator<number, undefined> }>,
  workers: readonly WorkerSlots[],
  lastTurns: ReadonlyMap<string, number> = new Map(),
): Generator<readonly [kind: string, number: number]> {
  const heldBy = (kind: string): number => workers.reduce((sum, it) => sum + it.heldBy(kind), 0);
  const turnOf = (kind: string): number => lastTurns.get(kind) ?? 0;
  const queues = [...waiting].map(([kind, numbers]) => {
    const rest = numbers.values();
    return { kind, rest, head: rest.next().value!, held: heldBy(kind) };
  });
  while (queues.length > 0) {
    const queue = queues.reduce((a, b) =>
      (a.held - b.held || turnOf(a.kind) - turnOf(b.kind) || a.head - b.head) < 0 ? a : b,
    );
    const hasRoom = workers.some((slots) => slots.hasRoomFor(queue.kind));
    if (hasRoom) yield [queue.kind, queue.head];
    const head = hasRoom ? queue.rest.next().value : undefined;
    if (head === undefined) queues.splice(queues.indexOf(queue), 1);
    else Object.assign(queue, { head, held: heldBy(queue.kind) });
  }
}
