/**
 * Load shedding for one queue, on a leader or in a client: tells lasting overload from a burst.
 *
 * A burst arrives at once and then drains, so its calls may wait for their whole timeout. Under
 * lasting overload, a long queue completes no more calls than a short one, and delays the recovery.
 * Overload counts as lasting if calls arrived steadily, and faster than they were served, in each
 * of three seconds, and the expected wait (Little's law) exceeds a call's timeout. Such a call then
 * waits only briefly, until the queue has kept up for about a second.
 *
 * A second in which nothing is served may be an outage, after which the queue drains quickly, so
 * the count of seconds restarts. That happens only once until the queue keeps up: long steps and
 * lost responses cause such seconds again and again, and must not hide the overload.
 */

const periodMs = 1_000;
const growingPeriodsMin = 3;
/** Arrivals that change by more than this factor in a period are the start or end of a burst. */
const steadyFactorMax = 3;
/** Under lasting overload: the longest wait in one queue, in ms. */
const shortWaitMs = 300;
/** Under lasting overload: the time that a client gives the leader for a request, in ms. */
export const shortTimeoutMs = 1_000;
/** The longest wait of a burst of scripts that may outlast its timeout, in ms. */
export const burstWaitMsMax = 30_000;

export class LoadShedder {
  #waitingCount = 0;
  #periodStartMs = Number.NEGATIVE_INFINITY;
  #arrivedCount = 0;
  #servedCount = 0;
  #previousArrivedCount = 0;
  #previousServedPerMs = 0;
  #growingPeriods = 0;
  /** Whether a period has served nothing since the queue last kept up. */
  #hasStalled = false;
  /** The longest wait that was expected during this overload, in ms. */
  #expectedWaitMs = 0;
  #overloadEndMs = Number.NEGATIVE_INFINITY;

  onArrival(nowMs: number): void {
    if (nowMs >= this.#periodStartMs + periodMs) this.#endPeriod(nowMs);
    this.#arrivedCount++;
    this.#waitingCount++;
  }

  /** Call it once for each arrival. */
  onDeparture(isServed: boolean): void {
    this.#waitingCount--;
    if (isServed) this.#servedCount++;
  }

  isOverloadedFor(timeoutMs: number, nowMs: number): boolean {
    return nowMs < this.#overloadEndMs && timeoutMs <= this.#expectedWaitMs;
  }

  /** Decides whether a waiting call is refused. */
  sheds(arrivalMs: number, timeoutMs: number, nowMs: number): boolean {
    if (nowMs - arrivalMs <= shortWaitMs || !this.isOverloadedFor(timeoutMs, nowMs)) return false;
    this.#overloadEndMs = Math.max(this.#overloadEndMs, nowMs + periodMs);
    return true;
  }

  #endPeriod(nowMs: number): void {
    const [elapsedMs, servedCount] = [nowMs - this.#periodStartMs, this.#servedCount];
    const isGrowing = this.#arrivedCount > servedCount && elapsedMs < 2 * periodMs;
    const isOutage = servedCount === 0 && !this.#hasStalled;
    this.#hasStalled = isGrowing && (this.#hasStalled || isOutage);
    const change = this.#arrivedCount / this.#previousArrivedCount;
    if (Math.max(change, 1 / change) > steadyFactorMax) this.#growingPeriods = 0;
    this.#previousArrivedCount = this.#arrivedCount;
    if (!isGrowing || isOutage) this.#growingPeriods = 0;
    else if (servedCount > 0) this.#growingPeriods++;
    [this.#periodStartMs, this.#arrivedCount, this.#servedCount] = [nowMs, 0, 0];
    // Batches finish in lumps, so the rate is that of two periods.
    const servedPerMs = (servedCount / elapsedMs + this.#previousServedPerMs) / 2;
    this.#previousServedPerMs = servedCount / elapsedMs;
    if (this.#growingPeriods < growingPeriodsMin) return;
    const earlierWaitMs = nowMs < this.#overloadEndMs ? this.#expectedWaitMs : 0;
    if (servedCount > 0)
      this.#expectedWaitMs = Math.max(earlierWaitMs, this.#waitingCount / servedPerMs);
    // The margin reaches the end of the next period, which only an arrival can end.
    this.#overloadEndMs = nowMs + periodMs + shortWaitMs;
  }
}
