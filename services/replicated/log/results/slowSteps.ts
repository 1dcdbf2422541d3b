/**
 * Keeps slow steps from deposing one leader after another.
 *
 * A leader is silent while it runs a step, and cannot know beforehand that the step is slow. So the
 * first slow step may cause an election. After an election, and for a while after a slow step, slow
 * steps are expected: the leader warns its followers before it runs steps, and they tolerate its
 * silence for a bounded time. That costs round trips, and delays a failover by that time at most.
 *
 * A single slow step may be a pause of the garbage collector or of the whole machine. So warnings
 * last a few seconds, and a minute only once a second step has come close to causing an election.
 */
import type { LogAhead, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { limits } from '../../model/limits.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import type { Releases } from '../../step/machineVersions.js';

/** A state machine that reads ahead in its log. */
export interface LogHost {
  readonly log: LogAhead<unknown>;
  readonly releases: Releases;
  /** Without an interrupter, this server times out no step. */
  readonly interrupter: Interrupter | undefined;
  /** Entries with an earlier timestamp may have other results than their seals record. */
  readonly rewriteHistoryBeforeMs: number;
  getStore(): InstanceStore;
}

interface Timing {
  readonly elapsedMs: number;
  readonly lastStepMs: number;
  /** The step that was interrupted, if any. */
  readonly running: object | undefined;
}

/** A step that takes longer is slow, in ms. It is half of the default election timeout. */
const slowMs = 100;
/** A step that takes longer can cause an election, if it begins just before a heartbeat. */
const dangerousMs = 150;
/** How long slow steps are expected after one, and after an election, in ms of log time. */
const brieflyMs = 3_000;
/** How long they are expected after two dangerous steps within this time. */
const afterRepeatMs = 60_000;
/** The tolerated silence, as a multiple of a step's limit. It doubles with each lost leader. */
const silenceFactor = 4;
const doublingsMax = 4;

export class SlowSteps {
  readonly #host: LogHost;
  #term = 0;
  #expectedUntilMs = Number.NEGATIVE_INFINITY;
  #lastSlowEntry = { index: 0, stampMs: Number.NEGATIVE_INFINITY };
  /** What the follower is waiting for, and until when in monotonic ms. */
  #wait: { readonly index: number; readonly term: number; readonly untilMs: number } | undefined;

  constructor(host: LogHost) {
    this.#host = host;
  }

  /** Call it for each entry that is about to be applied. */
  onEntry({ term, stampMs }: UpcomingEntry): void {
    if (term === this.#term) return;
    this.#term = term;
    if (this.#host.getStore().version > 0) this.#expect(stampMs + brieflyMs);
  }

  /** Notes a dangerous step. The leader does so twice: when it runs it, and when it applies it. */
  onSlowEntry({ index, stampMs }: UpcomingEntry): void {
    if (index === this.#lastSlowEntry.index) return;
    const isRepeat = stampMs < this.#lastSlowEntry.stampMs + afterRepeatMs;
    this.#lastSlowEntry = { index, stampMs };
    this.#expect(stampMs + (isRepeat ? afterRepeatMs : brieflyMs));
  }

  /** Call it after a speculation that began with `entry`. Returns whether a step was dangerous. */
  onSpeculated({ elapsedMs, lastStepMs, running }: Timing, entry: UpcomingEntry): boolean {
    if (elapsedMs < slowMs && running === undefined) return false;
    this.#host.log.excusePause();
    // Other delays, such as the start of the watchdog thread, say nothing about later steps.
    if (lastStepMs < slowMs && running === undefined) return false;
    this.#expect(entry.stampMs + brieflyMs);
    if (lastStepMs < dangerousMs && running === undefined) return false;
    this.onSlowEntry(entry);
    return true;
  }

  areExpected({ term, stampMs }: UpcomingEntry): boolean {
    const { log, interrupter } = this.#host;
    const isLikely = stampMs < this.#expectedUntilMs || term < log.term();
    return isLikely && interrupter !== undefined && log.hasPeers();
  }

  /** Returns how long the leader may be silent while it runs the steps of an entry, in ms. */
  silenceMsFor(entry: UpcomingEntry): number {
    const { log, releases } = this.#host;
    const { upgradeTimeoutMs: ms } = releases;
    const limitMs = Math.max(limits.stepTimeoutMs, Number.isFinite(ms) ? ms : 0);
    return silenceFactor * limitMs * 2 ** Math.min(doublingsMax, lostLeaderCount(log, entry));
  }

  /** On a follower: excuses the leader for `ms` from the first call with this `index`. */
  tolerate(index: number, ms: number): void {
    const { log } = this.#host;
    const [nowMs, term] = [log.clock.monotonicMs(), log.term()];
    if (this.#wait?.index !== index || this.#wait.term !== term)
      this.#wait = { index, term, untilMs: nowMs + ms };
    if (nowMs < this.#wait.untilMs) log.excusePause();
  }

  #expect(untilMs: number): void {
    this.#expectedUntilMs = Math.max(this.#expectedUntilMs, untilMs);
  }
}

/** Counts the leaders between the entry's and the current one. A failed election logs nothing. */
function lostLeaderCount(log: LogAhead<unknown>, entry: UpcomingEntry): number {
  const terms = new Set<number>();
  for (let index = entry.index + 1; ; index++) {
    const term = log.entryAt(index)?.term;
    if (term === undefined || term >= log.term()) return terms.size;
    if (term > entry.term) terms.add(term);
  }
}
