/**
 * The stored activities that a new leader, or one with new code, has yet to put into their lanes.
 *
 * Invariant: a lane has no room while one of its activities is unread, because that one may be the
 * oldest. The rarest activities are read first, so a backlog holds up only its own lane.
 */
import { findPendingActivity, type PendingActivity } from '../../log/applying/activityClaims.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';

interface Source {
  readonly lane: { unreadCount: number };
  /** The iterator also yields the activities that change meanwhile, but after all others. */
  readonly numbers: Iterator<number, undefined>;
  leftCount: number;
}

export class UnreadActivities {
  /** The last one is being read. */
  readonly #sources: Source[];

  /** Counts all activities as unread. Those that change later must be read by the caller. */
  constructor(store: InstanceStore, laneOf: (pending: PendingActivity) => Source['lane']) {
    this.#sources = Array.from(store.activities.bySource.values(), (numbers) => {
      const [first] = numbers;
      const lane = laneOf(findPendingActivity(store, first!)!);
      lane.unreadCount += numbers.size;
      return { lane, numbers: numbers.values(), leftCount: numbers.size };
    }).sort((a, b) => b.leftCount - a.leftCount);
  }

  get isEmpty(): boolean {
    return this.#sources.length === 0;
  }

  /** Returns the number of the next activity, or undefined if that one has ended meanwhile. */
  take(): number | undefined {
    const source = this.#sources.at(-1)!;
    source.lane.unreadCount--;
    if (--source.leftCount === 0) this.#sources.pop();
    return source.numbers.next().value;
  }
}
