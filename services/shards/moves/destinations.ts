/**
 * What the source of moves knows about each destination: its clock and its free memory. Both come
 * from a probe, which is repeated while moves are due. None of this is replicated state.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { Shards } from '../../shardable/shardRanges.js';
import type { BlockedMoves } from '../shardStatus.js';

/** A destination's answer to a probe. A field is absent if it is unknown or does not apply. */
export interface DestinationReport {
  /** The time with which the destination stamps its entries, in ms since 1970. */
  readonly wallMs?: number | undefined;
  /** How many more bytes fit into the memory of the destination's fullest server. */
  readonly room?: DestinationRoom | undefined;
  /** Returns why the destination could not store the data of these shards, if there is a reason. */
  readonly obstacleFor?: ((shards: Shards) => string | undefined) | undefined;
}

export interface DestinationRoom {
  readonly bytes: number;
  readonly server: string;
  /** Set while the destination's leader has no report from that server. */
  readonly isPending?: boolean;
}

/** Probes a group. Calls `done` with undefined if the group does not answer. */
export type ProbeDestination = (
  group: string,
  done: (report: DestinationReport | undefined) => void,
) => void;

/** How long a report stays valid, in ms. It is refreshed after half of that time. */
const reportAgeMaxMs = 1_000;
/** Clocks that differ by less than this, plus the probe's round trip, count as equal. In ms. */
const clockToleranceMs = 20;
/**
 * The memory that a destination needs for each byte of a move. It holds the chunks until it has
 * installed them, and its data structures keep spare capacity.
 */
const memoryPerByte = 2;
/** The fraction of the reported room that one source may use, because others may be sending too. */
const roomFraction = 1 / 4;

interface Destination {
  receivedMs: number;
  clockOffsetMs: number;
  room: DestinationReport['room'];
  obstacleFor?: DestinationReport['obstacleFor'];
  /** The memory that moves have reserved since the latest probe was sent, in bytes. */
  reservedBytes: number;
  blockedReason: string | undefined;
  /** The callbacks that wait for the probe in flight. Undefined if there is none. */
  waiters: (() => void)[] | undefined;
}

export class Destinations {
  readonly #clock: Clock;
  readonly #probe: ProbeDestination | undefined;
  readonly #byName = new Map<string, Destination>();

  /** Without `probe`, every destination has room and the same time as this group. */
  constructor(clock: Clock, probe: ProbeDestination | undefined) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** The destinations that could not take the latest move that was due. */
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
    const finish = () => done(this.#isValid(destination) ? destination.clockOffsetMs : undefined);
    if (this.#isValid(destination)) finish();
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
    if (!this.#isValid(destination)) return 'unknown';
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
    const shareBytes = (room?.bytes ?? Number.POSITIVE_INFINITY) * roomFraction;
    if (reservedBytes > 0 && reservedBytes + neededBytes > shareBytes) {
      this.#refresh(group);
      return 'unknown';
    }
    destination.reservedBytes += neededBytes;
    return 'reserved';
  }

  /** Call when no more moves to the group are due. */
  unblock(group: string): void {
    this.#destination(group).blockedReason = undefined;
  }

  #isValid({ receivedMs }: Destination): boolean {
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

  #refresh(group: string, done?: () => void): void {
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
        destination.reservedBytes -= reservedBytes;
      }
      for (const waiter of waiters) waiter();
    });
  }
}

/** The destination read its clock at some time between `sentMs` and `receivedMs` of this clock. */
function clockOffsetOf({ wallMs }: DestinationReport, sentMs: number, receivedMs: number): number {
  if (wallMs === undefined) return 0;
  const isEqual = sentMs - clockToleranceMs <= wallMs && wallMs <= receivedMs + clockToleranceMs;
  return isEqual ? 0 : Math.ceil(wallMs - sentMs);
}
