/**
 * Serves the long polls from which clients learn of a failure (`../transport/leaderWatch.ts`). A
 * poll ends when this server learns of another leader. On the leader, it also ends when a follower
 * falls silent or responds again.
 */
import { followerTimer } from '../../machines/rules/timeouts.js';
import type { ServerId } from '../../machines/state/entry.js';
import { type Leadership, leadershipTag } from '../membersFormat.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';

const checkMs = 100;

export class LeadershipPolls {
  readonly #actor: ServerActor;
  readonly #clock: Clock;
  /** The callback of each poll, and the tag of the leadership that its client knows. */
  readonly #polls = new Map<() => void, string>();
  /** The followers that were overdue at the latest check. */
  #overdue: readonly ServerId[] = [];
  #silent: readonly ServerId[] = [];
  #cancelCheck: Cancel | undefined;

  constructor(actor: ServerActor, clock: Clock) {
    this.#actor = actor;
    this.#clock = clock;
  }

  /** Returns undefined while this server knows no leader. */
  get current(): Leadership | undefined {
    const { leaderId, term, isLeader } = this.#actor;
    return leaderId === undefined ? undefined : { term, silent: isLeader ? this.#silent : [] };
  }

  hasNews(knownTag: string): boolean {
    const { current } = this;
    return current !== undefined && leadershipTag(current) !== knownTag;
  }

  /** Calls `onNews` once, at a later change that makes {@link hasNews} true. */
  add(knownTag: string, onNews: () => void): Cancel {
    this.#polls.set(onNews, knownTag);
    this.#scheduleCheck();
    return () => void this.#polls.delete(onNews);
  }

  /** Call it when the server's term or leader may have changed. */
  onChange(): void {
    this.#scheduleCheck();
    for (const [onNews, knownTag] of this.#polls)
      if (this.hasNews(knownTag) && this.#polls.delete(onNews)) onNews();
  }

  stop(): void {
    this.#polls.clear();
    this.#cancelCheck?.();
  }

  #scheduleCheck(): void {
    if (this.#actor.isLeader && this.#polls.size > 0)
      this.#cancelCheck ??= this.#clock.schedule(checkMs, () => this.#check());
    else if (this.#cancelCheck === undefined) [this.#overdue, this.#silent] = [[], []];
  }

  /** A follower must be overdue twice, since its response may be unread after a pause here. */
  #check(): void {
    this.#cancelCheck = undefined;
    const overdue = this.#findOverdue();
    const silent = overdue.filter((id) => this.#overdue.includes(id));
    const hasChanged = silent.join() !== this.#silent.join();
    [this.#overdue, this.#silent] = [overdue, silent];
    if (hasChanged) this.onChange();
    else this.#scheduleCheck();
  }

  #findOverdue(): readonly ServerId[] {
    const context = this.#actor.snapshot?.context;
    if (context?.leadership === undefined) return [];
    const sinceMs = this.#clock.monotonicMs() - followerTimer(context).maxMs;
    const followers = Object.entries(context.leadership.progress);
    const overdue = followers.filter(([, { contactMs }]) => contactMs < sinceMs);
    // A leader that misses most of its followers is probably the server that is cut off.
    return 2 * overdue.length > followers.length ? [] : overdue.map(([id]) => id);
  }
}
