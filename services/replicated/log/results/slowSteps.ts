/**
 * Keeps slow steps from deposing one leader after another.
 *
 * A leader is silent while it runs a step, and cannot know beforehand that the step is slow. So the
 * first slow step may cause an election. For a while after a slow step, the leader warns its
 * followers before it runs steps, and they tolerate its silence for a bounded time. That costs
 * round trips, and delays a failover by that time at most.
 *
 * An election alone is no evidence of a slow step. So a new leader warns only of the entries that
 * may have silenced its predecessor: those that it inherits, and the retries that arrive at once.
 * For a few seconds it also commits entries before it runs them, so that a successor inherits them.
 *
 * A single slow step may be a pause of the garbage collector or of the whole machine. So warnings
 * last a few seconds, and a minute only once a second step has come close to causing an election.
 */
import type { LogAhead, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { limits } from '../../model/limits.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import type { CodeVersions } from '../../step/machineVersions.js';

/** A state machine that reads ahead in its log. */
export interface LogHost {
  readonly log: LogAhead<unknown>;
  readonly codeVersions: CodeVersions;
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
/** How long slow steps are expected after one, and possible after an election, in log time. */
const brieflyMs = 3_000;
/** The requests that a silent leader has left unanswered reach its successor within this time. */
const retriesMs = 600;
/** How long slow steps are expected after two dangerous steps within this time. */
const afterRepeatMs = 60_000;
/** The tolerated silence, as a multiple of a step's limit. It doubles with each lost leader. */
const silenceFactor = 4;
const doublingsMax = 4;

export class SlowSteps {
  readonly #host: LogHost;
  #term = 0;
  #termStartMs = Number.NEGATIVE_INFINITY;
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
    if (this.#host.getStore().revision === 0) return;
    this.#termStartMs = stampMs;
    if (this.#host.log.hasLostLeader?.() !== false) this.#expect(stampMs + retriesMs);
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

  /** Whether the leader must warn its followers before it runs the entry's steps. */
  areExpected({ term, stampMs }: UpcomingEntry): boolean {
    return (stampMs < this.#expectedUntilMs || term < this.#host.log.term()) && this.#canDepose();
  }

  /** Whether the entry must be committed before its steps run. */
  arePossible(entry: UpcomingEntry): boolean {
    const isTermNew = entry.stampMs < this.#termStartMs + brieflyMs;
    return isTermNew ? this.#canDepose() : this.areExpected(entry);
  }

  /** Returns how long the leader may be silent while it runs the steps of an entry, in ms. */
  silenceMsFor(entry: UpcomingEntry): number {
    const { log, codeVersions } = this.#host;
    const { upgradeTimeoutMs: ms } = codeVersions;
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

  #canDepose(): boolean {
    return this.#host.interrupter !== undefined && this.#host.log.hasPeers();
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
