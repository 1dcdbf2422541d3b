/**
 * Tracks each destination group's clock offset and free memory, for the source of shard moves. Both
 * come from a probe, which is repeated while shards remain to be moved. This state is local.
 */
import type { Clock } from '../../../../../actors/time/clock.js';
import type { Shards } from '../../shardable/shardRanges.js';
import type { BlockedMoves } from '../shardStatus.js';

/** A destination's answer to a probe. A field is absent if it is unknown or does not apply. */
export interface DestinationReport {
  /** The destination's wall clock, with which it stamps its log entries, in ms since 1970. */
  readonly wallMs?: number | undefined;
  /** The lowest amount of free memory among the destination's servers. */
  readonly room?: DestinationMemory | undefined;
  /** Returns why the destination could not store the data of these shards, if there is a reason. */
  readonly obstacleFor?: ((shards: Shards) => string | undefined) | undefined;
  /** @internal Set if an obstacle can appear at any time, so that each move needs a new probe. */
  readonly isVolatile?: boolean | undefined;
}

export interface DestinationMemory {
  readonly bytes: number;
  readonly server: string;
  /** Set until the destination's leader has received a memory report from `server`. */
  readonly isPending?: boolean;
}

/** Probes a group. Calls `done` with undefined if the group does not answer. */
export type ProbeDestination = (
  group: string,
  done: (report: DestinationReport | undefined) => void,
) => void;

/** How long a report stays valid, in ms. It is refreshed after half of that time. */
const reportAgeMaxMs = 1_000;
/** Clocks count as equal if they differ by less than this many ms plus the probe's round trip. */
const clockToleranceMs = 20;
/**
 * The memory that a destination needs for each byte of a move. It holds the chunks until it has
 * installed them, and its data structures keep spare capacity.
 */
const memoryPerByte = 2;
/** The fraction of the free memory that one source may use, since others may be sending too. */
const freeMemoryFraction = 1 / 4;

interface Destination {
  receivedMs: number;
  clockOffsetMs: number;
  room: DestinationReport['room'];
  obstacleFor?: DestinationReport['obstacleFor'];
  isVolatile?: DestinationReport['isVolatile'];
  /** Whether the report was requested for a move, and no move has used it yet. */
  isUnused?: boolean;
  /** The memory that moves have reserved since the latest probe was sent, in bytes. */
  reservedBytes: number;
  blockedReason: string | undefined;
  /** The callbacks that wait for the probe in flight. Undefined if there is none. */
  waiters: ((report: DestinationReport | undefined) => void)[] | undefined;
}

export class Destinations {
  readonly #clock: Clock;
  readonly #probe: ProbeDestination | undefined;
  readonly #byName = new Map<string, Destination>();

  /** Without `probe`, destinations are assumed to have free memory and no clock offset. */
  constructor(clock: Clock, probe: ProbeDestination | undefined) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** The destinations that were unable to accept the most recently attempted move. */
  get blocked(): readonly BlockedMoves[] {
    return [...this.#byName].flatMap(([to, { blockedReason: reason }]) =>
      reason === undefined ? [] : [{ to, reason }],
    );
  }

  /**
   * Calls `done` with how far the group's clock is ahead, in ms, or with undefined if the group
   * does not answer. A non-zero result never underestimates the true offset.
   */
  clockOffset(group: string, done: (offsetMs: number | undefined) => void): void {
    if (this.#probe === undefined) return done(0);
    const destination = this.#destination(group);
    const finish = () => done(this.#isFresh(destination) ? destination.clockOffsetMs : undefined);
    if (this.#isFresh(destination)) finish();
    else this.#refresh(group, finish);
  }

  /**
   * Reserves memory for a move of `bytes`. The outcome is `unknown` while the group is being
   * probed. The caller tries again later in that case, and also if the move is `blocked`.
   */
  reserve(group: string, shards: Shards, bytes: number): 'reserved' | 'unknown' | 'blocked' {
    if (this.#probe === undefined) return 'reserved';
    const destination = this.#destination(group);
    const ageMs = this.#clock.monotonicMs() - destination.receivedMs;
    if (ageMs >= reportAgeMaxMs / 2) this.#refresh(group);
    if (!this.#isFresh(destination)) return 'unknown';
    const { room, reservedBytes } = destination;
    if (room?.isPending === true) return 'unknown';
    const neededBytes = bytes * memoryPerByte;
    if (room !== undefined && neededBytes > room.bytes) {
      const shortage = `the next shards need ${neededBytes} bytes, and ${room.bytes} are available`;
      destination.blockedReason = `${group} has too little memory on ${room.server}: ${shortage}`;
      return 'blocked';
    }
    destination.blockedReason = destination.obstacleFor?.(shards);
    if (destination.blockedReason !== undefined) return 'blocked';
    const shareBytes = (room?.bytes ?? Number.POSITIVE_INFINITY) * freeMemoryFraction;
    if (reservedBytes > 0 && reservedBytes + neededBytes > shareBytes) {
      this.#refresh(group);
      return 'unknown';
    }
    if (destination.isVolatile === true && destination.isUnused !== true) {
      this.#refresh(group, (report) => (destination.isUnused = report !== undefined));
      return 'unknown';
    }
    destination.isUnused = false;
    destination.reservedBytes += neededBytes;
    return 'reserved';
  }

  /** Removes a group from `blocked`. Call it when no more shards must move to that group. */
  unblock(group: string): void {
    const destination = this.#destination(group);
    destination.blockedReason = undefined;
    destination.isUnused = false;
  }

  #isFresh({ receivedMs }: Destination): boolean {
    return this.#clock.monotonicMs() - receivedMs < reportAgeMaxMs;
  }

  #destination(group: string): Destination {
    const destination = this.#byName.get(group) ?? {
      receivedMs: Number.NEGATIVE_INFINITY,
      clockOffsetMs: 0,
      room: undefined,
      reservedBytes: 0,
      blockedReason: undefined,
      waiters: undefined,
    };
    this.#byName.set(group, destination);
    return destination;
  }

  #refresh(group: string, done?: (report: DestinationReport | undefined) => void): void {
    const destination = this.#destination(group);
    const isInFlight = destination.waiters !== undefined;
    const waiters = (destination.waiters ??= []);
    if (done !== undefined) waiters.push(done);
    if (isInFlight) return;
    const sentMs = this.#clock.wallMs();
    const { reservedBytes } = destination;
    this.#probe!(group, (report) => {
      destination.waiters = undefined;
      if (report !== undefined) {
        destination.receivedMs = this.#clock.monotonicMs();
        destination.clockOffsetMs = clockOffsetOf(report, sentMs, this.#clock.wallMs());
        destination.room = report.room;
        destination.obstacleFor = report.obstacleFor;
        destination.isVolatile = report.isVolatile;
        destination.reservedBytes -= reservedBytes;
      }
      for (const waiter of waiters) waiter(report);
    });
  }
}

/**
 * Estimates how far the destination's clock is ahead, in ms. The destination read its clock between
 * the local times `sentMs` and `receivedMs`.
 */
function clockOffsetOf({ wallMs }: DestinationReport, sentMs: number, receivedMs: number): number {
  if (wallMs === undefined) return 0;
  const isEqual = sentMs - clockToleranceMs <= wallMs && wallMs <= receivedMs + clockToleranceMs;
  return isEqual ? 0 : Math.ceil(wallMs - sentMs);
}
