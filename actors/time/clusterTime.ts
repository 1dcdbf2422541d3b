/**
 * Aligns this server's clock, which timestamps entries, with the cluster's time. This matters if
 * the machine's clock was already wrong at startup.
 *
 * Once an entry with a recent timestamp arrives from the leader, log time is authoritative, so the
 * next leader continues from log time. Until then the server uses the median of its own and its
 * peers' clocks, ignoring clocks that are far behind log time. If there are two middle values, the
 * server picks the earlier one, since a late expiry does less harm than an early expiry.
 */
import type { Entry, ServerId } from '../../machines/state/entry.js';
import type { AppendEntriesRequest } from '../../machines/state/messages.js';
import { jumpMinMs, type SteadyClock } from './steadyClock.js';

/**
 * Maximum assumed time for an entry to arrive, in ms. The local clock is set back only if it is
 * further ahead of the entry's timestamp than this.
 */
const entryDelayMsMax = 60_000;
/** Maximum assumed age of the time that a peer sends in its handshake, in ms. */
const handshakeDelayMsMax = 5_000;

export class ClusterTime {
  readonly #clock: SteadyClock;
  readonly #lastStampMs: () => number;
  readonly #onSkew: (aheadMs: number) => void;
  /** Each peer's wall clock minus the local monotonic clock, in ms. */
  readonly #peerOffsetsMs = new Map<ServerId, number>();
  #followsLogTime = false;
  #isSkewed = false;

  /**
   * `lastStampMs` returns the timestamp of the last log entry. `onSkew` is called when the host's
   * clock starts to differ widely from cluster time. It receives how far the host is ahead, in ms.
   */
  constructor(clock: SteadyClock, lastStampMs: () => number, onSkew: (aheadMs: number) => void) {
    this.#clock = clock;
    this.#lastStampMs = lastStampMs;
    this.#onSkew = onSkew;
  }

  /** Corrects this server's clock if a recent entry's timestamp shows it to be wrong. */
  onAppendEntries(message: AppendEntriesRequest): void {
    const entry = message.entries.at(-1);
    if (entry === undefined || !isFreshlyStamped(entry, message)) return;
    this.#followsLogTime = true;
    const aheadMs = this.#clock.wallMs() - entry.stampMs;
    if (aheadMs < 0 || aheadMs > entryDelayMsMax) this.#adoptTime(entry.stampMs);
  }

  /** Called when this server becomes leader. From then on, the peers' clocks are ignored. */
  onLeadershipGained(): void {
    this.#followsLogTime = true;
  }

  /** Records the wall time that a peer sent in its handshake. */
  onPeerTime(id: ServerId, wallMs: number): void {
    const clock = this.#clock;
    const nowMs = clock.monotonicMs();
    this.#peerOffsetsMs.set(id, wallMs - nowMs);
    if (this.#followsLogTime) return;
    const ownOffsetMs = clock.wallMs() + clock.aheadMs() - nowMs;
    const times = [ownOffsetMs, ...this.#peerOffsetsMs.values()].map(
      (offsetMs) => nowMs + offsetMs,
    );
    // After a quick restart, even a correct peer's time can precede the last entry.
    const earliestMs = this.#lastStampMs() - handshakeDelayMsMax;
    const plausibleTimes = times.filter((ms) => ms >= earliestMs).sort((a, b) => a - b);
    const medianMs = plausibleTimes[(plausibleTimes.length - 1) >> 1] ?? ownOffsetMs + nowMs;
    if (Math.abs(medianMs - clock.wallMs()) > handshakeDelayMsMax) this.#adoptTime(medianMs);
  }

  #adoptTime(wallMs: number): void {
    this.#clock.setWallTime(wallMs);
    const aheadMs = this.#clock.aheadMs();
    const wasSkewed = this.#isSkewed;
    this.#isSkewed = Math.abs(aheadMs) > jumpMinMs;
    if (this.#isSkewed && !wasSkewed) this.#onSkew(Math.round(aheadMs));
  }
}

/**
 * Whether the entry's timestamp is recent. A timestamp counts as recent if the entry is from the
 * leader's term and is still uncommitted. No-op and configuration entries do not count, since they
 * repeat the previous timestamp.
 */
function isFreshlyStamped(entry: Entry, { term, leaderCommit }: AppendEntriesRequest): boolean {
  if (entry.term !== term || entry.index <= leaderCommit) return false;
  return entry.kind !== 'noOp' && entry.kind !== 'configuration';
}
